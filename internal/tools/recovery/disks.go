package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Disks is what the scans of all brokers say together.
type Disks struct {
	clusterID     string
	brokers       []kafka.BrokerID // sorted
	oldScans      []kafka.BrokerID // whose scans lack some evidence
	undatedScans  []kafka.BrokerID // whose scans lack only the evidence of deletions
	topics        []*topic         // sorted by name
	maxEpoch      int32
	maxProducerID int64
	lastActive    map[kafka.BrokerID]int64
	removedUntil  int64 // no scanned broker has removed a replica since
	leftOut       []leftOut
	isLeftOut     map[string]bool     // by selector
	setAside      map[string][]folder // by kind
	unknown       map[string][]string // places, by the name that --disregard takes
	disregarded   []string
	answers       []string        // the values of --answer
	accepted      map[string]bool // the risks that they take

	hasRemoteIndexCache bool
}

type replica struct {
	*logscan.Replica
	broker kafka.BrokerID
	scan   *logscan.Scan
	gone   bool // its broker will not start again
	// folders has all of its partition that were scanned, also those that are left out. It is nil if r has no folder.
	folders *[]*logscan.Replica
}

func (r replica) isEmpty() bool { return r.Start == r.End }

func (r replica) isOfOldScan() bool { return r.scan.Revision < logscan.RevisionChecksums }

func (r replica) String() string { return fmt.Sprintf("%s on broker %d", r.TopicPartition(), r.broker) }

// selector returns the value of --ignore that matches only r.
func (r replica) selector() string { return fmt.Sprintf("%s:%d@%d", r.Topic, r.Partition, r.broker) }

// brokerSelector returns the value that matches the replicas of r's topic on r's broker.
func (r replica) brokerSelector() string { return r.Topic + "@" + humanize.Number(r.broker) }

type folder struct {
	logscan.Folder
	broker kafka.BrokerID
	scan   *logscan.Scan
}

func (f folder) String() string { return fmt.Sprintf("%s on broker %d", f.Name, f.broker) }

type topic struct {
	name       string
	partitions map[int32][]replica    // each sorted by broker
	perBroker  map[kafka.BrokerID]int // the number of replicas
	size       int                    // on all brokers
	leftOut    []leftOut
}

func (t *topic) compareName(name string) int { return strings.Compare(t.name, name) }

// topic returns nil if no replica of the topic is kept.
func (d *Disks) topic(name string) *topic {
	if i, found := slices.BinarySearchFunc(d.topics, name, (*topic).compareName); found {
		return d.topics[i]
	}
	return nil
}

// numbers returns the partitions that have a replica, in order.
func (t *topic) numbers() []int32 { return slices.Sorted(maps.Keys(t.partitions)) }

// replicas returns the replicas of all partitions, in order.
func (t *topic) replicas() (all []replica) {
	for _, n := range t.numbers() {
		all = append(all, t.partitions[n]...)
	}
	return all
}

// ids returns the topic ids that the replicas have.
func (t *topic) ids() []string {
	ids := slicesx.SortedSet(slicesx.Map(t.replicas(), func(r replica) string { return r.TopicID }))
	return slices.DeleteFunc(ids, func(id string) bool { return id == "" })
}

// id returns the topic's id, or the zero id if no replica has one.
func (t *topic) id() (id kafka.TopicID) {
	if ids := t.ids(); len(ids) > 0 {
		id, _ = kafka.ParseTopicID(ids[0]) // logscan has checked it
	}
	return id
}

func brokersOf(replicas []replica) []kafka.BrokerID {
	return slicesx.Map(replicas, func(r replica) kafka.BrokerID { return r.broker })
}

