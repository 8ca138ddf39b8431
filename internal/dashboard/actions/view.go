package actions

import (
	"context"
	"math"
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// view is the real state of a story's partition, as ZooKeeper, the brokers and the producer have it.
type view struct {
	*scene
	remains, marked bool // the topic or its mark exists; the mark does
	partitions      int
	assigned        kafka.ReplicaAssignment
	state           kafka.Leadership
	moving          bool // /admin/reassign_partitions exists
	controller      kafka.BrokerID
	controllerEpoch int32
	alive           map[kafka.BrokerID]bool
	hosted          map[kafka.BrokerID]brokers.PartitionSnapshot // by brokers that run
	known           map[kafka.BrokerID]int32                     // the controller epoch that each has heard of
	first           *brokers.Snapshot                            // of broker a; nil if it is down
	load            Load
}

func (s *scene) look(ctx context.Context, v *session) (w view, err error) {
	w = view{scene: s, alive: map[kafka.BrokerID]bool{}, hosted: map[kafka.BrokerID]brokers.PartitionSnapshot{}, known: map[kafka.BrokerID]int32{}}
	w.load, _ = v.runner.loadOn(s.tp.Topic)
	if err := w.readZnodes(ctx, v); err != nil {
		return w, err
	}
	for _, id := range []kafka.BrokerID{s.a, s.b, s.c} {
		if w.alive[id], err = v.exists(ctx, zkpaths.BrokerPath(id)); err != nil {
			return w, err
		}
		if runsUnregistered := id == s.a && s.cutOff.Load(); !w.alive[id] && !runsUnregistered {
			continue
		}
		b, err := v.Snapshot(ctx, id)
		if err != nil {
			return w, err
		}
		w.known[id] = b.ControllerEpoch
		if id == s.a {
			w.first = b
		}
		if i := slices.IndexFunc(b.Partitions, func(p brokers.PartitionSnapshot) bool { return p.Partition == s.tp }); i >= 0 {
			w.hosted[id] = b.Partitions[i]
		}
	}
	return w, nil
}

func (w *view) readZnodes(ctx context.Context, v *session) (err error) {
	if w.moving, err = v.exists(ctx, zkpaths.ReassignPartitions); err != nil {
		return err
	}
	if w.marked, err = v.exists(ctx, zkpaths.DeleteTopicPath(w.tp.Topic)); err != nil {
		return err
	}
	if w.controller, w.controllerEpoch, err = v.controller(ctx); err != nil {
		return err
	}
	c, err := zkmeta.ReadTopics(ctx, v.z, zkmeta.Selection{Names: []string{w.tp.Topic}, States: true})
	if err != nil {
		return err
	}
	t := c.Topic(w.tp.Topic)
	w.remains, w.state.Leader = t != nil || w.marked, kafka.NoLeader
	if p := c.Partition(w.tp); p != nil {
		w.partitions, w.assigned = len(t.Partitions), p.ReplicaAssignment
		if p.State.Status == zkmeta.Present {
			w.state = p.State.Payload
		}
	}
	return nil
}

// led reports whether the partition has a leader that knows it.
func (w view) led() bool {
	p, ok := w.hosted[w.state.Leader]
	return ok && p.Leader == w.state.Leader && p.LeaderEpoch == w.state.LeaderEpoch
}

// inSync reports whether the partition is led and has exactly this ISR, in any order.
func (w view) inSync(ids ...kafka.BrokerID) bool {
	return w.led() && slices.Equal(slices.Sorted(slices.Values(w.state.ISR)), slices.Sorted(slices.Values(ids)))
}

func (w view) isr() string { return humanize.BrokerList(w.state.ISR) }

// log returns a broker's log of the partition, which is empty if it has none.
func (w view) log(id kafka.BrokerID) brokers.LogSnapshot {
	if l := w.hosted[id].Log; l != nil {
		return *l
	}
	return brokers.LogSnapshot{}
}

func (w view) leaderLog() brokers.LogSnapshot { return w.log(w.state.Leader) }

// report returns the leader's own words about the latest change of the ISR, as the timeline shows them, or "".
func (w view) report() string {
	for kept := range w.Events().Back(math.MaxUint64) {
		if e := kept.Event(); e.Name == timeline.ISRChangeEvent {
			for c := range kept.Changes(timeline.ScopeOf(w.tp)) {
				if slices.Equal(c.To.ISR, w.state.ISR) {
					return e.LeaderReport()
				}
				return ""
			}
		}
	}
	return ""
}

// latest returns the last event of the story that names its partition and is wanted, or nil.
func (w view) latest(wanted func(*timeline.Event) bool) *timeline.Event {
	for kept := range w.Events().Back(math.MaxUint64) {
		if kept.Seq() <= w.since {
			break
		}
		if e := kept.Event(); e.Partition == w.tp.String() && wanted(&e) {
			return &e
		}
	}
	return nil
}

// flows reports whether records have been acknowledged since the last fault.
func (w view) flows() bool { return w.load.Acked > w.before.Acked }
