package recovery

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/retention"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The distances of rule 2.
const (
	epochMargin      = 10_000
	producerIDMargin = 1_000_000_000
)

// maxMissing limits the empty partitions made for a topic: a folder such as backup-20260101 is none.
const maxMissing = 10_000

// Options configures Build.
type Options struct {
	Backup *Backup
	// Brokers is the operator's word that these are all brokers whose disks survive. If it is empty,
	// Build refuses at any sign of another.
	Brokers  []kafka.BrokerID
	Settings retention.Options
	ACLs     authorizer.Listing // replaces those of the backup; may be nil
	// KeepQuestionMarks is the operator's word that the question marks in ACLs are not lost letters.
	KeepQuestionMarks bool
	// These describe a Live write: it leaves other applications alone, and may have zookeeper.set.acl.
	Live, SetACL bool
	// Gone has scanned brokers that will not start again. Their disks are evidence, but they get no replicas.
	Gone []kafka.BrokerID
	// Partitions is the operator's word on the number of partitions, by topic.
	Partitions map[string]int32
}

// Result is a rebuilt cluster.
type Result struct {
	Account
	ClusterID  string           `json:"cluster_id"`
	Brokers    []kafka.BrokerID `json:"brokers"`
	Partitions []Partition      `json:"partitions"`
	LeftOut    []LeftOut        `json:"left_out"`
	Copies     []Copies         `json:"copies"`
	Refill     *Refill          `json:"refill,omitempty"`
	Deferred   []Deferred       `json:"deferred"`
	Tree       *zkmeta.Tree     `json:"-"`

	protection protection
}

// Partition is a rebuilt partition, with the offsets of its leader.
type Partition struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	Replicas  []kafka.BrokerID `json:"replicas"`
	Leader    kafka.BrokerID   `json:"leader"`
	ISR       []kafka.BrokerID `json:"isr"`
	Start     int64            `json:"start"`
	End       int64            `json:"end"`
}

// Build makes the znodes of the scanned cluster. If the operator must decide something first, the
// error is an Undecided.
func Build(d *Disks, o Options) (*Result, error) {
	if named := slicesx.SortedSet(o.Brokers); len(named) > 0 && !slices.Equal(named, d.brokers) {
		return nil, errkind.Usage.Errorf("--brokers names %s, but the scans are of %s; give one scan for each broker whose disks survive",
			humanize.Brokers(named), humanize.Brokers(d.brokers))
	}
	if err := d.markGone(o.Gone); err != nil {
		return nil, err
	}
	b := &builder{Disks: d, Options: o, now: time.Now().UnixMilli(),
		result: Result{ClusterID: d.clusterID, Brokers: d.brokers, Partitions: []Partition{}, Copies: []Copies{}, Tree: zkmeta.NewTree()}}
	d, err := d.decide(o.Backup, b.obstacles)
	if err != nil {
		return nil, err
	}
	if err := b.checkPartitionFlags(); err != nil {
		return nil, err
	}
	if err := b.putCluster(); err != nil {
		return nil, err
	}
	for i, t := range d.topics {
		if err := b.putTopic(t, i); err != nil {
			return nil, err
		}
	}
	b.endangerLeftOut()
	b.result.Refill = b.refill()
	b.account()
	return &b.result, nil
}

type builder struct {
	*Disks
	Options
	result Result
	signs  []string
	now    int64
	epoch  int32 // of the controller and of all leaders
	tally  tally

	settingsTally settingsTally
}

// obstacles goes on with the disks d, and returns the open questions. It asks about a topic's records and
// partitions only once it is clear which folders belong to the topic.
func (b *builder) obstacles(d *Disks) []Obstacle {
	b.Disks, b.signs = d, d.signsOfMissingScans(b.Backup)
	conflicts, topics := d.conflicts(b.Backup)
	deletions, topics := d.deletions(topics, b.Backup)
	all := slices.Concat(conflicts, deletions, d.revivals(topics, b.Backup), b.settingsObstacles(), b.aclObstacles())
	if len(b.Gone) > 0 {
		all = append(all, d.onlyOnGone(topics)...)
	}
	for _, t := range b.topics {
		if t.missing() > maxMissing {
			last := slices.Max(t.numbers())
			all = append(all, Obstacle{Cause: "most partitions of " + t.name + " are on no disk", Choices: []Choice{
				{When: "if the folder " + kafka.TopicPartition{Topic: t.name, Partition: last}.String() + " is not a replica", Flags: ignoreFlags(t.name + ":" + humanize.Number(last))}}})
		}
	}
	if len(b.signs) > 0 && len(b.Options.Brokers) == 0 {
		all = append(all, Obstacle{Cause: "the scan of a broker or of a log directory may be missing: " + strings.Join(b.signs, "; "), Choices: []Choice{
			{When: "if there is another, scan it: it may have records that no other broker has"},
			{When: "if these are all brokers whose disks survive, with all their log directories", Flags: []string{"--brokers", humanize.BrokerIDs(b.brokers)}}}})
	}
	return append(all, b.countObstacles(topics)...)
}

// put adds a znode. All have zxid 1, which is enough for a server with this data to win an election
// against one without any.
func (b *builder) put(path string, data []byte) {
	b.result.Tree.Put(zkmeta.Znode{Path: path, Data: data, Stat: zkpaths.Stat{Czxid: 1, Mzxid: 1, Mtime: b.now}})
}

