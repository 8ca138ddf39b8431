package brokers

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The znode is created empty, so a quota of bytes refuses only the second write.
func TestRegistrationReportsTheRefusedWrite(t *testing.T) {
	store := sim.NewStore(sim.NewZooKeeper(), nil)
	store.Inject(sim.Fault{Op: "set", Code: zkpaths.Failed})
	r := registrar{does: behaviour{brokerEpochs: true}}
	_, _, err := r.create(t.Context(), store, zkpaths.BrokerPath(1))
	if want := "set /brokers/ids/1: fault injected"; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
