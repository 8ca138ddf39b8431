package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// content is what is known about a replica's log.
type content uint8

const (
	unknownLog content = iota // its broker is down, was not asked, or could not tell
	noFolder
	emptyLog
	someRecords
)

func (n content) nothing() bool { return n == noFolder || n == emptyLog }

// folder is a log that a broker has listed, whether or not the replica is assigned to it.
type folder struct {
	broker kafka.BrokerID
	size   int64
}

// exposed has the partitions whose leader an action could change for the worse. In all others, every replica is
// live and in sync, no broker has contradicted that, and none has a stray copy.
// It is gathered only if a remedy has such an action.
type exposed struct {
	partitions []partition
	onBroker   map[kafka.BrokerID][]partition
	folders    map[kafka.TopicPartition][]folder   // has a key for each of the partitions
	disks      map[kafka.BrokerID]*diskcheck.Disks // what they show of the partitions
	pending    []partition                         // those that a controller may change without any other action
	differing  map[kafka.TopicPartition]bool       // a broker describes them differently than the znodes
}

func (e *exposed) has(tp kafka.TopicPartition) bool {
	_, ok := e.folders[tp]
	return ok
}

func (c *check) exposure() *exposed {
	if c.exposed != nil {
		return c.exposed
	}
	e := &exposed{onBroker: map[kafka.BrokerID][]partition{}, folders: map[kafka.TopicPartition][]folder{}, differing: map[kafka.TopicPartition]bool{}}
	c.exposed = e
	for _, d := range c.views.Differences {
		e.differing[d.Partition] = true
	}
	suspect := map[kafka.BrokerID]bool{} // their folders are not those of their replicas
	strays := map[kafka.TopicPartition]bool{}
	for _, b := range c.asked() {
		if suspect[b.ID] = b.LogDirs.Known && !b.AsAssigned; !suspect[b.ID] {
			continue
		}
		for _, r := range b.Replicas() {
			if p := c.cluster.Partition(r.TopicPartition); p != nil && r.Size > 0 && !slices.Contains(p.Replicas, b.ID) {
				strays[r.TopicPartition] = true
			}
		}
	}
	for i := range c.cluster.Topics {
		for p := range partitionsOf(&c.cluster.Topics[i]) {
			if c.atRest(p) && !e.differing[p.id()] && !suspect[p.Leader()] && !strays[p.id()] && !c.anyFailed(p) && !c.returnedUnnoticed(p) {
				continue
			}
			e.partitions, e.folders[p.id()] = append(e.partitions, p), nil
			for _, id := range p.brokers() {
				e.onBroker[id] = append(e.onBroker[id], p)
			}
			mayGetLeader := c.leaderless(p) && slices.ContainsFunc(p.Replicas, c.eligible.Registered)
			if mayGetLeader || c.anyFailed(p) || c.returnedUnnoticed(p) || p.leaderOutsideISR() || c.disputed(p, p.Leader()) {
				e.pending = append(e.pending, p)
			}
		}
	}
	e.disks = map[kafka.BrokerID]*diskcheck.Disks{}
	for _, b := range c.asked() {
		e.disks[b.ID] = b.Disks(e.has)
		for _, r := range b.Replicas() {
			if others, ok := e.folders[r.TopicPartition]; ok {
				e.folders[r.TopicPartition] = append(others, folder{b.ID, r.Size})
			}
		}
	}
	return e
}

// brokers returns all that the znodes connect with a partition.
func (p partition) brokers() ids {
	all := slices.Clip(p.Replicas)
	if strangers := p.strangers(); strangers != nil {
		all = append(all, strangers...)
	}
	if p.Leader() >= 0 && !slices.Contains(all, p.Leader()) {
		all = append(all, p.Leader())
	}
	return all
}

func brokersOf(ps []partition) ids {
	return slicesx.SortedSet(slices.Concat(slicesx.Map(ps, partition.brokers)...))
}

// unregistered returns the brokers that are not registered, and that seem to have run.
func (f *facts) unregistered() (all ids) {
	for id, b := range f.brokers {
		if f.absent(id) && id >= 0 && (b.hasState || b.leads > 0) {
			all = append(all, id)
		}
	}
	slices.Sort(all)
	return all
}

// returnedUnnoticed reports whether a partition's leader has restarted, and the controller has not dealt with that.
// The next one would let it lead with whatever its disks have now.
func (f *facts) returnedUnnoticed(p partition) bool {
	b := f.cluster.Broker(p.Leader())
	return b != nil && b.Stat.Czxid > p.State.Stat.Mzxid && b.Stat.Czxid > f.cluster.Controller.Stat.Czxid
}

// logOf returns what a broker has said about its replica of an exposed partition.
func (c *check) logOf(p partition, id kafka.BrokerID) content {
	b := c.answers.Broker(id)
	if b == nil || c.absent(id) || !c.exposure().has(p.id()) {
		return unknownLog
	}
	disks := c.exposure().disks[id]
	end, toldEnd := b.Leaderless.Ends[p.id()]
	size, listed := disks.Size(p.id())
	switch {
	case end > 0, size > 0: // retention may have emptied a log that is up to date
		return someRecords
	case toldEnd, listed:
		return emptyLog
	case b.Leaders.Value[p.id()] == kafka.KafkaStorageError: // a stuck controller has not marked the replica as offline
		return unknownLog
	case !disks.HasLost(p.id()), c.failed(p, id) && !c.answers.GuardsLostDisks.Value:
		return unknownLog
	}
	return noFolder
}

