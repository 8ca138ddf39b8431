package brokers

import (
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The znode is created empty, so a quota of bytes refuses only the second write.
func TestRegistrationReportsTheRefusedWrite(t *testing.T) {
	store := sim.NewStore(sim.NewZooKeeper(), nil)
	store.Inject(sim.Fault{Op: "set", Code: zkpaths.Failed})
	r := registrar{does: behaviour{brokerEpochs: true}}
	_, _, err := r.create(t.Context(), store, zkpaths.BrokerPath(1), nil)
	if want := "set /brokers/ids/1: fault injected"; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestRegistrationHasTheRack(t *testing.T) {
	for _, c := range []struct {
		rack       string
		flag, want bool
	}{{"a", false, true}, {"a", true, true}, {"", true, true}, {"", false, false}} {
		o := Options{ID: 1, Version: kafka.V3_9IV0, Rack: c.rack, HasRack: c.flag,
			Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 9092}}}
		r := registrar{opts: o.withDefaults()}
		store := sim.NewStore(sim.NewZooKeeper(), nil)
		parents := []zkpaths.Write{{Op: zkpaths.Create, Path: "/brokers"}, {Op: zkpaths.Create, Path: zkpaths.BrokerIDs}}
		if _, err := store.Write(t.Context(), zkpaths.Unfenced, parents); err != nil {
			t.Fatal(err)
		}
		if _, err := r.register(t.Context(), store, time.Time{}); err != nil {
			t.Fatal(err)
		}
		nodes, err := store.Read(t.Context(), []zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.BrokerPath(1)}})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(string(nodes[0].Data), `"rack":"`+c.rack+`"`); got != c.want {
			t.Errorf("Rack %q, HasRack %t: registered %s", c.rack, c.flag, nodes[0].Data)
		}
	}
}
