package incidents

import (
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkfiles"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// history is what ZooKeeper's transaction log says of a play. A watch would miss states that last only a moment, and
// its requests would change the timing of the play.
type history struct {
	unclean []election
	ended   []endedMove

	isr        map[kafka.TopicPartition][]kafka.BrokerID
	replicas   map[kafka.TopicPartition][]kafka.BrokerID
	registered map[kafka.BrokerID]time.Time // since when
}

type election struct {
	partition kafka.TopicPartition
	at        time.Time
}

// endedMove is a change of an assignment that has dropped a replica.
type endedMove struct {
	partition  kafka.TopicPartition
	at         time.Time
	remaining  []kafka.BrokerID
	registered map[kafka.BrokerID]time.Time // the brokers that were, and since when
}

func newHistory() *history {
	return &history{
		isr:        map[kafka.TopicPartition][]kafka.BrokerID{},
		replicas:   map[kafka.TopicPartition][]kafka.BrokerID{},
		registered: map[kafka.BrokerID]time.Time{},
	}
}

func (e *emulatedSite) zooKeeperDirs() []string { return []string{filepath.Join(e.dir, "zookeeper")} }

func (r *realSite) zooKeeperDirs() (dirs []string) {
	for _, server := range r.ensemble.Servers {
		dirs = append(dirs, server.DataDir())
	}
	return dirs
}

// readHistory merges the logs of all servers, since one that has caught up from a snapshot has a gap in its own.
func (p *play) readHistory() *history {
	txns := map[int64]*zkwire.Txn{}
	var failures []error
	dirs := p.site.zooKeeperDirs()
	for _, dir := range dirs {
		_, err := zkserver.ReadTree(zkfiles.ReadOptions{Path: dir, Oldest: true}, func(_ *zkserver.Tree, txn *zkwire.Txn) error {
			txns[txn.Zxid] = txn
			return nil
		})
		if err != nil {
			failures = append(failures, err)
		}
	}
	if len(failures) == len(dirs) {
		p.must(errors.Join(failures...))
	}
	h := newHistory()
	for _, zxid := range slices.Sorted(maps.Keys(txns)) {
		h.apply(txns[zxid].Record, p.script.chroot(), time.UnixMilli(txns[zxid].Time))
	}
	return h
}

func (h *history) apply(record zkwire.TxnRecord, chroot string, at time.Time) {
	switch r := record.(type) {
	case *zkwire.TxnCreate:
		h.written(strings.TrimPrefix(r.Path, chroot), r.Data, at)
	case *zkwire.TxnSetData:
		h.written(strings.TrimPrefix(r.Path, chroot), r.Data, at)
	case *zkwire.TxnDelete:
		h.deleted(strings.TrimPrefix(r.Path, chroot))
	case *zkwire.TxnCloseSession:
		for _, path := range r.Paths {
			h.deleted(strings.TrimPrefix(path, chroot))
		}
	case *zkwire.TxnMulti:
		for _, part := range r.Parts {
			h.apply(part, chroot, at)
		}
	}
}

func (h *history) written(path string, data []byte, at time.Time) {
	if tp, ok := zkpaths.ParsePartitionStatePath(path); ok {
		h.stateWritten(tp, data, at)
	}
	if topic, ok := zkpaths.ParseTopicPath(path); ok {
		h.topicWritten(topic, data, at)
	}
	if id, ok := zkpaths.ParseBrokerPath(path); ok && h.registered[id].IsZero() {
		h.registered[id] = at
	}
}

func (h *history) deleted(path string) {
	if id, ok := zkpaths.ParseBrokerPath(path); ok {
		delete(h.registered, id)
	}
}

func (h *history) stateWritten(tp kafka.TopicPartition, data []byte, at time.Time) {
	state, err := zkpaths.DecodePartitionState(tp, data, 0)
	if err != nil {
		return
	}
	before, existed := h.isr[tp]
	if existed && state.Leader != kafka.NoLeader && !slices.Contains(before, state.Leader) {
		h.unclean = append(h.unclean, election{tp, at})
	}
	h.isr[tp] = state.ISR
}

func (h *history) topicWritten(name string, data []byte, at time.Time) {
	topic, _ := zkpaths.DecodeTopic(name, data) // one that cannot be read has no partitions
	for _, a := range topic.Partitions {
		tp := kafka.TopicPartition{Topic: name, Partition: a.Partition}
		if len(kafka.Without(h.replicas[tp], a.Replicas)) > 0 {
			h.ended = append(h.ended, endedMove{tp, at, a.Replicas, maps.Clone(h.registered)})
		}
		h.replicas[tp] = a.Replicas
	}
}

// electedUncleanly reports whether a replica outside the ISR has become the leader at or after a moment.
func (h *history) electedUncleanly(tp kafka.TopicPartition, since time.Time) bool {
	return slices.ContainsFunc(h.unclean, func(e election) bool { return e.partition == tp && !e.at.Before(since) })
}
