package admincmd

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The user must learn that b may have changed, whatever is wrong with a.
func TestTopicInDoubtIsNotHiddenByAnother(t *testing.T) {
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	for name, c := range map[string]struct {
		ctx  context.Context
		a, b error
	}{
		"an existing topic and a signal":   {interrupted, clusteradmin.ErrTopicExists, fmt.Errorf("create: %w", context.Canceled)},
		"a refusal and an expired session": {t.Context(), errkind.Refused.Errorf("a reassignment runs"), zkpaths.ErrSessionExpired},
	} {
		results, err := topicChange{done: "changed"}.results(c.ctx, []string{"a", "b"}, clusteradmin.TopicErrors{"a": c.a, "b": c.b})
		if !errors.Is(err, c.b) || err.Error() != "b: "+c.b.Error() {
			t.Errorf("%s: got %v", name, err)
		}
		if len(results) != 1 || results[0].Item != "a" || results[0].Error != c.a.Error() {
			t.Errorf("%s: results %v", name, results)
		}
	}
}
