package rehearsal

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// disks answers the guard against lost disks as the live brokers would, except for those that were wiped.
type disks struct {
	*loop
	folders folders
	asked   map[kafka.BrokerID]diskcheck.DiskQuestion
	wiped   []kafka.BrokerID
}

func (d *disks) AwaitDisks([]kafka.BrokerID) {}

func (d *disks) AskDisks(b kafka.Broker, q diskcheck.DiskQuestion, late events.Event) {
	d.asked[b.ID] = q
	if q == diskcheck.WhichLackRecords {
		d.queue.Put(late)
	}
}

func (d *disks) DiskAnswer(id kafka.BrokerID, about []kafka.TopicPartition) (diskcheck.DiskAnswer, bool) {
	if slices.Contains(d.wiped, id) {
		return diskcheck.DiskAnswer{Broker: id, Lacking: about}, true
	}
	return d.folders.on(id).Answer(id, d.asked[id], about), true
}

// mayGuard reports whether the live controller has the guard, or is dedicated and has not said.
func (r *rehearsal) mayGuard() bool {
	if r.answers != nil && r.answers.GuardsLostDisks.Known {
		return r.answers.GuardsLostDisks.Value
	}
	return r.dedicated()
}

// leaderlessPartitions yields the partitions without a leader, except those that are being deleted.
func leaderlessPartitions(c *zkmeta.Cluster) iter.Seq2[kafka.TopicPartition, *zkmeta.Partition] {
	return func(yield func(kafka.TopicPartition, *zkmeta.Partition) bool) {
		for _, t := range c.Topics {
			for i := range t.Partitions {
				p := &t.Partitions[i]
				leaderless := !t.Deleting && p.State.Status == zkmeta.Present && p.Leader() == kafka.NoLeader
				if leaderless && !yield(kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}, p) {
					return
				}
			}
		}
	}
}

// noteWithheld names the partitions that have no leader although a member of their ISR is registered, unless the brokers'
// answers explain that. If the guard is the reason, the simulated controller elects an empty replica there.
func (r *rehearsal) noteWithheld() {
	simulated := r.disks != nil && r.knowsLogDirs()
	if !r.mayGuard() || simulated {
		return
	}
	var waiting []kafka.TopicPartition
	for tp, p := range leaderlessPartitions(r.cluster) {
		if slices.ContainsFunc(p.State.Payload.ISR, func(id kafka.BrokerID) bool { return r.cluster.Broker(id) != nil && !r.offline[id][tp] }) {
			waiting = append(waiting, tp)
		}
	}
	if len(waiting) > 0 {
		r.notChecked("whether the guard against lost disks keeps "+humanize.List(waiting)+" offline; if so, the result is wrong there", "doctor shows it, and which replicas have records")
	}
}

// learnGuard gives the simulated controller the guard if the live one has it. That matters only for a Wipe.
func (r *rehearsal) learnGuard(change Change) {
	if _, wipes := change.(Wipe); !wipes || !r.mayGuard() {
		return
	}
	if r.answers == nil || !r.answers.GuardsLostDisks.Known {
		r.notChecked(fmt.Sprintf("whether controller %d guards against lost disks; the result assumes that it does not", r.controllerID()),
			"run rehearse on the live cluster, from a host that reaches that controller's listener")
		return
	}
	r.disks = &disks{loop: &r.loop, folders: r.folders, asked: map[kafka.BrokerID]diskcheck.DiskQuestion{}}
	// On healthy disks, only the guard keeps a replica offline. Its broker creates the folder once the guard allows that.
	maps.DeleteFunc(r.offline, func(id kafka.BrokerID, _ map[kafka.TopicPartition]bool) bool { return r.folders.failedDirs(id) == nil })
	r.limit("controller %d guards against lost disks; the result holds only while it has the role, and the brokers answer it", r.controllerID())
}

// judgeGuarded reports what the guard makes of a partition that had no leader when the wiped brokers started.
func (r *rehearsal) judgeGuarded(p *partition, wiped, up []kafka.BrokerID) {
	switch leader := p.now.Leader; {
	case !r.running(leader):
		r.fail("would-wait-for-records", p.String(), "the guard against lost disks would keep it offline, so that the other replicas keep their records",
			"before the wipe, make another replica the leader: start its broker if it is down, and use elect unclean if it is not in the ISR")
	case slices.Contains(wiped, leader), r.folders.on(leader).LacksFolder(p.TopicPartition):
		r.erased(p, wiped, up)
	}
}

// checkEndOfGuard fails for the partitions that only the live controller's guard protects: a running member of the ISR has
// no folder, and another replica may have records. If the guard has emptied the ISR, only an unclean election can choose that member.
func (r *rehearsal) checkEndOfGuard() {
	if !r.mayGuard() {
		return
	}
	var emptied []kafka.TopicPartition
	for tp, p := range leaderlessPartitions(r.cluster) {
		if p.State.Payload.Emptied() {
			emptied = append(emptied, tp)
			r.checkUncleanSuccessor(tp, p)
		}
		for _, id := range p.State.Payload.ISR {
			if !r.folders.on(id).LacksFolder(tp) {
				continue
			}
			if holders := r.folders.holders(kafka.Without(p.Replicas, []kafka.BrokerID{id}), tp); len(holders) > 0 {
				r.failUnprotected(tp, id, holders)
			}
		}
	}
	if emptied != nil {
		r.limit("the ISR of %s is empty, so under the next controller it needs elect unclean, even if a missing disk returns", humanize.List(emptied))
	}
}

// checkUncleanSuccessor fails if a broker, as the controller, would elect the first running replica of a partition
// with an empty ISR, and that replica has no records.
func (r *rehearsal) checkUncleanSuccessor(tp kafka.TopicPartition, p *zkmeta.Partition) {
	first := slices.IndexFunc(p.Replicas, func(id kafka.BrokerID) bool { return r.cluster.Broker(id) != nil })
	holders := r.folders.holders(p.Replicas, tp)
	if first < 0 || len(holders) == 0 || slices.Contains(holders, p.Replicas[first]) {
		return
	}
	settings := inforce.Settings{Cluster: r.cluster, Answers: r.answers}
	for _, b := range r.cluster.Brokers {
		if allowed, _ := kafka.ParseBool(settings.OfTopic(r.cluster.Topic(tp.Topic), b.ID, uncleanKey).Known()); allowed {
			r.failUnprotected(tp, p.Replicas[first], holders)
			return
		}
	}
}

// failUnprotected reports that a controller without the guard can elect a replica that has no folder.
func (r *rehearsal) failUnprotected(tp kafka.TopicPartition, member kafka.BrokerID, holders []kafka.BrokerID) {
	const handOver = `; until then keep this controller, or replace it only with another "run --take-over"`
	erases := fmt.Sprintf("elects the empty replica on broker %d, which erases the records on %s", member, humanize.Brokers(holders))
	if failed := r.folders.failedDirs(member); failed != nil {
		r.fail(wouldErase, tp.String(), "if a broker becomes the controller and the failed log directory "+humanize.List(failed)+" is then replaced, it "+erases,
			fmt.Sprintf("repair that directory and restart broker %d, or run elect unclean if its records are lost", member)+handOver)
		return
	}
	r.report.Destroys[tp.String()] = Erased
	r.fail(wouldErase, tp.String(), "if a broker becomes the controller, it "+erases,
		fmt.Sprintf("mount the disk of broker %d again and restart it, or run elect unclean once %s can lead", member, humanize.Brokers(holders))+handOver)
}
