package recovery

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// history does random things to a site, and remembers what its clients were promised.
type history struct {
	*site
	rng        *rand.Rand
	partitions map[kafka.TopicPartition]*partition       // of the topics that exist and are not being deleted
	leftOver   map[folder]bool                           // from an earlier topic of the same name
	abandoned  []folder                                  // left over when their topic or partition began again
	unwanted   map[string]bool                           // values that may have been deleted
	producers  map[int64]bool                            // the ids that were given out
	backedUp   map[kafka.TopicPartition]kafka.Leadership // the states in the older backup
	backedUpAt time.Time
	serial     int64  // numbers values and commits
	lastCommit int64  // that was acknowledged
	remedied   bool   // records were given up
	wrongMove  string // after the loss, or ""

	// What must not come back.
	erased, ofDeletedTopic map[string]bool    // values
	removed                map[string]removal // by value
	topicDeleted           bool               // recreatedTopic was not created again
	deletedAt              time.Time          // when its deletion was first requested
	topicReturned          bool               // a wrong move had a topic of its name
	knowsDeletion          map[string]bool    // the backups from after its last deletion
	transaction            int64              // the serial of the open one, or 0
}

type folder struct {
	kafka.TopicPartition
	broker kafka.BrokerID
}

// partition has an idempotent producer of its own, which repeats a batch until it is acknowledged.
type partition struct {
	acked    map[string]int64 // the offsets of the values that must stay
	end      int64            // after the last acknowledged record
	deleted  int64            // DeleteRecords was asked to delete the offsets below
	epoch    int32            // the highest leader epoch that clients can have seen
	producer int64            // -1 before it has an id
	sequence int32
	value    string
	batch    []byte // of value, or nil once that is acknowledged
}

func pick[T any](h *history, from []T) T { return from[h.rng.IntN(len(from))] }

func (h *history) shuffled(from ids) ids {
	from = slices.Clone(from)
	h.rng.Shuffle(len(from), func(i, j int) { from[i], from[j] = from[j], from[i] })
	return from
}

// play runs the history, and writes a backup at some point of it.
func (h *history) play(backup string) {
	for _, id := range brokerIDs {
		h.start(id)
	}
	h.create(kafka.OffsetsTopic, 1, 3, "cleanup.policy", "compact")
	h.create(groupTopic, 2, 3, "retention.ms", "-1")
	h.recreate()
	h.createDeleting()
	h.createKeyed()
	steps := []func(){h.killOne, h.killOne, h.startOne, h.startOne, h.stall, h.elect, h.reassign, h.reassign, h.recreate, h.recreate, h.addPartition, h.deleteRecords}
	count := 4 + h.rng.IntN(20)
	backupAt, remedyAt := h.rng.IntN(count), h.rng.IntN(5*count)
	for i := range count {
		if i == backupAt {
			h.backUp(backup)
			h.backedUpAt = time.Now()
			for tp := range h.assignments() {
				h.backedUp[tp] = h.state(tp)
			}
			h.stopDeleting()
		}
		if i == remedyAt {
			h.strandAndRemedy()
		}
		pick(h, steps)()
		pick(h, []func(){h.deleteKeys, h.transact, func() {}})()
		time.Sleep(pick(h, []time.Duration{10 * time.Millisecond, 100 * time.Millisecond, 2 * time.Second}))
		h.writeSome()
	}
	if h.rng.IntN(3) == 0 { // a reassignment that cannot finish
		h.fault(pick(h, h.live()), "pause")
		h.reassign()
		h.writeSome()
	}
}

// backUp writes a snapshot if the name ends in .jsonl, and else a data folder.
func (h *history) backUp(name string) {
	h.tell("back up")
	h.settle()
	h.zk.Server().Look(func(t *zkserver.Tree) {
		if strings.HasSuffix(name, ".jsonl") {
			h.must(snapshot.Save(h.t.Context(), name, snapshot.FromServer(t), snapshot.Header{Taken: time.Now()}))
		} else {
			h.must(snapshot.Load(name, snapshot.FromServer(t)))
		}
	})
	h.knowsDeletion[name] = true
}

// lose ends the cluster. The brokers may have time for a last checkpoint.
func (h *history) lose() {
	for tp, p := range h.partitions {
		p.epoch = max(p.epoch, h.state(tp).LeaderEpoch)
	}
	time.Sleep(pick(h, []time.Duration{0, h.checkpoint}))
	h.close()
}

// writeSome leaves some partitions idle, so that there are epochs without records.
func (h *history) writeSome() {
	for _, tp := range sorted(h.partitions) {
		for range h.rng.IntN(3) {
			if err := h.write(tp); err != nil {
				h.tell("  %s: %v", tp, err)
				break
			}
		}
	}
	if h.serial++; h.rng.IntN(3) == 0 && h.commit(h.serial) == nil {
		h.lastCommit = h.serial
	}
	h.settle()
}

