package playback

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// startup is how long the controllers of a starting cluster may take to elect one, without a note about the time before.
const startup = time.Second

// midway collects what stands in for the znodes that were read before the record began, or in a lost line.
type midway struct {
	is       bool                      // the cluster was at work before the record showed all of it
	until    time.Time                 // when it did
	replicas map[string][]toldReplicas // by topic, until its znode is known
	brokers  map[kafka.BrokerID]bool   // that are mentioned before the first listing
}

// toldReplicas is a partition's replicas from an event on.
type toldReplicas struct {
	seq       uint64
	partition int32
	ids       []kafka.BrokerID
	onlyISR   bool // there may be more
}

// lookBack fills in what an event shows about the time before it.
func (b *builder) lookBack(e *event) {
	if b.complete != never {
		return
	}
	if b.from.inCharge && !e.wrote(zkpaths.Controller) && !e.wrote(zkpaths.ControllerEpoch) {
		if e.Controller >= 0 {
			b.wasBefore(zkpaths.Controller, fmt.Appendf(nil, `{"version":1,"brokerid":%d}`, e.Controller), 0)
		}
		if e.Epoch > 0 {
			b.wasBefore(zkpaths.ControllerEpoch, zkpaths.EncodeEpoch(e.Epoch), 0)
		}
	}
	if e.rows != nil {
		for _, d := range e.rows.Decisions {
			if d.Cause != "new" && d.Cause != timeline.Seen {
				b.stateWas(d.Topic, d.Partition, d.Before)
			}
		}
	}
	for _, c := range e.Changes { // form 1 and leaders have no decisions, and so lack the controller's epoch
		if s := c.From; s != nil {
			b.stateWas(c.Topic, c.Partition, kafka.Leadership{ControllerEpoch: b.epoch,
				LeaderAndISR: kafka.LeaderAndISR{Leader: s.Leader, LeaderEpoch: max(s.Epoch, 0), ISR: s.ISR, ZKVersion: s.Version}})
		}
	}
}

func (b *builder) stateWas(topic string, partition int32, l kafka.Leadership) {
	path := zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: topic, Partition: partition})
	b.wasBefore(path, zkpaths.EncodePartitionState(l), l.ZKVersion)
}

func (b *builder) wasBefore(path string, data []byte, zkVersion int32) {
	if validPath(path) && b.past.node(path).untold() {
		b.past[path].backdate(version{data: data, stat: zkpaths.Stat{Version: zkVersion}, kind: inferred})
	}
}

// takeStock notes what is still unknown after an event, and what the event says about it.
func (b *builder) takeStock(e *event) {
	for i := range e.Changes {
		b.noteReplicas(&e.Changes[i])
	}
	if b.complete != never {
		return
	}
	topics := b.past.node(zkpaths.BrokerTopics)
	if topics.listed != 0 && b.past.node(zkpaths.BrokerIDs).listed != 0 && (e.wrote(zkpaths.ControllerEpoch) || b.from.zxid != 0) {
		b.complete = b.from.seq // a new controller reads everything, and a log from the beginning lacks nothing
		b.midway.is, b.midway.until = b.midway.is || b.from.start.Sub(b.began) > startup, b.from.start
		return
	}
	b.midway.is = b.midway.is || len(e.Changes) > 0 || e.rows != nil && e.rows.Active
	if b.past.node(zkpaths.BrokerIDs).listed == 0 {
		for _, r := range e.Requests {
			b.midway.brokers[r.To] = true
		}
		for _, id := range e.Brokers {
			b.midway.brokers[id] = true
		}
	}
}

func (b *builder) noteReplicas(c *timeline.Change) {
	topic := b.past[zkpaths.TopicPath(c.Topic)]
	if topic == nil || topic.at(b.from.seq-1).kind != blank && topic.now().kind != blank {
		return
	}
	told := toldReplicas{seq: b.from.seq, partition: c.Partition, ids: c.Replicas}
	if len(told.ids) == 0 {
		if told.ids, told.onlyISR = c.To.ISR, true; c.From != nil {
			told.ids = slices.Concat(c.From.ISR, c.To.ISR)
		}
	}
	b.midway.replicas[c.Topic] = append(b.midway.replicas[c.Topic], told)
}

// finish adds the topics and brokers that are only implied, and says what is not certain.
func (b *builder) finish(to *notes) {
	var guessed []string
	for _, topic := range b.past.node(zkpaths.BrokerTopics).children {
		if b.implyTopic(topic) {
			guessed = append(guessed, topic.name())
		}
	}
	if b.midway.is || b.complete == never {
		until := "Throughout"
		if b.complete != never {
			until = "Until " + b.midway.until.UTC().Format("2006-01-02 15:04:05.000 UTC")
		}
		to.add("The event log begins midway. " + until + ", it shows only the brokers and partitions that it mentions, " +
			"and takes their earlier state and epochs from their first change, as far as that has them.")
		if ids := b.assumeBrokers(); len(ids) > 0 {
			to.add("Brokers that are taken as registered until the event log shows otherwise: " + some(ids) + ". Their addresses are placeholders.")
		}
	}
	if len(guessed) > 0 {
		slices.Sort(guessed)
		to.add("Topics whose replicas are at first taken from decisions and ISRs, so that some partitions, replicas or reassignments may be missing: " + some(guessed) + ".")
	}
	if b.lost > 0 {
		to.add(fmt.Sprintf("Calls to ZooKeeper whose answer was lost: %d. What they wrote is shown only once it is read.", b.lost))
	}
}

