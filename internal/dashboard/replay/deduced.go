package replay

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// explainDeduced tells an event that was inferred from znodes. It has one step, since its writes have no known order.
// An election that may lose records gets another.
func (t *builder) explainDeduced(e *event) {
	var a action
	for _, w := range e.Writes {
		t.write(w)
		if e.shown && t.isShownWrite(w) {
			a.written = append(a.written, t.usePath(t.rowOfWrite(w.Path)))
		}
	}
	effect := ""
	for i := range e.changes {
		c := &e.changes[i]
		t.change(c)
		a.written, effect = append(a.written, zkpaths.PartitionStatePath(c.Name())), ", and the state znode now has "+stateText(&c.To)
	}
	if t.state != nil { // no request is known, so the brokers are drawn as ZooKeeper has them
		for id, b := range t.brokers {
			if !slices.Contains(t.assignment.Replicas, id) {
				b.knows = nil
			}
		}
		for _, id := range slices.Concat(t.assignment.Replicas, t.state.ISR) {
			t.broker(id).learn(t.state)
		}
	}
	if !e.shown {
		return
	}
	t.step(a, "%s%s", capital(e.Reason()), effect)
	for i := range e.changes {
		if c := &e.changes[i]; c.Unclean || t.ring.RewriteBefore(e.kept, c) != nil {
			t.step(action{brokers: []kafka.BrokerID{c.To.Leader}}, "%s", capital(t.electionText(c)))
		}
	}
}
