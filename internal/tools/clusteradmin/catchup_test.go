package clusteradmin

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/catchup"
)

// Through ZooKeeper, --additional is refused while /admin/reassign_partitions exists.
func TestThrottleAdviceHoldsOnBothRoutes(t *testing.T) {
	warning := warningOf(catchup.Outlook{State: catchup.Slow, Throttle: true})
	for _, want := range []string{"--additional --bootstrap-server", "kafka-configs"} {
		if !strings.Contains(warning, want) {
			t.Errorf("no %q in %q", want, warning)
		}
	}
}