// Open reads the files of scans, and combines them without the replicas that ignore selects. Each
// selector has the form TOPIC[:PARTITION][@BROKER].
func Open(files, ignore []string) (*Disks, error) {
	var scans []*logscan.Scan
	for i, file := range files {
		s, err := logscan.Open(file)
		if err != nil {
			return nil, errkind.Usage.Wrap(err)
		}
		for j, other := range scans {
			if s.ClusterID != "" && other.ClusterID != "" && s.ClusterID != other.ClusterID {
				return nil, errkind.Usage.Errorf("%s is a scan of cluster %s, but %s of cluster %s; give the scans of one cluster. "+
					"If a broker was started with a new meta.properties, put the others' cluster.id into that file and scan it again",
					files[j], other.ClusterID, files[i], s.ClusterID)
			}
			if s.Broker == other.Broker {
				return nil, errkind.Usage.Errorf("%s and %s are both scans of broker %d; give one scan for each broker, made of all its log directories at once",
					files[j], files[i], s.Broker)
			}
		}
		scans = append(scans, s)
	}
	return combine(scans, ignore)
}

func combine(scans []*logscan.Scan, ignore []string) (*Disks, error) {
	slices.SortFunc(scans, func(a, b *logscan.Scan) int { return cmp.Compare(a.Broker, b.Broker) })
	d := &Disks{maxProducerID: -1, lastActive: map[kafka.BrokerID]int64{}, accepted: map[string]bool{}, setAside: map[string][]folder{}, unknown: map[string][]string{}}
	var all []replica
	used, folders := map[string]bool{}, map[kafka.TopicPartition]*[]*logscan.Replica{}
	for _, selector := range ignore {
		used[selector] = false
	}
	for _, s := range scans {
		d.brokers, d.clusterID = append(d.brokers, s.Broker), cmp.Or(d.clusterID, s.ClusterID)
		d.maxProducerID, d.lastActive[s.Broker] = max(d.maxProducerID, s.MaxProducerID), s.LastActive
		d.removedUntil = max(d.removedUntil, removedUntil(s))
		for _, f := range s.SetAside {
			if isRemoteIndexCache(f) { // brokers fill it again
				d.hasRemoteIndexCache = true
				continue
			}
			d.setAside[f.Kind] = append(d.setAside[f.Kind], folder{f, s.Broker, s})
		}
		d.noteUnknown(s)
		if s.Revision < logscan.RevisionChecksums {
			d.oldScans = append(d.oldScans, s.Broker)
		} else if s.Revision < logscan.RevisionDeletions {
			d.undatedScans = append(d.undatedScans, s.Broker)
		}
		for i := range s.Replicas {
			r := replica{Replica: &s.Replicas[i], broker: s.Broker, scan: s}
			if r.folders = folders[r.TopicPartition()]; r.folders == nil {
				r.folders = new([]*logscan.Replica)
				folders[r.TopicPartition()] = r.folders
			}
			*r.folders = append(*r.folders, r.Replica)
			d.maxEpoch = max(d.maxEpoch, r.maxEpoch())
			if len(used) > 0 && r.selectedBy(used) {
				d.leftOut = append(d.leftOut, leftOut{replica: r, by: byIgnore})
			}
			all = append(all, r)
		}
	}
	for _, selector := range ignore {
		if !used[selector] {
			return nil, errkind.Usage.Errorf("--ignore %s matches no replica on %s; give TOPIC, TOPIC@BROKER, TOPIC:PARTITION or TOPIC:PARTITION@BROKER",
				selector, humanize.Brokers(d.brokers))
		}
	}
	d.arrange(all)
	return d, nil
}

// selectedBy reports whether one of the selectors matches r, and sets those that do to true.
func (r replica) selectedBy(selectors map[string]bool) (selected bool) {
	for _, name := range []string{r.Topic, r.Topic + ":" + humanize.Number(r.Partition), r.brokerSelector(), r.selector()} {
		if _, ok := selectors[name]; ok {
			selectors[name], selected = true, true
		}
	}
	return selected
}

// emptyReplica returns what a broker has of a partition for which it has no folder.
func emptyReplica(tp kafka.TopicPartition, broker kafka.BrokerID) replica {
	return replica{Replica: &logscan.Replica{Topic: tp.Topic, Partition: tp.Partition, LastEpoch: -1}, broker: broker, scan: &logscan.Scan{Revision: logscan.Revision}}
}
