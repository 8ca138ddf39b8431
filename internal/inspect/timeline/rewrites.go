package timeline

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Rewritten reports whether only a write by hand can lead from one state to the other. Only a leader or an election adds
// to an ISR, and a leader that came and went in between would have raised the leader epoch twice.
func Rewritten(from, to State) bool {
	neverLed := from.Leader < 0 && to.Leader < 0 && to.Epoch <= from.Epoch+1
	return neverLed && len(kafka.Without(to.ISR, from.ISR)) > 0
}

// Rewrite is a write by hand that put a broker into the ISR of an offline partition, which that broker then led.
// The controller takes the election for a clean one, so only earlier events show that records may be lost.
type Rewrite struct {
	Leader   kafka.BrokerID
	From, To []kafka.BrokerID // the ISR
}

// ElectionText takes the place of [Change.ElectionText].
func (w *Rewrite) ElectionText(verb string) string {
	return fmt.Sprintf("broker %d %s: it was put into the ISR by hand (%s → %s), so records may be lost",
		w.Leader, verb, humanize.BrokerList(w.From), humanize.BrokerList(w.To))
}

// RewriteBefore returns the write by hand to which a change of k owes its leader, or nil.
func (r *Ring) RewriteBefore(k *Kept, c *Change) *Rewrite {
	if !c.endsOutage() {
		return nil
	}
	w := &r.rewrites
	w.mu.Lock()
	defer w.mu.Unlock()
	if k.Seq() > w.scanned {
		w.scan(r)
	}
	return w.found[k.Seq()][c.Name()]
}

func (c *Change) endsOutage() bool { return c.From != nil && c.From.Leader < 0 && c.To.Leader >= 0 }

// rewrites reads a ring's events once, and only on demand, so that the controller's event loop does not pay for it.
type rewrites struct {
	mu      sync.Mutex // taken before the ring's
	scanned uint64
	offline map[string]map[int32]State                   // by topic and partition; each keeps its ISR from before any write by hand
	found   map[uint64]map[kafka.TopicPartition]*Rewrite // by the RingSeq of the election
}

func (w *rewrites) scan(r *Ring) {
	if w.found == nil {
		w.offline, w.found = map[string]map[int32]State{}, map[uint64]map[kafka.TopicPartition]*Rewrite{}
	}
	maps.DeleteFunc(w.found, func(seq uint64, _ map[kafka.TopicPartition]*Rewrite) bool {
		next, _ := r.After(seq-1, 1)
		return len(next) == 0 || next[0].Seq() != seq // the ring has dropped it
	})
	news, last := r.After(w.scanned, math.MaxInt)
	for _, k := range news {
		if k.event.ISR != nil { // a leader's report may arrive after the leader's death
			continue
		}
		for c := range k.Changes(Scope{}) {
			w.change(k.Seq(), c)
		}
		for _, write := range k.event.Writes {
			if topic, ok := zkpaths.ParseTopicPath(write.Path); ok && write.Op == "delete" {
				delete(w.offline, topic)
			}
		}
	}
	w.scanned = last
}

func (w *rewrites) change(seq uint64, c *Change) {
	if c.From != nil {
		w.see(c.Name(), *c.From)
	}
	trusted := w.offline[c.Topic][c.Partition].ISR
	if c.endsOutage() && slices.Contains(c.From.ISR, c.To.Leader) && !slices.Contains(trusted, c.To.Leader) {
		if w.found[seq] == nil {
			w.found[seq] = map[kafka.TopicPartition]*Rewrite{}
		}
		w.found[seq][c.Name()] = &Rewrite{Leader: c.To.Leader, From: trusted, To: slices.Clone(c.From.ISR)}
	}
	w.see(c.Name(), c.To)
}

func (w *rewrites) see(tp kafka.TopicPartition, s State) {
	partitions := w.offline[tp.Topic]
	if s.Leader >= 0 {
		delete(partitions, tp.Partition)
		if len(partitions) == 0 {
			delete(w.offline, tp.Topic)
		}
		return
	}
	if partitions == nil {
		partitions = map[int32]State{}
		w.offline[tp.Topic] = partitions
	}
	if before, known := partitions[tp.Partition]; known && Rewritten(before, s) {
		s.ISR = before.ISR
	}
	s.ISR = slices.Clone(s.ISR) // the ring reuses the memory of a change
	partitions[tp.Partition] = s
}
