package brokermeta

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Shortage is a broker whose disk a plan of reassignments may fill.
type Shortage struct {
	Broker  kafka.BrokerID
	Certain bool // the copies fit under no choice, and the plan would start one of them
	Says    string
}

func (s Shortage) String() string {
	return fmt.Sprintf("broker %d: %s; %s", s.Broker, s.Says, ShortageRemedy)
}

// ShortageRemedy is the advice for every Shortage.
const ShortageRemedy = "make room first, or choose another broker; a full disk takes all its replicas offline"

// Shortages returns the brokers that may lack room for the batches of a plan, and what could not be checked.
// dirs has the log directories that the plan names. c is nil if the brokers were not asked.
//
// Brokers say neither which directories share a volume nor which gets a new replica, and reassignments
// end in any order. So a shortage is certain only if the best case fails, and possible if the worst one does.
func (c *Cluster) Shortages(zk *zkmeta.Cluster, batches [][]zkpaths.Reassignment, dirs map[kafka.TopicPartition]map[kafka.BrokerID]string) (found []Shortage, gaps []report.Gap) {
	current, future := c.storedLogs(slices.Concat(batches...))
	changes, worst := diskChanges{}, map[kafka.BrokerID]Shortage{}
	for _, moves := range batches { // a batch can use the room that earlier ones free, but not that of later ones
		for id := range changes.add(zk, moves, dirs, current, future) {
			b := c.Broker(id)
			if b == nil || b.omitsSpace() || worst[id].Certain {
				continue
			}
			if shortage, short := changes[id].shortage(b); short {
				worst[id] = shortage
			}
		}
	}
	var notAsked, tooOld, unsized []kafka.BrokerID
	for _, id := range slices.Sorted(maps.Keys(changes)) {
		b, change := c.Broker(id), changes[id]
		switch {
		case len(change.copies) == 0:
		case b == nil || !b.LogDirs.Known:
			notAsked = append(notAsked, id)
		case b.omitsSpace():
			tooOld = append(tooOld, id)
		default:
			if shortage, short := worst[id]; short {
				found = append(found, shortage)
			}
			if change.unsized {
				unsized = append(unsized, id)
			}
		}
	}
	gaps = append(spaceGaps(notAsked, "use df"), spaceGaps(tooOld, reportedSince)...)
	if unsized != nil {
		gaps = append(gaps, report.Gap{What: "whether all copies fit on " + humanize.Brokers(unsized) + ", since some leaders report no size", How: "run doctor"})
	}
	return found, gaps
}

// diskChange is what a plan adds to the disks of one broker, and what it deletes there.
type diskChange struct {
	copies  []replicaCopy
	total   int64            // of the copies
	into    map[string]int64 // the same, by replicaCopy.dir
	unsized bool             // the size of a copy is not known, and counts as 0
	freed   map[int64]int64  // by the size of the volume: only directories that agree in it may share one
}

type replicaCopy struct {
	size  int64
	begun bool      // by an earlier plan
	dir   string    // "" if the broker chooses
	from  storedLog // in a move between the broker's own directories
}

type storedLog struct {
	dir          string
	size, volume int64
}

func (c *diskChange) addCopy(r replicaCopy) {
	c.copies = append(c.copies, r)
	c.total += r.size
	c.into[r.dir] += r.size
}

type diskChanges map[kafka.BrokerID]*diskChange