// putCluster adds the znodes that belong to no topic.
func (b *builder) putCluster() error {
	epoch, producerID := b.maxEpoch, b.maxProducerID
	if old := b.Backup; old != nil {
		b.result.ClusterID = cmp.Or(b.clusterID, old.cluster.ClusterID.Payload)
		producerID = max(producerID, old.producerIDs())
		epoch = max(epoch, old.cluster.ControllerEpoch.Payload)
		for _, t := range old.cluster.Topics {
			for _, p := range t.Partitions {
				epoch = max(epoch, p.State.Payload.LeaderEpoch)
			}
		}
	}
	if epoch > math.MaxInt32/2 || producerID > math.MaxInt64/2 {
		return errkind.Usage.Errorf("epoch %d or producer id %d is too high to be real, and leaves no room for later ones; look for it in the scans, and repair that replica", epoch, producerID)
	}
	b.epoch, b.tally.firstProducerID = epoch+epochMargin, producerID+1+producerIDMargin
	for _, path := range zkpaths.PersistentPaths(kafka.V3_9IV0) {
		b.put(path, nil)
	}
	if id := b.result.ClusterID; id != "" {
		b.put(zkpaths.ClusterID, zkpaths.EncodeClusterID(id))
	}
	b.put(zkpaths.ControllerEpoch, zkpaths.EncodeEpoch(b.epoch))
	b.put(zkpaths.ProducerIDBlock, zkpaths.EncodeProducerBlock(zkpaths.ProducerBlock{Broker: b.brokers[0],
		Start: b.tally.firstProducerID - zkpaths.ProducerBlockSize, End: b.tally.firstProducerID - 1}))
	// A generated broker id is this znode's version plus reserved.broker.max.id, which is unknown.
	sequence, _ := b.result.Tree.Get(zkpaths.BrokerSeqID)
	sequence.Stat.Version = min(int32(slices.Max(append(b.Backup.brokers(), b.brokers...))), math.MaxInt32/2)
	b.result.Tree.Put(sequence)
	return nil
}

// putTopic adds the znodes of the nth topic.
func (b *builder) putTopic(t *topic, nth int) error {
	old := b.Backup.topic(t)
	payload := zkpaths.Topic{Version: 1, ID: t.id()} // all releases read version 1
	if !payload.ID.IsZero() {
		payload.Version = 3
	} else {
		b.tally.withoutID++
	}
	fewest, most := t.replicaCounts()
	for n := range b.partitionCount(t).n {
		tp := kafka.TopicPartition{Topic: t.name, Partition: n}
		replicas, gone := surviving(t.partitions[n]), onlyGone(t.partitions[n])
		if len(replicas) == 0 {
			if replicas = b.emptyReplicas(tp, fewest, nth); len(replicas) == 0 {
				return errkind.Usage.Errorf("--ignore leaves no broker for %s; keep one of its replicas, or move one out of its log directory and scan that broker again", tp)
			}
			b.tally.empty = append(b.tally.empty, tp)
		}
		replicas = b.order(tp, replicas, nth, old != nil)
		leader := surviving(leaders(slices.Concat(replicas, gone)))[0]
		b.tally.countGone(gone, leader)
		b.tally.countErased(leader, slices.Concat(replicas, gone))
		replicas = completeFirst(leader, b.withoutEmptied(leader, b.withoutUncleaned(leader, replicas, gone)))
		b.count(replicas, leader)
		p := Partition{t.name, n, brokersOf(replicas), leader.broker, inSync(leader, replicas), leader.Start, leader.End}
		b.result.Partitions = append(b.result.Partitions, p)
		payload.Partitions = append(payload.Partitions, zkpaths.PartitionAssignment{Partition: n, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: p.Replicas}})
		b.put(zkpaths.PartitionStatePath(tp), zkpaths.EncodePartitionState(kafka.Leadership{ControllerEpoch: b.epoch,
			LeaderAndISR: kafka.LeaderAndISR{Leader: p.Leader, LeaderEpoch: b.epoch, ISR: p.ISR}}))
	}
	if fewest != most {
		b.tally.uneven = append(b.tally.uneven, t.name)
	}
	b.put(zkpaths.TopicPath(t.name), zkpaths.EncodeTopic(payload))
	b.put(zkpaths.TopicConfigPath(t.name), zkpaths.EncodeConfig(b.settings(t, old)))
	return nil
}

// emptyReplicas places a partition that is on no disk, away from the folders that were ignored.
func (b *builder) emptyReplicas(tp kafka.TopicPartition, count, nth int) (replicas []replica) {
	for _, id := range rotated(kafka.Without(b.brokers, b.Gone), nth+int(tp.Partition)) {
		if r := emptyReplica(tp, id); !b.isLeftOut[r.selector()] && len(replicas) < count {
			replicas = append(replicas, r)
		}
	}
	return replicas
}

// order puts replicas in the backup's order if it has the same ones, and else spreads the preferred leaders.
func (b *builder) order(tp kafka.TopicPartition, replicas []replica, nth int, inBackup bool) []replica {
	if inBackup {
		if p := b.Backup.cluster.Partition(tp); p != nil && slices.Equal(slicesx.SortedSet(p.Replicas), brokersOf(replicas)) {
			return slices.SortedFunc(slices.Values(replicas), func(x, y replica) int { return slices.Index(p.Replicas, x.broker) - slices.Index(p.Replicas, y.broker) })
		}
	}
	if len(replicas) > 1 {
		b.tally.reordered++
	}
	return rotated(replicas, nth+int(tp.Partition))
}

func rotated[T any](s []T, by int) []T { return slices.Concat(s[by%len(s):], s[:by%len(s)]) }
