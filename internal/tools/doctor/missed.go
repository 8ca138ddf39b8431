package doctor

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// This file has two reasons why a running broker lacks what the controller has sent: it is late, or it has refused it.

// startupTime is how long a slow broker or controller may need to work off the requests that follow its start.
const startupTime = time.Minute

// waitIfJustStarted puts waiting before a finding's other cases if the controller or one of the brokers is new.
// It stays a case, since this host's clock may differ from ZooKeeper's.
func (c *check) waitIfJustStarted(d draft, brokers ...kafka.BrokerID) {
	if c.Now == nil {
		return
	}
	isNew := func(stat zkpaths.Stat) bool { return c.elapsed(stat) < startupTime }
	i := slices.IndexFunc(brokers, func(id kafka.BrokerID) bool { return c.cluster.Broker(id) != nil && isNew(c.cluster.Broker(id).Stat) })
	var who string
	switch {
	case i >= 0:
		who = humanize.Broker(brokers[i])
	case c.hasController() && isNew(c.cluster.Controller.Stat):
		who = "the controller"
	default:
		return
	}
	d.insert(0, course{when: inWords(who + " has just started, as its znode says"), do: "wait a minute, since this usually heals by itself", rerun: true})
}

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
