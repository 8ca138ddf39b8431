package rehearsal

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// disks answers the guard against lost disks. A replica on a broker that was not wiped counts as one with records.
type disks struct {
	*loop
	wiped []kafka.BrokerID
}

func (d *disks) AwaitDisks([]kafka.BrokerID) {}

func (d *disks) AskDisks(_ kafka.Broker, q diskcheck.DiskQuestion, late events.Event) {
	if q == diskcheck.WhichLackRecords {
		d.queue.Put(late)
	}
}

func (d *disks) DiskAnswer(id kafka.BrokerID, about []kafka.TopicPartition) (diskcheck.DiskAnswer, bool) {
	if !slices.Contains(d.wiped, id) {
		about = nil
	}
	return diskcheck.DiskAnswer{Broker: id, Lacking: about}, true
}

// noteWithheld names the partitions that have no leader although a member of their ISR is registered. If the guard is the
// reason, the simulated controller elects an empty replica there, since it does not know which folders are missing.
func (r *rehearsal) noteWithheld() {
	if unguarded := r.answers != nil && r.answers.GuardsLostDisks == brokermeta.Known(false); unguarded || !r.dedicated() {
		return
	}
	var waiting []kafka.TopicPartition
	for _, t := range r.cluster.Topics {
		for _, p := range t.Partitions {
			if !t.Deleting && p.Leader() == kafka.NoLeader && slices.ContainsFunc(p.State.Payload.ISR, func(id kafka.BrokerID) bool { return r.cluster.Broker(id) != nil }) {
				waiting = append(waiting, kafka.TopicPartition{Topic: t.Name, Partition: p.Partition})
			}
		}
	}
	if len(waiting) > 0 {
		r.notChecked("whether the guard against lost disks keeps "+humanize.List(waiting)+" offline; if so, the result is wrong there", "doctor shows it, and which replicas have records")
	}
}

// learnGuard gives the simulated controller the guard if the live one has it. That matters only for a Wipe.
func (r *rehearsal) learnGuard(change Change) {
	if _, wipes := change.(Wipe); !wipes || !r.dedicated() {
		return
	}
	switch {
	case r.answers == nil || !r.answers.GuardsLostDisks.Known:
		r.notChecked(fmt.Sprintf("whether controller %d guards against lost disks; the result assumes that it does not", r.controllerID()),
			"run rehearse on the live cluster, from a host that reaches that controller's listener")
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
