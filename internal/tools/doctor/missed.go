package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
)

// This file has the advice for running brokers that lack what the controller has sent.

// refusedRequests returns the case that brokers have refused the controller, or nothing if none has an authorizer.
// A controller repeats a request until it gets an answer, and a refusal is one. Only a new controller sends everything again.
func (c *check) refusedRequests() []course {
	mayRefuse := func(b brokermeta.Broker) bool {
		return b.Err == nil && (!b.Settings.Known || b.Settings.Value["authorizer.class.name"].Value != "")
	}
	if !slices.ContainsFunc(c.asked(), mayRefuse) {
		return nil
	}
	when := inWords("the controller has logged CLUSTER_AUTHORIZATION_FAILED since its election (Kafka's log is state-change.log)")
	if c.lacksEpochs() {
		when = when.and(inWords("ZooKeeper was certainly not restored from a backup"))
	}
	do := AllowController + ", unless that is done; then elect a new controller, since this one does not repeat refused requests"
	return []course{{when: when, do: do, actions: []action{c.newElection()}, rerun: true}}
}
