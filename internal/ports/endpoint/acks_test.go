package endpoint

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Kafka does not wait for brokers at all, so one that never answers must not turn a change into a failure.
func TestSilentBrokerOnlyDelaysTheAnswer(t *testing.T) {
	for timeout, want := range map[time.Duration]time.Duration{30 * time.Second: time.Second, time.Millisecond: time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			e := &Endpoint{awaitAcks: func(ctx context.Context) { <-ctx.Done() }}
			var row events.RowError
			began := time.Now()
			err := e.finish(t.Context(), int32(timeout.Milliseconds()), began.Add(timeout), []wait{{row: &row}})
			if took := time.Since(began); err != nil || row.Error != kafka.NoError || took != want {
				t.Errorf("timeout %v: %s and %v after %v, want success after %v", timeout, row.Error, err, took, want)
			}
		})
	}
}
