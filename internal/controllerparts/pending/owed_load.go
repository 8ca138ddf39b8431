package pending

import (
	"errors"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ListNotes is the read that finds the notes of earlier controllers.
var ListNotes = zkpaths.Read{Op: zkpaths.GetChildren, Path: DeletionNotes}

// NoteReads returns the reads of the notes in the answer to ListNotes.
func NoteReads(list zkpaths.Node) []zkpaths.Read {
	return slicesx.Map(list.Children, func(topic string) zkpaths.Read {
		return zkpaths.Read{Op: zkpaths.GetData, Path: pathOf(topic)}
	})
}

// Inherited is the work that the notes of earlier controllers leave.
type Inherited struct {
	// Repeat has the deletions that are still safe.
	Repeat []Deletion
	// Withdrawn has the partitions whose reassignment was withdrawn just before its end. Their leaders were sent the
	// target, and take the old replicas back only with a higher leader epoch.
	Withdrawn []*statemachine.Partition
}

// Loaded reports whether Load has been called. That is needed once in a term.
func (o *Owed) Loaded() bool { return o.loaded }

// Load takes over the notes of earlier controllers, given the answers to ListNotes and NoteReads.
func (o *Owed) Load(list zkpaths.Node, nodes []zkpaths.Node) Inherited {
	o.loaded, o.hasDir = true, list.Code != zkpaths.NoNode
	if list.Code != zkpaths.OK && list.Code != zkpaths.NoNode {
		o.reportBlocked("read", list.Error(DeletionNotes))
	}
	var work Inherited
	for i, topic := range list.Children {
		switch node := nodes[i]; node.Code {
		case zkpaths.OK:
			o.adopt(topic, node, &work)
		case zkpaths.NoNode:
		default:
			o.reportBlocked("read", node.Error(pathOf(topic)))
		}
	}
	work.Withdrawn = slices.Compact(work.Withdrawn)
	return work
}

// adopt adds the deletions of a note to work if they are still safe, and gives up the others.
func (o *Owed) adopt(topic string, node zkpaths.Node, work *Inherited) {
	state := o.cfg.State
	n := &note{stored: true, replicas: map[kafka.PartitionReplica]leadership{}}
	o.notes[topic], o.emptied[topic] = n, true
	err := n.decode(topic, node)
	if t := state.Topic(topic); err == nil && (t == nil || !n.isFor(t.Czxid, t.ID)) {
		err = errors.New("it does not fit the topic")
	}
	if err != nil {
		reason := "the note of replicas to delete cannot be used (" + err.Error() + "); removing it, and brokers keep those replicas"
		o.cfg.Problems.ReportUndone(pathOf(topic), reason, strayRemedy)
		clear(n.replicas)
	}
	for _, r := range slices.SortedFunc(maps.Keys(n.replicas), kafka.PartitionReplica.Compare) {
		p := state.Partition(r.TopicPartition)
		switch why := o.whyKeep(n, r); {
		case o.cfg.Leaving(r): // this controller has ended the reassignment again
			o.Forget(r)
		case p != nil && slices.Contains(p.Assignment.Replicas, r.Broker):
			o.Forget(r)
			leftISR := p.HasLeadership && !slices.Contains(p.ISR, r.Broker)
			if leftISR && !state.Moving(r.TopicPartition) && !state.Queued(topic) {
				work.Withdrawn = append(work.Withdrawn, p)
			}
		case why != "":
			o.giveUp(r, why)
		default:
			work.Repeat = append(work.Repeat, Deletion{r, n.replicas[r].leaderEpoch})
			fields := problem.Fields(r.TopicPartition)
			fields["broker"] = r.Broker
			o.cfg.Problems.Log(problem.Info("deleting a replica that an earlier reassignment has removed", fields))
		}
	}
}

func (o *Owed) reportBlocked(verb string, why error) {
	o.cfg.Damage.Block(DeletionNotes, verb, "notes of replicas to delete cannot be "+verb+": "+why.Error(),
		"give this process all rights to it, and to create it; until then a failover can leave stray replicas, as under Kafka's controller")
}
