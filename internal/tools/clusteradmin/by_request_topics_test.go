package clusteradmin

import (
	"errors"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
)

func TestBatchOverTheQuotaIsSentAgainUntilTheTimeout(t *testing.T) {
	const timeout = 10 * time.Minute
	for _, row := range []struct {
		throttles []int32
		want      error
	}{
		{[]int32{1, 0}, nil},
		{[]int32{1, int32(2 * timeout / time.Millisecond)}, apierror.ThrottlingQuotaExceeded},
	} {
		k := &fakeKafka{live: idList{1}, overQuota: row.throttles}
		ctx, cancel := ctxtime.WithRenewableTimeout(t.Context(), timeout, nil)
		if err := k.start(t).DeleteTopics(ctx, []string{"t"})["t"]; !errors.Is(err, row.want) || ctx.Err() != nil {
			t.Errorf("%v: got %v, want %v before the timeout", row.throttles, err, row.want)
		}
		cancel()
	}
}