func (h *history) write(tp kafka.TopicPartition) error {
	p := h.partitions[tp]
	if p.producer < 0 {
		id, err := h.newProducerID(pick(h, h.live()))
		if err != nil {
			return err
		}
		if h.producers[id] && h.wrongMove == "" {
			h.t.Fatalf("producer id %d is given out twice", id)
		}
		h.producers[id], p.producer, p.sequence, p.batch = true, id, 0, nil
	}
	if p.batch == nil {
		h.serial++
		p.value = valueOf(h.serial)
		key := "key"
		if tp.Topic == keyedTopic {
			key = p.value
		}
		p.batch = h.encode(commitlog.BatchSpec{ProducerID: p.producer, BaseSequence: p.sequence}, key, []byte(p.value))
	}
	time.Sleep(time.Millisecond)
	offset, err := h.produce(tp, p.batch, acksAll)
	if (errors.Is(err, kerr.UnknownProducerID) || errors.Is(err, kerr.OutOfOrderSequenceNumber)) && p.deleted == p.end && p.sequence > 0 {
		p.producer = -1 // the brokers may forget a producer with its last record
		return h.write(tp)
	} else if err != nil {
		return err
	}
	h.tell("  %s has %s at %d (%+v)", tp, p.value, offset, h.state(tp).LeaderAndISR)
	p.acked[p.value], p.end, p.sequence, p.batch = offset, offset+1, p.sequence+1, nil
	return nil
}

func (h *history) killOne() {
	if len(h.running) > 1 {
		h.kill(pick(h, h.live()))
		time.Sleep(100 * time.Millisecond)
	}
}

func (h *history) startOne() {
	if down := slicesx.Filter(brokerIDs, func(id kafka.BrokerID) bool { return !slices.Contains(h.live(), id) }); len(down) > 0 {
		h.start(pick(h, down))
	}
}

// stall gives some replicas records that others in the ISR lack, and then kills a broker.
func (h *history) stall() {
	id := pick(h, h.live())
	h.fault(id, "pause")
	h.writeSome()
	h.serial++                                                                                                                 // unlike the others, this record is not sent again
	_, _ = h.produce(pick(h, sorted(h.partitions)), h.encode(commitlog.NoProducerSpec(), "key", []byte(valueOf(h.serial))), 1) // there may be no leader
	h.killOne()
	h.writeSome()
	if slices.Contains(h.live(), id) {
		h.fault(id, "resume")
	}
}

func (h *history) elect() {
	h.tell("elect preferred leaders")
	h.admin(&kmsg.ElectLeadersRequest{Version: 1, TimeoutMillis: 100})
}

// place returns random replicas, live or not. It avoids left-over folders, which a running cluster
// would either take for the new topic's or refuse.
func (h *history) place(tp kafka.TopicPartition, count int) []int32 {
	free := slicesx.Filter(h.shuffled(brokerIDs), func(id kafka.BrokerID) bool { return !h.leftOver[folder{tp, id}] })
	return slicesx.Map(free[:min(count, len(free))], func(id kafka.BrokerID) int32 { return int32(id) })
}

func (h *history) reassign() {
	tp := pick(h, sorted(h.assignments()))
	target := h.place(tp, 2+h.rng.IntN(2))
	h.tell("reassign %s to %v", tp, target)
	h.admin(&kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: 100, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: tp.Topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: tp.Partition, Replicas: target}}}}})
}

func (h *history) create(name string, partitions int32, replicas int, settings ...string) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for pair := range slices.Chunk(append(settings, uncleanElection, "false"), 2) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: pair[0], Value: &pair[1]})
	}
	for n := range partitions {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: n, Replicas: h.place(kafka.TopicPartition{Topic: name, Partition: n}, replicas)})
	}
	h.tell("create %s %v", name, topic.ReplicaAssignment)
	h.admin(&kmsg.CreateTopicsRequest{Version: 3, TimeoutMillis: 100, Topics: []kmsg.CreateTopicsRequestTopic{topic}})
	h.adopt(name)
}

const uncleanElection, changedTopic = "unclean.leader.election.enable", "c"

// createDeleting creates a topic whose settings would delete all its records, which have one key.
// Nothing is written to it until stopDeleting.
func (h *history) createDeleting() {
	setting := pick(h, [][]string{{"cleanup.policy", "compact"}, {"retention.ms", "60000"}, {"retention.bytes", "1"}, nil})
	h.create(changedTopic, 1, 2, append(setting, "segment.bytes", "200", "min.cleanable.dirty.ratio", "0")...)
	delete(h.partitions, kafka.TopicPartition{Topic: changedTopic})
}

