package topicrestore

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestTransactNamesTheRefusedZnode(t *testing.T) {
	store := sim.NewStore(sim.NewZooKeeper(), nil)
	store.Inject(sim.Fault{Path: "/full", Code: zkpaths.Failed})
	err := transact(t.Context(), store, []zkpaths.Write{{Op: zkpaths.Create, Path: "/free"}, {Op: zkpaths.Create, Path: "/full"}})
	if want := "/full: create /full: fault injected"; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
