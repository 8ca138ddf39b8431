package controller

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// notesDir has a znode for each topic with owedDeletions.
const notesDir = decide.DeletionNotes

func notePath(topic string) string { return notesDir + "/" + topic }

const (
	// maxNoted keeps a note below ZooKeeper's limit of 1 MB. Further replicas are deleted without a note.
	maxNoted = 40_000
	// noteLifetime ends the notes for a broker that never returns, and those that Kafka's controller has outlived.
	noteLifetime = 7 * 24 * time.Hour
)

// storedNote is the payload of a note (spec/controller.md §7.9).
type storedNote struct {
	Version   int                                `json:"version"`
	Czxid     int64                              `json:"topic_czxid"`
	TopicID   string                             `json:"topic_id,omitempty"`
	Timestamp int64                              `json:"timestamp"`
	Epochs    map[kafka.BrokerID]map[int32]int32 `json:"leader_epochs"` // by broker and partition
}

func (n *deletionNote) encode() []byte {
	s := storedNote{Version: 1, Czxid: n.czxid, Timestamp: n.noted.UnixMilli(), Epochs: map[kafka.BrokerID]map[int32]int32{}}
	if !n.id.IsZero() {
		s.TopicID = n.id.String()
	}
	for r, owed := range n.replicas {
		if s.Epochs[r.Broker] == nil {
			s.Epochs[r.Broker] = map[int32]int32{}
		}
		s.Epochs[r.Broker][r.Partition] = owed.leaderEpoch
	}
	data, _ := json.Marshal(s) // its types cannot fail
	return data
}

// decode fills an empty note from its znode.
func (n *deletionNote) decode(topic string, data []byte) (err error) {
	var s storedNote
	if err := json.Unmarshal(data, &s); err != nil {
		return err
	}
	if s.Version != 1 {
		return errors.New("its version is not 1")
	}
	if s.TopicID != "" {
		if n.id, err = kafka.ParseTopicID(s.TopicID); err != nil {
			return err
		}
	}
	n.czxid, n.noted = s.Czxid, time.UnixMilli(s.Timestamp)
	for id, epochs := range s.Epochs {
		for partition, epoch := range epochs {
			if epoch < 0 { // brokers would not compare it, and -2 also deletes tiered data
				return errors.New("it has a negative leader epoch")
			}
			n.replicas[kafka.PartitionReplica{TopicPartition: kafka.TopicPartition{Topic: topic, Partition: partition}, Broker: id}] = &owedDeletion{leaderEpoch: epoch}
		}
	}
	return nil
}

// isFor reports whether the note was written for this topic, and not for an earlier one of its name or a copy of its
// znode. A topic may have got its id later.
func (n *deletionNote) isFor(czxid int64, id kafka.TopicID) bool {
	return n.czxid == czxid && (n.id.IsZero() || n.id == id)
}

func (n *deletionNote) expired(now time.Time) bool { return now.Sub(n.noted).Abs() > noteLifetime }

// deletionNotesFound is the event that reads the notes of earlier controllers.
type deletionNotesFound struct{}

func (deletionNotesFound) Kind() events.Kind { return events.AlterPartitionReassignmentKind }
func (deletionNotesFound) Name() string      { return "DeletionNotesFound" }

var listNotes = zkpaths.Read{Op: zkpaths.GetChildren, Path: notesDir}

// lookForNotes queues a deletionNotesFound unless the failover's read-ahead shows that there are none. That read is
// not part of the event log, and need not be: a replay takes its events from the log.
func (c *Controller) lookForNotes(ctx context.Context) {
	if c.opts.KafkaOrder {
		c.ahead.fetch(ctx, []zkpaths.Read{listNotes})
	}
	if k := c.ahead.kept[listNotes]; k == nil || k.node.Code != zkpaths.NoNode {
		c.queue.Put(deletionNotesFound{})
	}
}

func (c *Controller) onDeletionNotesFound(ctx context.Context, _ deletionNotesFound) error {
	if err := c.loadNotes(ctx); err != nil || !c.owed.hasDir || len(c.owed.notes) > 0 {
		return err
	}
	c.owed.hasDir = false // a crash has left it empty
	_, err := c.write(ctx, []zkpaths.Write{deleteOf(notesDir)})
	return err
}

// loadNotes reads the notes once in a term.
func (c *Controller) loadNotes(ctx context.Context) error {
	if c.owed.loaded {
		return nil
	}
	list, err := c.readOne(ctx, listNotes.Op, notesDir, false)
	if err != nil {
		return err
	}
	nodes, err := c.read(ctx, readsOf(zkpaths.GetData, list.Children, notePath, false))
	if err != nil {
		return err
	}
	c.owed.loaded, c.owed.hasDir = true, list.Code != zkpaths.NoNode
	if list.Code != zkpaths.OK && list.Code != zkpaths.NoNode {
		c.reportNotes("read", list.Error(notesDir))
	}
	for i, topic := range list.Children {
		if n := nodes[i]; n.Code == zkpaths.OK {
			c.adoptNote(topic, n.Data)
		} else if n.Code != zkpaths.NoNode {
			c.reportNotes("read", n.Error(notePath(topic)))
		}
	}
	return nil
}