func (h *history) stopDeleting() {
	h.tell("let %s keep everything", changedTopic)
	topic := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: changedTopic}
	for key, value := range map[string]string{"retention.ms": "-1", "segment.bytes": "200", uncleanElection: "false"} {
		topic.Configs = append(topic.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	h.admin(&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{topic}})
	h.adopt(changedTopic)
}

// adopt starts to write to the new partitions of a topic.
func (h *history) adopt(name string) {
	for tp := range h.assignments() {
		if tp.Topic == name && name != kafka.OffsetsTopic && h.partitions[tp] == nil {
			h.partitions[tp] = &partition{acked: map[string]int64{}, producer: -1}
		}
	}
}

const mostPartitions = 4

func (h *history) addPartition() {
	tp, all := pick(h, sorted(h.partitions)), h.assignments()
	replicas := len(all[kafka.TopicPartition{Topic: tp.Topic}])
	for all[tp] != nil {
		tp.Partition++
	}
	if tp.Partition < mostPartitions {
		h.tell("add %s", tp)
		h.admin(&kmsg.CreatePartitionsRequest{TimeoutMillis: 100, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: tp.Topic, Count: tp.Partition + 1,
			Assignment: []kmsg.CreatePartitionsRequestTopicAssignment{{Replicas: h.place(tp, replicas)}}}}})
		h.adopt(tp.Topic)
	}
}

func (h *history) deleteRecords() {
	tp := pick(h, sorted(h.partitions))
	if tp.Topic == keyedTopic { // Kafka refuses it for a compacted topic
		return
	}
	p := h.partitions[tp]
	p.deleted = max(p.deleted, p.end-pick(h, []int64{0, 0, 1, 3}))
	for value, offset := range p.acked {
		if offset < p.deleted {
			delete(p.acked, value)
			h.unwanted[value], h.erased[value] = true, true
		}
	}
	if leader := h.state(tp).Leader; leader > 0 {
		for value, offset := range h.readLog(folder{tp, leader}).served { // also those that were never acknowledged
			h.unwanted[value] = h.unwanted[value] || offset < p.deleted
		}
	}
	h.tell("delete the records of %s below %d", tp, p.deleted)
	_, _ = ask[kmsg.Response](h.site, h.state(tp).Leader, &kmsg.DeleteRecordsRequest{TimeoutMillis: 100, Topics: []kmsg.DeleteRecordsRequestTopic{{
		Topic: tp.Topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: tp.Partition, Offset: p.deleted}}}}}) // there may be no leader
}

const recreatedTopic = "b"

// recreate deletes a topic, and mostly creates it again.
func (h *history) recreate() {
	const name = recreatedTopic
	exists := func() bool { return h.zk.Exists(zkpaths.TopicPath(name)) }
	if exists() {
		h.tell("delete %s", name)
		for f, values := range h.onDisks() {
			if f.Topic == name {
				maps.Copy(h.ofDeletedTopic, values)
			}
		}
		if !h.topicDeleted {
			clear(h.knowsDeletion)
			h.deletedAt = time.Now()
		}
		h.topicDeleted = true
		h.admin(&kmsg.DeleteTopicsRequest{Version: 3, TimeoutMillis: 100, TopicNames: []string{name}})
		time.Sleep(time.Second)
		h.noteRecoveryPoints(h.live()...) // before the folders are made again
		maps.DeleteFunc(h.partitions, func(tp kafka.TopicPartition, _ *partition) bool { return tp.Topic == name })
	}
	inUse := false
	for n := range int32(mostPartitions) {
		for _, id := range brokerIDs {
			f := folder{kafka.TopicPartition{Topic: name, Partition: n}, id}
			h.leftOver[f] = h.hasFolder(id, f.TopicPartition)
			inUse = inUse || h.leftOver[f] && slices.Contains(h.live(), id) && slices.Contains(h.assignments()[f.TopicPartition], id)
		}
	}
	if exists() && !inUse && h.rng.IntN(4) > 0 {
		h.forceDeletion(name)
	}
	if !exists() && h.rng.IntN(8) > 0 {
		tidy := h.rng.IntN(2) == 0
		for _, id := range brokerIDs {
			for n := range int32(mostPartitions) {
				if f := (folder{kafka.TopicPartition{Topic: name, Partition: n}, id}); h.leftOver[f] && tidy && !slices.Contains(h.live(), id) {
					h.removeFolder(f)
				} else if h.leftOver[f] {
					h.abandoned = append(h.abandoned, f)
				}
			}
		}
		h.create(name, 1+h.rng.Int32N(3), 2, "retention.ms", "-1")
		h.topicDeleted = h.topicDeleted && !exists()
	}
}
