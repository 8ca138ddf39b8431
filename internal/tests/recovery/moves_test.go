package recovery

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// This file has what operators do that breaks the order of a partition's history: the remedies that
// give records up, and the first wrong moves after the loss.

// forceDeletion does what operators do when a deletion waits for a broker that is down.
func (h *history) forceDeletion(name string) {
	h.tell("remove the znodes of %s", name)
	var all []any
	for _, root := range []string{zkpaths.TopicPath(name), zkpaths.TopicConfigPath(name), zkpaths.DeleteTopicPath(name)} {
		for _, path := range slices.Backward(h.zk.Paths(root)) {
			all = append(all, &zk.DeleteRequest{Path: path, Version: -1})
		}
	}
	h.editAndFailOver(all...)
}

func (h *history) editAndFailOver(ops ...any) {
	controller := h.controller()
	h.edit(ops...)
	h.kill(controller)
	h.start(controller)
}

// strandAndRemedy kills the in-sync replicas of a partition one by one, and brings it back without them.
func (h *history) strandAndRemedy() {
	for _, id := range brokerIDs {
		h.start(id)
	}
	tp := pick(h, sorted(h.partitions))
	replicas := h.assignments()[tp]
	if len(replicas) == len(brokerIDs) {
		return
	}
	for _, id := range h.shuffled(replicas) {
		h.kill(id)
		time.Sleep(100 * time.Millisecond)
		h.writeSome()
	}
	time.Sleep(time.Second)
	last := h.state(tp).ISR
	stale := kafka.Without(replicas, last)
	fresh := slicesx.Filter(h.live(), func(id kafka.BrokerID) bool { return !h.hasFolder(id, tp) })
	emptied := false
	switch {
	case len(stale) > 0 && h.rng.IntN(2) == 0:
		h.start(pick(h, stale))
		h.tell("elect an unclean leader of %s", tp)
		h.admin(&kmsg.ElectLeadersRequest{Version: 1, ElectionType: 1, TimeoutMillis: 100,
			Topics: []kmsg.ElectLeadersRequestTopic{{Topic: tp.Topic, Partitions: []int32{tp.Partition}}}})
	case len(fresh) > 0:
		h.startEmpty(tp, fresh)
		emptied = true
	default:
		return
	}
	time.Sleep(time.Second)
	p, kept := h.partitions[tp], h.onDisk(folder{tp, h.state(tp).Leader})
	maps.DeleteFunc(p.acked, func(value string, _ int64) bool { return !kept[value] })
	p.producer, p.end, p.deleted, h.remedied = -1, 0, 0, true
	for _, id := range kafka.Without(replicas, h.live()) {
		if f := (folder{tp, id}); h.rng.IntN(2) == 0 {
			h.removeFolder(f)
		} else if emptied {
			h.leftOver[f], h.abandoned = true, append(h.abandoned, f)
		}
	}
}

// removeFolder follows the advice for a broker that was given up.
func (h *history) removeFolder(f folder) {
	h.tell("remove the folder %s of broker %d", f.TopicPartition, f.broker)
	h.must(os.RemoveAll(filepath.Join(h.logDir(f.broker), f.TopicPartition.String())))
	delete(h.leftOver, f)
}

// startEmpty assigns a partition to other brokers. Earlier releases of doctor deleted its state, so
// that the leader epoch began again at 0.
func (h *history) startEmpty(tp kafka.TopicPartition, replicas ids) {
	topic, err := zkpaths.DecodeTopic(tp.Topic, []byte(h.zk.Data(zkpaths.TopicPath(tp.Topic))))
	h.must(err)
	for i, a := range topic.Partitions {
		if a.Partition == tp.Partition {
			topic.Partitions[i].ReplicaAssignment = kafka.ReplicaAssignment{Replicas: replicas}
		}
	}
	var change any = &zk.DeleteRequest{Path: zkpaths.PartitionStatePath(tp), Version: -1}
	if state := h.state(tp); h.rng.IntN(2) == 0 {
		state.LeaderEpoch, state.ISR = state.LeaderEpoch+1, replicas
		change = &zk.SetDataRequest{Path: zkpaths.PartitionStatePath(tp), Data: zkpaths.EncodePartitionState(state), Version: -1}
	}
	h.tell("start %s empty on %v, by a %T", tp, replicas, change)
	h.editAndFailOver(change, &zk.SetDataRequest{Path: zkpaths.TopicPath(tp.Topic), Data: zkpaths.EncodeTopic(topic), Version: -1})
}

const (
	restoredBackup = "a restored backup"
	emptyZooKeeper = "brokers on an empty ZooKeeper"
	createdAgain   = "topics created again"
)

// moveWrongly lets some brokers take writes after the loss, until the operator reads the manual.
func (h *history) moveWrongly(backup string) {
	h.wrongMove = pick(h, []string{restoredBackup, restoredBackup, emptyZooKeeper, createdAgain, createdAgain})
	h.tell("wrong move: %s", h.wrongMove)
	defer h.noteUndone(maps.Clone(h.partitions[kafka.TopicPartition{Topic: keyedTopic}].acked))
	if h.wrongMove == restoredBackup {
		restored := h.t.TempDir()
		h.must(os.CopyFS(restored, os.DirFS(backup)))
		h.open(restored)
	} else {
		for _, id := range brokerIDs {
			// The file comes back before the scan, as "recover build" demands if cluster ids differ.
			name := filepath.Join(h.logDir(id), "meta.properties")
			h.must(os.Rename(name, h.logDir(id)+".meta"))
			defer func() { h.must(os.Rename(h.logDir(id)+".meta", name)) }()
		}
		h.open("")
	}
	for _, id := range h.shuffled(brokerIDs)[:1+h.rng.IntN(len(brokerIDs))] {
		h.start(id)
	}
	if h.wrongMove == createdAgain {
		clear(h.leftOver)
		for _, name := range []string{groupTopic, recreatedTopic, changedTopic} {
			if h.rng.IntN(2) == 0 {
				h.create(name, 1+h.rng.Int32N(2), 1+h.rng.IntN(3), "retention.ms", "-1")
			}
		}
	}
	h.topicReturned = h.zk.Exists(zkpaths.TopicPath(recreatedTopic))
	h.resetProducers()
	for range 1 + h.rng.IntN(4) {
		h.writeSome()
		pick(h, []func(){h.killOne, h.startOne, h.elect})()
		time.Sleep(pick(h, []time.Duration{100 * time.Millisecond, 2 * time.Second}))
	}
	h.lose()
	h.resetProducers()
}

// resetProducers lets each partition take a new producer, as after offsets have gone back.
func (h *history) resetProducers() {
	for _, p := range h.partitions {
		p.producer, p.end, p.deleted = -1, 0, 0
	}
}