// adoptNote puts a note into memory, without what no longer holds.
func (c *Controller) adoptNote(topic string, data []byte) {
	note := &deletionNote{stored: true, replicas: map[kafka.PartitionReplica]*owedDeletion{}}
	c.owed.notes[topic] = note
	if err := note.decode(topic, data); err != nil {
		c.reportCorrection(notePath(topic), "the note of replicas to delete is damaged ("+err.Error()+"); removing it, and brokers keep those replicas",
			"zkcontroller doctor --probe lists them as stray-replica")
		c.owed.forgetTopic(topic)
		return
	}
	if t := c.state.Topic(topic); t == nil || !note.isFor(t.Czxid, t.ID) || note.expired(c.wallClock()) || len(note.replicas) == 0 {
		c.dropNote(topic)
		return
	}
	for r := range note.replicas {
		if p := c.state.Partition(r.TopicPartition); p == nil || slices.Contains(p.Assignment.Replicas, r.Broker) {
			c.owed.forget(r)
		}
	}
	c.owed.recheck(topic)
}

// noteDeletions stores the replicas that topic znodes are about to drop, with their leader epochs. If the controller
// dies in between, the next one finds them assigned and drops the note.
func (c *Controller) noteDeletions(ctx context.Context, epochs map[kafka.PartitionReplica]int32) error {
	if len(epochs) == 0 {
		return nil
	}
	if err := c.loadNotes(ctx); err != nil {
		return err
	}
	now, topics := c.wallClock(), map[string]bool{}
	for _, r := range slices.SortedFunc(maps.Keys(epochs), kafka.PartitionReplica.Compare) {
		note, t := c.owed.notes[r.Topic], c.state.Topic(r.Topic)
		if note == nil {
			note = &deletionNote{replicas: map[kafka.PartitionReplica]*owedDeletion{}}
			c.owed.notes[r.Topic] = note
		}
		if note.expired(now) {
			clear(note.replicas)
		}
		note.czxid, note.id, note.noted, topics[r.Topic] = t.Czxid, t.ID, now, true
		delete(note.replicas, r)
		if epochs[r] >= 0 && len(note.replicas) < maxNoted {
			note.replicas[r] = &owedDeletion{leaderEpoch: epochs[r], listed: true}
		}
	}
	return c.writeNotes(ctx, slices.Sorted(maps.Keys(topics)))
}

// writeNotes makes the znodes of some notes agree with memory. A note that cannot be written holds nothing up.
func (c *Controller) writeNotes(ctx context.Context, topics []string) error {
	for _, topic := range topics {
		delete(c.owed.outdated, topic)
	}
	// A second round is for znodes that were created or deleted without our knowledge.
	for round := 0; len(topics) > 0; round++ {
		writes, of := c.noteWrites(topics)
		out, err := c.write(ctx, writes)
		if err != nil {
			return err
		}
		topics = nil
		for i, o := range out {
			w, note := writes[i], c.owed.notes[of[i]]
			switch {
			case w.Path == notesDir:
				c.owed.hasDir = w.Op == zkpaths.Create && (o.OK() || o.Code == zkpaths.NodeExists) || o.Code == zkpaths.NotEmpty
			case o.OK() && note != nil:
				note.stored = true
				c.clearProblem(notesDir, "written")
			case w.Op == zkpaths.Delete && (o.OK() || o.Code == zkpaths.NoNode):
			case round == 0 && (o.Code == zkpaths.NodeExists || o.Code == zkpaths.NoNode):
				note.stored = o.Code == zkpaths.NodeExists
				c.owed.hasDir = note.stored
				topics = append(topics, of[i])
			default:
				c.reportNotes("written", errors.New(o.Code.String()))
			}
		}
	}
	return nil
}

// noteWrites returns the writes for the notes of some topics, and the topic of each. It forgets empty notes.
func (c *Controller) noteWrites(topics []string) (writes []zkpaths.Write, of []string) {
	add := func(topic string, w zkpaths.Write) { writes, of = append(writes, w), append(of, topic) }
	hasDir := c.owed.hasDir
	for _, topic := range topics {
		switch note := c.owed.notes[topic]; {
		case len(note.replicas) == 0:
			delete(c.owed.notes, topic)
			delete(c.owed.unchecked, topic)
			if note.stored {
				add(topic, deleteOf(notePath(topic)))
			}
		case note.stored:
			add(topic, zkpaths.Write{Op: zkpaths.Set, Path: notePath(topic), Data: note.encode(), Version: zkpaths.AnyVersion})
		default:
			if !hasDir {
				hasDir = true
				add("", zkpaths.Write{Op: zkpaths.Create, Path: notesDir})
			}
			add(topic, zkpaths.Write{Op: zkpaths.Create, Path: notePath(topic), Data: note.encode()})
		}
	}
	if hasDir && len(c.owed.notes) == 0 {
		add("", deleteOf(notesDir))
	}
	return writes, of
}

func (c *Controller) reportNotes(verb string, why error) {
	c.reportProblem(notesDir, verb, "notes of replicas to delete cannot be "+verb+": "+why.Error(),
		"give this process all rights to it, and to create it; until then a failover can leave stray replicas, as under Kafka's controller")
}
