package topicrestore

import (
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// The broker runs no replica of the topic, as after its restart.
func TestUnknownTieredStorageNeedsADecision(t *testing.T) {
	c := zktest.StartCluster(t, zktest.Release("3.9"), zktest.Brokers(1))
	r := Restore{Topic: "lost", Probe: brokermeta.Client{Timeout: time.Minute}}
	p := &plan{views: views{1: {address: c.BootstrapServers()}}, partitions: make([]partition, 1)}
	if _, err := r.tiered(t.Context(), p, false); err == nil || !strings.Contains(err.Error(), "--tiered-storage on") {
		t.Errorf("got %v, want a refusal", err)
	}
	for _, decided := range []bool{true, false} {
		r.Settings.Tiered = &decided
		if got, err := r.tiered(t.Context(), p, false); got != decided || err != nil {
			t.Errorf("decided %t: got %t, %v", decided, got, err)
		}
	}
}
