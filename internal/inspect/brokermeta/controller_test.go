package brokermeta

import (
	"errors"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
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

func TestAddressOfTheController(t *testing.T) {
	second := fake{id: 2}.serve(t)
	closed := testenv.FreePort(t)
	for name, c := range map[string]struct {
		published []kafka.Endpoint
		want      error
	}{
		"its own":             {at(fake{id: 900}.serve(t)), nil},
		"none":                {nil, nil},
		"a registered broker": {at(second), ErrOtherBroker},
		"another node":        {at(fake{id: 7}.serve(t)), ErrOtherBroker},
		"closed":              {at(kafka.Endpoint{Host: "127.0.0.1", Port: int32(closed)}), ErrUnreachable},
	} {
		peers := []kafka.Broker{{ID: 1, Endpoints: at(kafka.Endpoint{})}, {ID: 900, Endpoints: c.published}}
		first := fake{id: 1, peers: peers[:1+len(c.published)]}.serve(t)
		peers[0].Endpoints[0] = first
		zk := registered(t, at(first), at(second))
		zk.Controller.Status, zk.Controller.Payload = zkmeta.Present, zkpaths.ControllerNode{Broker: 900, KRaftEpoch: zkpaths.NoKRaftEpoch}
		if got := prober.Ask(t.Context(), zk, ControllerListeners).ControllerErr; !errors.Is(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
