package brokermeta

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestListenersThatTheControllerLacks(t *testing.T) {
	controller := kafka.Broker{ID: 900, Endpoints: at(fake{id: 900}.serve(t))} // it describes the listeners A and B
	listener := func(name string, peers ...kafka.Broker) kafka.Endpoint {
		e := fake{id: 1, peers: peers}.serve(t)
		e.Listener = name
		return e
	}
	secured := func(name string) kafka.Endpoint {
		return kafka.Endpoint{Listener: name, Protocol: kafka.SSL, Host: "127.0.0.1", Port: 1}
	}
	for name, c := range map[string]struct {
		endpoints []kafka.Endpoint
		want      []string
	}{
		"it has all":           {at(listener("A", controller), secured("B")), nil},
		"the broker tells":     {at(listener("C"), listener("A", controller)), []string{"C"}},
		"the controller tells": {at(listener("A", controller), secured("B"), secured("D")), []string{"D"}},
		"it is hidden":         {at(listener("A"), listener("B")), nil},
	} {
		zk := registered(t, c.endpoints)
		zk.Controller.Status, zk.Controller.Payload = zkmeta.Present, zkpaths.ControllerNode{Broker: 900, KRaftEpoch: zkpaths.NoKRaftEpoch}
		if got := prober.Ask(t.Context(), zk, ControllerListeners).ControllerLacks; !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