// add adds what moves copy and delete, and returns the brokers that get a copy.
func (changes diskChanges) add(zk *zkmeta.Cluster, moves []zkpaths.Reassignment, dirs map[kafka.TopicPartition]map[kafka.BrokerID]string,
	current, future map[kafka.PartitionReplica]storedLog) (receivers map[kafka.BrokerID]bool) {
	receivers = map[kafka.BrokerID]bool{}
	on := func(id kafka.BrokerID) *diskChange {
		if changes[id] == nil {
			changes[id] = &diskChange{into: map[string]int64{}, freed: map[int64]int64{}}
		}
		return changes[id]
	}
	for _, m := range moves {
		p := zk.Partition(m.Partition)
		if p == nil {
			continue
		}
		replica := func(id kafka.BrokerID) kafka.PartitionReplica {
			return kafka.PartitionReplica{TopicPartition: m.Partition, Broker: id}
		}
		for _, id := range kafka.Without(p.Replicas, m.Replicas) {
			log := current[replica(id)]
			on(id).freed[log.volume] += log.size
		}
		for _, id := range m.Replicas {
			change, log, dir := on(id), current[replica(id)], dirs[m.Partition][id]
			// A copy that has begun needs room only for the rest.
			switch {
			case !slices.Contains(p.Original(), id):
				leader, sized := current[replica(p.Leader())]
				change.addCopy(replicaCopy{size: max(0, leader.size-log.size), begun: slices.Contains(p.Adding, id), dir: cmp.Or(dir, log.dir)})
				change.unsized = change.unsized || !sized
				receivers[id] = true
			case dir != "" && dir != log.dir:
				copied, begun := future[replica(id)]
				change.addCopy(replicaCopy{size: max(0, log.size-copied.size), begun: begun, dir: dir, from: log})
				change.freed[log.volume] += log.size
				receivers[id] = true
			}
		}
	}
	return receivers
}

// storedLogs returns the logs of the partitions that move, and their copies in other log directories.
func (c *Cluster) storedLogs(moves []zkpaths.Reassignment) (current, future map[kafka.PartitionReplica]storedLog) {
	if c == nil {
		return nil, nil
	}
	moving := map[kafka.TopicPartition]bool{}
	for _, m := range moves {
		moving[m.Partition] = true
	}
	current, future = map[kafka.PartitionReplica]storedLog{}, map[kafka.PartitionReplica]storedLog{}
	for _, b := range c.Brokers {
		for _, dir := range b.LogDirs.Value {
			for _, r := range dir.Replicas {
				logs := current
				if r.Future {
					logs = future
				}
				if moving[r.TopicPartition] {
					logs[kafka.PartitionReplica{TopicPartition: r.TopicPartition, Broker: b.ID}] = storedLog{dir.Path, r.Size, dir.Total}
				}
			}
		}
	}
	return current, future
}

func (c *diskChange) shortage(b *Broker) (_ Shortage, short bool) {
	disks := slicesx.Filter(b.LogDirs.Value, func(d LogDir) bool { return d.Total > 0 })
	// In the worst case, one volume gets all copies before anything is deleted.
	tight := slicesx.Filter(disks, func(d LogDir) bool {
		mayGetCopies := c.into[""] > 0 || c.into[d.Path] > 0
		return mayGetCopies && d.NearlyFull(c.total)
	})
	if len(tight) == 0 {
		return Shortage{}, false
	}
	tooLarge, outcome := !c.mayFit(disks), "may fill a disk"
	if tooLarge {
		outcome = "cannot fit"
	}
	says := fmt.Sprintf("it would get %s, which %s: %s", humanize.Bytes(c.total), outcome, humanize.List(slicesx.Map(tight, LogDir.Space)))
	// Repeating a running plan is how its throttle is lowered, and refusing that would stop no copy.
	startsCopy := slices.ContainsFunc(c.copies, func(r replicaCopy) bool { return !r.begun })
	return Shortage{b.ID, tooLarge && startsCopy, says}, true
}

// mayFit tries the best case: no directory takes room from another, and deletions come first.
func (c *diskChange) mayFit(disks []LogDir) bool {
	var room int64
	for _, freed := range c.freed {
		room += freed
	}
	for _, d := range disks {
		if c.into[d.Path] > d.Usable+c.freed[d.Total] {
			return false
		}
		room += d.Usable
	}
	for _, r := range c.copies { // a replica lies in one directory
		if !slices.ContainsFunc(disks, func(d LogDir) bool { return c.mayTake(d, r) }) {
			return false
		}
	}
	return c.total <= room
}

func (c *diskChange) mayTake(d LogDir, r replicaCopy) bool {
	room := d.Usable + c.freed[d.Total]
	if r.from.volume == d.Total { // its own source stays until it is complete
		room -= r.from.size
	}
	allowed := r.dir == "" || r.dir == d.Path
	return allowed && r.size <= room
}