// implyTopic gives a topic assignments for the time in which its znode is blank, and reports whether it did.
func (b *builder) implyTopic(n *node) bool {
	if len(n.versions) == 0 || n.versions[0].kind != blank {
		return false
	}
	begin, end, told := n.versions[0].seq, uint64(never), b.midway.replicas[n.name()]
	if len(n.versions) > 1 {
		end = n.versions[1].seq
	}
	replicas := b.firstReplicas(n, told)
	var versions []version
	keep := func(seq uint64) {
		topic := zkpaths.Topic{Version: 2}
		for _, partition := range slices.Sorted(maps.Keys(replicas)) {
			topic.Partitions = append(topic.Partitions, zkpaths.PartitionAssignment{Partition: partition,
				ReplicaAssignment: kafka.ReplicaAssignment{Replicas: replicas[partition]}})
		}
		versions = append(versions, version{seq: seq, data: zkpaths.EncodeTopic(topic), kind: inferred})
	}
	seq, dirty := begin, len(replicas) > 0
	for _, t := range told {
		if t.seq >= end {
			break
		}
		if t.seq > seq && dirty {
			keep(seq)
			dirty = false
		}
		if known := replicas[t.partition]; known == nil || !t.onlyISR && !slices.Equal(known, t.ids) {
			replicas[t.partition], seq, dirty = union(nil, t.ids), max(seq, t.seq), true
		}
	}
	if dirty {
		keep(seq)
	}
	if len(versions) > 0 {
		n.versions = append(versions, n.versions[1:]...)
	}
	return len(versions) > 0
}

// firstReplicas returns the earliest known replicas of the partitions that are older than the record.
func (b *builder) firstReplicas(n *node, told []toldReplicas) map[int32][]kafka.BrokerID {
	replicas, sure := map[int32][]kafka.BrokerID{}, map[int32]bool{}
	if len(n.versions) > 1 {
		told = slices.Clone(told)
		for _, a := range n.assignments(n.versions[1]) { // before the decisions of the same event, which may begin a move
			told = append(told, toldReplicas{seq: n.versions[1].seq - 1, partition: a.Partition, ids: a.Original()})
		}
		slices.SortStableFunc(told, func(x, y toldReplicas) int { return cmp.Compare(x.seq, y.seq) })
	}
	for _, t := range told {
		state := b.past[zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: n.name(), Partition: t.partition})]
		switch {
		case sure[t.partition] || !state.at(0).exists():
		case t.onlyISR:
			replicas[t.partition] = union(replicas[t.partition], t.ids)
		default:
			replicas[t.partition], sure[t.partition] = t.ids, true
		}
	}
	return replicas
}

func union(ids, more []kafka.BrokerID) []kafka.BrokerID {
	for _, id := range more {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// assumeBrokers registers the mentioned brokers until the record first tells of them, unless it tells of their arrival.
func (b *builder) assumeBrokers() (assumed []string) {
	// A registration without an address would count as damaged.
	const registration = `{"version":1,"host":"unknown-%d.invalid","port":9092,"note":"assumed; the event log does not have this registration"}`
	listed := b.past.node(zkpaths.BrokerIDs).listed
	for _, topic := range b.past.node(zkpaths.BrokerTopics).children {
		for _, v := range topic.versions {
			if listed != 0 && v.seq >= listed {
				break
			}
			for _, a := range topic.assignments(v) {
				for _, id := range a.Replicas {
					b.midway.brokers[id] = true
				}
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(b.midway.brokers)) {
		n := b.past.node(zkpaths.BrokerPath(id))
		if listed != 0 && (len(n.versions) == 0 || n.versions[0].seq > listed) {
			n.prepend(version{seq: listed, kind: absent})
		}
		// A registration without a time is of form 1, and may be of any age.
		if len(n.versions) == 0 || n.versions[0].seq > 0 && n.versions[0].stat.Mtime == 0 {
			n.prepend(version{data: fmt.Appendf(nil, registration, id), kind: inferred})
			assumed = append(assumed, n.name())
		}
	}
	return assumed
}

// some lists the first few names.
func some(names []string) string {
	const few = 10
	if len(names) > few {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:few], ", "), len(names)-few)
	}
	return strings.Join(names, ", ")
}
