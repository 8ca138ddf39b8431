package mirror

import (
	"cmp"
	"fmt"
	"path"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline/infer"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// round puts the writes that lead to one cluster into words, with one event for each cause.
type round struct {
	*teller
	c       *zkmeta.Cluster
	now     time.Time
	events  []*timeline.Event
	byCause map[eventKey]*timeline.Event
}

type eventKey struct {
	name, because string
	epoch         int32
}

// event returns the round's event for a cause. The first write gives it its time.
func (r *round) event(why infer.Trigger, epoch int32, at infer.Stamp) *timeline.Event {
	key := eventKey{cmp.Or(why.Event, "Write"), why.Text, epoch}
	if e := r.byCause[key]; e != nil {
		return e
	}
	// A deletion was given the time at which it was seen, which may be later than what followed from it.
	e := &timeline.Event{Name: key.name, Because: key.because, Summary: why.Summary, Epoch: epoch, Controller: kafka.NoController,
		Time: time.UnixMilli(max(at.Millis, why.At.Millis))}
	if id, ok := r.holders[epoch]; ok {
		e.Controller = id
	}
	if why.Event != "" {
		e.Cause = &cause.Cause{Notice: why.Notice, Path: why.Path, Inferred: true}
	}
	r.byCause[key], r.events = e, append(r.events, e)
	return e
}

// wrote adds a write to the event of its cause.
func (r *round) wrote(w infer.Write, why infer.Trigger) *timeline.Event {
	e := r.event(why, r.causes.Epoch, w.At)
	if w.Op != infer.Delete && path.Dir(w.Path) != zkpaths.DeleteTopics { // the others' zxid is a guess
		e.Zxid = cmp.Or(e.Zxid, fmt.Sprintf("%#x", w.At.Zxid))
	}
	e.Writes = append(e.Writes, timeline.Write{Op: w.Op, Path: w.Path, Version: w.Version})
	return e
}

// described returns a cause that says no more than the write itself.
func (r *round) described(w infer.Write) infer.Trigger {
	switch p := r.c.Problem(w.Path); {
	case w.Op == infer.Delete:
		return infer.Trigger{Text: w.Path + " was deleted"}
	case p == nil:
		return infer.Trigger{Text: w.Path + " was written"}
	case p.Code == zkpaths.OK:
		return infer.Trigger{Text: w.Path + " was written with a payload that cannot be used"}
	}
	return infer.Trigger{Text: w.Path + " cannot be read"}
}

func (r *round) plain(w infer.Write) { r.wrote(w, r.described(w)) }

// applied handles a znode whose existence or version is all that counts, such as a deletion marker. It adds an
// event only if a controller would react to the write.
func (r *round) applied(w infer.Write) {
	if why := r.causes.Apply(w); why.Text != "" {
		r.wrote(w, why)
	}
}

// brokerConfig also tells the causes, since the write may enable unclean elections.
func (r *round) brokerConfig(w infer.Write) {
	r.causes.Apply(w)
	r.plain(w)
}

func (r *round) broker(w infer.Write) {
	id, _ := zkpaths.ParseBrokerPath(w.Path)
	e := r.wrote(w, cmp.Or(r.causes.Apply(w), r.described(w)))
	if w.Op != infer.Set {
		e.Brokers = append(e.Brokers, id)
	}
}

func (r *round) controller(w infer.Write) {
	why, was, node := r.described(w), r.causes.Controller, r.c.Controller
	r.causes.Controller = kafka.NoController
	switch {
	case w.Op == infer.Delete && was != kafka.NoController:
		why = w.Fires(zkpaths.NodeDeleted, w.Path, "controller %d gave up or lost /controller", was)
	case w.Op == infer.Delete || node.Status != zkmeta.Present:
	case r.c.ControllerEpoch.Status != zkmeta.Present || r.hasOtherHolder(node.Payload.Broker):
		r.causes.Controller = node.Payload.Broker
		why = w.Fires(zkpaths.NodeCreated, w.Path, "/controller names %d, but there is no new epoch", node.Payload.Broker)
	default:
		id, epoch := node.Payload.Broker, r.c.ControllerEpoch.Payload
		r.causes.Controller, r.causes.Epoch, r.holders[epoch] = id, epoch, id
		why = w.Fires(zkpaths.NodeCreated, w.Path, "controller %d took over with epoch %d; writes of earlier controllers are refused from now on", id, epoch)
	}
	why.Event = events.ControllerChange{}.Name()
	if r.causes.Controller != kafka.NoController {
		r.causes.Elected = why
	}
	r.wrote(w, why)
}

// hasOtherHolder reports whether the current epoch belongs to another controller than id.
func (r *round) hasOtherHolder(id kafka.BrokerID) bool {
	holder, ok := r.holders[r.c.ControllerEpoch.Payload]
	return ok && holder != id
}

// epoch tells a write of /controller_epoch, unless it is part of an election.
func (r *round) epoch(w infer.Write) {
	r.causes.Epoch = r.c.ControllerEpoch.Payload
	node := nodeOf(&r.c.Controller)
	if r.c.ControllerEpoch.Status != zkmeta.Present || node.exists() && node.same(nodeOf(&r.old.Controller)) {
		r.plain(w)
	}
}

func (r *round) request(w infer.Write) {
	var why infer.Trigger
	if w.Path == zkpaths.ReassignPartitions {
		why = r.causes.ApplyMoves(w, r.c.Reassignments.Payload)
	} else {
		why = r.causes.ApplyElections(w, r.c.Elections.Payload)
	}
	if w.Op == infer.Delete || r.c.Problem(w.Path) != nil {
		why = r.described(w)
	}
	r.wrote(w, why)
}

func (r *round) topic(w infer.Write) {
	name := path.Base(w.Path)
	if w.Op == infer.Delete {
		r.causes.ForgetTopic(name)
		r.wrote(w, w.Fires(zkpaths.NodeChildrenChanged, zkpaths.BrokerTopics, "topic %s was deleted", name))
		return
	}
	t, why := r.c.Topic(name), r.described(w)
	if t.Status == zkmeta.Present && (w.Op == infer.Create || r.old.Topic(name).Status == zkmeta.Present) {
		why = cmp.Or(r.causes.ApplyTopic(w, t.Payload), infer.Trigger{Text: "the assignment of " + name + " was written"})
	}
	r.wrote(w, why)
}

func (r *round) state(w infer.Write, tp kafka.TopicPartition, v *zkmeta.Value[kafka.Leadership]) {
	if v.Status != zkmeta.Present {
		r.causes.ApplyState(tp, nil, w.At)
		if w.Path = zkpaths.PartitionStatePath(tp); v.Status == zkmeta.Unusable { // deletions are told with their topic
			r.plain(w)
		}
		return
	}
	r.assumeMissedMove(tp, w.At)
	d, why := r.causes.DecideState(tp, v.Payload, w)
	r.causes.ApplyState(tp, new(v.Payload), w.At)
	change := timeline.Change{Topic: tp.Topic, Partition: tp.Partition, Replicas: d.Replicas, To: infer.StateOf(d.After), Cause: d.Cause, Unclean: d.Unclean}
	if w.Op != infer.Create && d.Cause != timeline.Seen {
		change.From = new(infer.StateOf(d.Before))
	}
	why.Text = cmp.Or(why.Text, "states were written for a reason that no znode shows")
	e := r.event(why, v.Payload.ControllerEpoch, w.At)
	if e.Changes = append(e.Changes, change); e.Zxid == "" {
		e.Zxid = fmt.Sprintf("%#x", w.At.Zxid)
	}
}

// assumeMissedMove is for a state that precedes the last write of its topic's znode. If the round has missed an earlier
// write of that znode, as in a quick reassignment, the old assignment no longer held when the state was written.
func (r *round) assumeMissedMove(tp kafka.TopicPartition, at infer.Stamp) {
	old, now := r.old.Topic(tp.Topic), r.c.Topic(tp.Topic)
	if r.old.Partition(tp) == nil || old.Stat.Czxid != now.Stat.Czxid {
		return
	}
	if now.Stat.Version > old.Stat.Version+1 && at.Zxid < now.Stat.Mzxid {
		r.causes.AssumeMove(tp, r.c.Partition(tp).Target(), at)
	}
}
