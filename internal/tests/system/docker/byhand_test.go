package docker

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// A persistent registration outlasts the cluster. The controller is then not ready until it reaches a broker, so
// nothing that starts the brokers may wait for that.
func TestComposeWithABrokerRegisteredByHand(t *testing.T) {
	t.Parallel()
	p := newProject(t, withDocker)
	awaitCluster := func(t *testing.T) {
		t.Helper()
		testenv.Eventually(t, "all services run under the first controller", func() bool {
			s, ok := program.StatusOf(t, p.addr("zookeeper"))
			return ok && s.Has(1, 2, 3, 4) && s.ControlledBy(1000) && len(p.running(t)) == len(published)
		})
	}
	p.compose(t, "up", "--detach")
	p.cluster(t, "zk", "create", "/brokers/ids/4", `{"version":4,"endpoints":["PLAINTEXT://127.0.0.1:1"]}`, "--force", "--yes")
	awaitCluster(t)

	t.Run("Compose", func(t *testing.T) {
		p.compose(t, "down")
		p.compose(t, "up", "--detach")
		awaitCluster(t)
	})
	t.Run("script", func(t *testing.T) {
		p.cluster(t, "stop")
		p.cluster(t, "start")
		awaitCluster(t)
	})
}
