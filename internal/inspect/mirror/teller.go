package mirror

import (
	"fmt"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline/infer"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Run is the run of all events of a Mirror.
const Run = "watch"

// Names of the events that are about the Mirror itself.
const (
	BeganEvent = "WatchBegan"
	GapEvent   = "WatchResumed" // after ZooKeeper was unreachable
)

// teller turns a series of clusters into events.
type teller struct {
	ring    *timeline.Ring
	seq     *uint64
	old     *zkmeta.Cluster // the last one told; nil before the first
	causes  *infer.Cluster
	holders map[int32]kafka.BrokerID // the controller of each epoch that was seen
}

func newTeller(ring *timeline.Ring, seq *uint64) *teller {
	t := &teller{ring: ring, seq: seq, causes: infer.New(), holders: map[int32]kafka.BrokerID{}}
	t.causes.Recall = t.recall
	return t
}

func (t *teller) recall(tp kafka.TopicPartition) (a kafka.ReplicaAssignment, state *kafka.Leadership, written infer.Stamp) {
	p := t.old.Partition(tp)
	if p == nil {
		return a, nil, written
	}
	if p.State.Status == zkmeta.Present {
		state = new(p.State.Payload) // a pointer into the cluster would keep all its topic's partitions alive
	}
	return p.ReplicaAssignment, state, nodeOf(&p.State).stamp()
}

// tell adds the events that lead to c. lost is since when changes went unseen, or zero.
func (t *teller) tell(c *zkmeta.Cluster, lost, now time.Time) {
	began := t.old == nil
	if began {
		t.old = &zkmeta.Cluster{}
	} else if !lost.IsZero() {
		const layout = "2006-01-02 15:04:05 UTC"
		t.note(GapEvent, lost, fmt.Sprintf("ZooKeeper was unreachable from %s to %s; changes in between may be missing",
			lost.UTC().Format(layout), now.UTC().Format(layout)))
	}
	d := difference{round: &round{teller: t, c: c, now: now, byCause: map[eventKey]*timeline.Event{}}}
	d.compareRoots() // at the beginning, only so that the brokers and requests are known
	if !began {
		d.compareTopics()
	}
	for _, s := range d.ordered() {
		s.tell(s.Write)
	}
	if began {
		t.note(BeganEvent, now, "began to watch: "+humanize.Counted(len(c.Brokers), "broker")+", "+humanize.Counted(partitions(c), "partition"))
	} else {
		for _, e := range d.events {
			t.add(*e)
		}
	}
	t.old = c
	t.causes.Forget(func(tp kafka.TopicPartition) bool { return c.Partition(tp) != nil })
}

func partitions(c *zkmeta.Cluster) (n int) {
	for i := range c.Topics {
		n += len(c.Topics[i].Partitions)
	}
	return n
}

func (t *teller) note(name string, at time.Time, because string) {
	t.add(timeline.Event{Name: name, Time: at, Because: because, Controller: t.causes.Controller, Epoch: t.causes.Epoch})
}

func (t *teller) add(e timeline.Event) {
	*t.seq++
	e.Source, e.Run, e.Seq, e.Time = timeline.FromWatch, Run, *t.seq, e.Time.UTC()
	t.ring.Add(e)
}
