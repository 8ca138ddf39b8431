package pending

import (
	"errors"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// NotePlan has the writes that make the znodes of some notes agree with memory. Their outcomes go to Settle.
type NotePlan struct {
	Writes []zkpaths.Write
	topics []string // of each write; "" for the parent znode
	second bool     // it corrects an earlier plan
}

func (p *NotePlan) add(topic string, w zkpaths.Write) {
	p.Writes = append(p.Writes, w)
	p.topics = append(p.topics, topic)
}

// RemoveFinished returns the removal of the notes that have become empty. A note is not rewritten for each answer,
// since a deletion may be repeated.
func (o *Owed) RemoveFinished() NotePlan {
	if len(o.emptied) == 0 {
		return NotePlan{}
	}
	finished := slices.DeleteFunc(slices.Sorted(maps.Keys(o.emptied)), func(topic string) bool {
		return len(o.notes[topic].replicas) > 0
	})
	clear(o.emptied)
	return o.plan(finished)
}

// RemoveEmptyDir returns the removal of the parent znode if a crash has left it empty. The outcome does not matter.
func (o *Owed) RemoveEmptyDir() []zkpaths.Write {
	if !o.hasDir || len(o.notes) > 0 {
		return nil
	}
	o.hasDir = false
	return []zkpaths.Write{deleteOf(DeletionNotes)}
}

// plan also forgets those of the topics' notes that are empty.
func (o *Owed) plan(topics []string) (p NotePlan) {
	if len(topics) == 0 {
		return p
	}
	hasDir := o.hasDir
	for _, topic := range topics {
		switch n := o.notes[topic]; {
		case len(n.replicas) == 0:
			delete(o.notes, topic)
			if n.stored {
				p.add(topic, deleteOf(pathOf(topic)))
			}
		case n.stored:
			p.add(topic, zkpaths.Write{Op: zkpaths.Set, Path: pathOf(topic), Data: n.encode(), Version: zkpaths.AnyVersion})
		default:
			if !hasDir {
				hasDir = true
				p.add("", zkpaths.Write{Op: zkpaths.Create, Path: DeletionNotes})
			}
			p.add(topic, zkpaths.Write{Op: zkpaths.Create, Path: pathOf(topic), Data: n.encode()})
		}
	}
	if hasDir && len(o.notes) == 0 {
		p.add("", deleteOf(DeletionNotes))
	}
	return p
}

func deleteOf(path string) zkpaths.Write {
	return zkpaths.Write{Op: zkpaths.Delete, Path: path, Version: zkpaths.AnyVersion}
}

// Settle takes the outcomes of a plan. If znodes were created or deleted without our knowledge, it returns a second
// plan, and otherwise an empty one. A note that cannot be written is reported, and holds nothing up.
func (o *Owed) Settle(p NotePlan, outcomes []zkpaths.Outcome) NotePlan {
	var again []string
	for i, out := range outcomes {
		w, n := p.Writes[i], o.notes[p.topics[i]]
		exists, missing := out.Code == zkpaths.NodeExists, out.Code == zkpaths.NoNode
		switch {
		case w.Path == DeletionNotes:
			created := w.Op == zkpaths.Create && (out.OK() || exists)
			o.hasDir = created || out.Code == zkpaths.NotEmpty
		case out.OK() && n != nil:
			n.stored = true
			o.cfg.Damage.Unblock(DeletionNotes, "written")
		case w.Op == zkpaths.Delete && (out.OK() || missing):
		case !p.second && (exists || missing):
			n.stored, o.hasDir = exists, exists
			again = append(again, p.topics[i])
		default:
			o.reportBlocked("written", errors.New(out.Code.String()))
		}
	}
	next := o.plan(again)
	next.second = true
	return next
}
