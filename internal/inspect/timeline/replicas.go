package timeline

import (
	"fmt"
	"math"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// replicaChange is what a write of a topic's znode did to the replicas of one partition.
type replicaChange struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	From      []kafka.BrokerID `json:"from"`
	To        []kafka.BrokerID `json:"to"`
}

func (c replicaChange) name() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}
}

func (c replicaChange) text() string {
	return fmt.Sprintf("%s: replicas %s -> %s", c.name(), humanize.BrokerList(c.From), humanize.BrokerList(c.To))
}

func (c replicaChange) hasBroker(id kafka.BrokerID) bool {
	return slices.Contains(c.From, id) || slices.Contains(c.To, id)
}

// topicZnodes has the latest known content of each topic's znode, by topic. A write has all partitions of its topic,
// so only the content before it shows which of them have changed.
type topicZnodes map[string]topicZnode

// topicZnode stays encoded, since a failover reads all topics and few are ever written.
type topicZnode struct {
	data    string
	version int32
}

// read notes the answer to a read of any znode.
func (t topicZnodes) read(r zkpaths.Read, n *zkpaths.Node) {
	topic, ok := zkpaths.ParseTopicPath(r.Path)
	switch {
	case !ok:
	case n.Code == zkpaths.NoNode:
		delete(t, topic)
	case n.Code == zkpaths.OK && r.Op == zkpaths.GetData:
		t[topic] = topicZnode{string(n.Data), n.Stat.Version}
	}
}

// wrote notes a successful write of any znode, and appends its changes until there are limit of them.
func (t topicZnodes) wrote(changes []replicaChange, w Write, limit int) []replicaChange {
	topic, ok := zkpaths.ParseTopicPath(w.Path)
	if !ok {
		return changes
	}
	if w.Op == "delete" {
		delete(t, topic)
		return changes
	}
	before, known := t[topic]
	t[topic] = topicZnode{string(w.Data), w.Version}
	// After a gap in the versions, the differences may be those of other writes.
	if !known || before.version != w.Version-1 || len(changes) >= limit {
		return changes
	}
	old, _ := zkpaths.DecodeTopic(topic, []byte(before.data)) // a damaged topic has no partitions
	written, _ := zkpaths.DecodeTopic(topic, w.Data)
	had := make(map[int32][]kafka.BrokerID, len(old.Partitions))
	for _, p := range old.Partitions {
		had[p.Partition] = p.Replicas
	}
	for _, p := range written.Partitions {
		from, existed := had[p.Partition]
		if existed && !slices.Equal(from, p.Replicas) && len(changes) < limit {
			// The decoded lists share one array, which a ring must not keep alive.
			changes = append(changes, replicaChange{topic, p.Partition, slices.Clone(from), slices.Clone(p.Replicas)})
		}
	}
	return changes
}

// changesOf notes the reads and writes of a logged event in the order of its calls, and returns all its changes.
func (t topicZnodes) changesOf(rec *eventlog.Event) (changes []replicaChange) {
	note := func(reads []record.RecordedRead, writes []record.RecordedWrite) {
		for _, r := range reads {
			if _, ok := zkpaths.ParseTopicPath(r.Path); ok {
				read, node := eventlog.ReadOf(r)
				t.read(read, &node)
			}
		}
		for _, w := range writes {
			if isListed(w) {
				changes = t.wrote(changes, Write{Op: w.Op, Path: w.Path, Version: w.Version, Data: payload(w.Data)}, math.MaxInt)
			}
		}
	}
	reads, writes := rec.Reads, rec.Writes
	for _, call := range rec.Calls {
		if call.Op == "read" {
			n := max(0, min(call.Rows, len(reads)))
			note(reads[:n], nil)
			reads = reads[n:]
		} else {
			n := max(0, min(call.Rows, len(writes)))
			note(nil, writes[:n])
			writes = writes[n:]
		}
	}
	note(reads, writes) // form 1 and imports have no calls
	return changes
}