// guarded reports whether a broker's offline replicas may be those that the guard against lost disks withholds.
func (f *facts) guarded(id kafka.BrokerID) bool {
	b := f.answers.Broker(id)
	return b != nil && b.FailedLogDirs() == nil && (f.answers.GuardsLostDisks.Value || f.mayGuard())
}

// longer reports whether the log of one broker is known to be longer than that of another, and whether that is known at all.
func (c *check) longer(p partition, id, than kafka.BrokerID) (longer, known bool) {
	if c.logOf(p, id) == someRecords && c.logOf(p, than).nothing() {
		return true, true
	}
	l := c.answers.Lengths(p.id(), ids{than, id})
	if !l.Exact {
		return false, false
	}
	longest, _ := l.Longest()
	return longest == id, true
}

// largerThan returns the brokers whose folder of a partition is larger than that of one broker, and whether that one has listed any.
func (c *check) largerThan(p partition, id kafka.BrokerID) (larger ids, listed bool) {
	folders, own := c.exposure().folders[p.id()], int64(0)
	for _, f := range folders {
		if f.broker == id {
			own, listed = max(own, f.size), true
		}
	}
	for _, f := range folders {
		if f.size > own {
			larger = append(larger, f.broker)
		}
	}
	return larger, listed
}

// mayBeLonger reports whether a replica outside the ISR has a larger folder than another, and the lengths of their logs
// are not known. A broker without metadata tells only sizes, and an ISR from a backup proves nothing.
func (c *check) mayBeLonger(p partition, id, than kafka.BrokerID) bool {
	if larger, listed := c.largerThan(p, than); p.inSync(id) || !listed || !slices.Contains(larger, id) {
		return false
	}
	_, known := c.longer(p, id, than)
	return !known
}

// anyLarger reports whether another replica's folder is larger than a broker's. That proves nothing, but it is a reason to look.
func (c *check) anyLarger(p partition, than kafka.BrokerID) bool {
	larger, _ := c.largerThan(p, than)
	return slices.ContainsFunc(larger, func(id kafka.BrokerID) bool { return slices.Contains(p.brokers(), id) })
}

// outgrown reports whether a live replica outside the ISR has a larger folder than a working leader. It may have stopped
// fetching because it knows a later leader epoch. Then the next epoch makes it truncate.
func (c *check) outgrown(p partition) bool {
	if !p.hasState() || !c.serves(p) {
		return false
	}
	larger, listed := c.largerThan(p, p.Leader())
	return listed && slices.ContainsFunc(larger, func(id kafka.BrokerID) bool { return slices.Contains(p.Replicas, id) && !p.inSync(id) })
}

// restoredWithoutReplicas returns a topic whose unusable znode a course repairs, or whose state is corrected by hand, if one
// of its replicas is down or has no folder. What is written is not among the facts, so no election can be judged yet.
func (c *check) restoredWithoutReplicas(k course) string {
	for _, a := range k.actions {
		if tp, ok := zkpaths.ParsePartitionStatePath(a.path); ok && a.kind == report.EditZnode { // any replica may be in the ISR afterwards
			for _, p := range c.existing([]kafka.TopicPartition{tp}) {
				if slices.ContainsFunc(p.Replicas, func(id kafka.BrokerID) bool { return c.absent(id) || c.logOf(p, id) == noFolder }) {
					return tp.Topic
				}
			}
		}
		name, _ := zkpaths.ParseTopicPath(a.path)
		if t := c.cluster.Topic(name); t == nil || t.Status == zkmeta.Present || t.Stat.NumChildren == 0 {
			continue
		}
		if a.kind == report.EditZnode && c.unregistered() != nil { // its replicas may be anywhere
			return name
		}
		topic, _ := zkpaths.DecodeTopic(name, a.data)
		if slices.ContainsFunc(topic.Partitions, func(p zkpaths.PartitionAssignment) bool { return slices.ContainsFunc(p.Replicas, c.absent) }) {
			return name
		}
		for _, b := range c.asked() {
			disks := b.Disks(func(tp kafka.TopicPartition) bool { return tp.Topic == name })
			lacks := func(p zkpaths.PartitionAssignment) bool {
				return slices.Contains(p.Replicas, b.ID) && disks.LacksFolder(kafka.TopicPartition{Topic: name, Partition: p.Partition})
			}
			if slices.ContainsFunc(topic.Partitions, lacks) {
				return name
			}
		}
	}
	return ""
}

func (c *check) strayHolders(ps []partition) ids {
	return slicesx.SortedSet(slices.Concat(slicesx.Map(ps, c.strayCopies)...))
}

// strayCopies returns the brokers that have records of a partition which is not assigned to them.
func (c *check) strayCopies(p partition) (all ids) {
	for _, f := range c.exposure().folders[p.id()] {
		if f.size > 0 && !slices.Contains(p.brokers(), f.broker) {
			all = append(all, f.broker)
		}
	}
	return all
}
