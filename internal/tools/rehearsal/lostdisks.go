package rehearsal

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// disks answers the guard against lost disks. A replica on a broker that was not wiped counts as one with records.
type disks struct {
	*loop
	wiped []kafka.BrokerID
}

func (d *disks) AwaitDisks([]kafka.BrokerID) {}

func (d *disks) AskDisks(_ kafka.Broker, q decide.DiskQuestion, late events.Event) {
	if q == decide.WhichLackRecords {
		d.queue.Put(late)
	}
}

func (d *disks) DiskAnswer(id kafka.BrokerID, about []kafka.TopicPartition) (decide.DiskAnswer, bool) {
	if !slices.Contains(d.wiped, id) {
		about = nil
	}
	return decide.DiskAnswer{Broker: id, Lacking: about}, true
}

// learnGuard gives the simulated controller the guard if the live one has it. That matters only for a Wipe.
func (r *rehearsal) learnGuard(change Change) {
	if _, wipes := change.(Wipe); !wipes || !r.dedicated() {
		return
	}
	switch {
	case r.answers == nil || !r.answers.GuardsLostDisks.Known:
		r.notChecked(fmt.Sprintf("whether controller %d runs with --guard-lost-disks; the result assumes that it does not", r.controllerID()),
			"run rehearse with --probe, from a host that reaches that controller's listener")
	case r.answers.GuardsLostDisks.Value:
		r.disks = &disks{loop: &r.loop}
		r.limit("controller %d guards against lost disks; the result holds only while it has the role, and the brokers answer it", r.controllerID())
	}
}

// judgeGuarded reports what the guard makes of a partition that had no leader when the wiped brokers started.
func (r *rehearsal) judgeGuarded(p *partition, wiped, up []kafka.BrokerID) {
	switch {
	case slices.Contains(wiped, p.now.Leader):
		r.erased(p, wiped, up)
	case !r.running(p.now.Leader):
		r.fail("would-wait-for-records", p.String(), "the guard against lost disks would keep it offline, so that the other replicas keep their records",
			"before the wipe, make another replica the leader: start its broker if it is down, and use elect unclean if it is not in the ISR")
	}
}
