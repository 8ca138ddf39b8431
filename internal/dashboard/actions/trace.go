package actions

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Trace is what traveled between ZooKeeper, controllers and brokers in one step. It is made only of events.
type Trace struct {
	Hops        []Hop
	Controllers []Controller // that have acted in the story and not left before this step, oldest first
}

// Controller is a controller as its own events show it.
type Controller struct {
	ID       kafka.BrokerID
	Epoch    int32
	Resigned bool
}

// Hop is the cause, the writes or the requests of one event.
type Hop struct {
	Says     string
	Event    uint64 // its RingSeq
	Messages []Message
}

// Message is one arrow. What is a znode's path or the name of a request.
type Message struct {
	Kind    Way
	Peer    kafka.BrokerID
	What    string
	Deletes bool // the write removes its znode
}

// Way says between whom a message travels.
type Way string

const (
	Watch    Way = "watch"    // from ZooKeeper to the controller Peer
	Written  Way = "written"  // from the controller Peer to ZooKeeper
	Refused  Way = "refused"  // the same, in vain
	Request  Way = "request"  // from the controller to the broker Peer
	Report   Way = "report"   // from the broker Peer to the controller
	ISRWrite Way = "isrwrite" // from the broker Peer to ZooKeeper
)

// Trace returns the messages of the current step so far.
func (p Progress) Trace() (t Trace) {
	if p.events == nil {
		return t
	}
	kept, _ := p.events.After(p.Since, math.MaxInt)
	for _, k := range kept {
		e, current := k.Event(), k.Seq() > p.stepBegan
		t.follow(&e, current)
		if current {
			t.Hops = append(t.Hops, p.hops(k, &e)...)
		}
	}
	return t
}

// follow keeps the list of controllers. One that was replaced stays in it until it notices that.
func (t *Trace) follow(e *timeline.Event, current bool) {
	i := slices.IndexFunc(t.Controllers, func(c Controller) bool { return c.ID == e.Controller })
	switch {
	case e.Resigned && i >= 0:
		t.Controllers[i].Resigned = true
	case len(e.Requests) > 0 && i >= 0:
		t.Controllers[i] = Controller{ID: e.Controller, Epoch: e.Epoch}
	case len(e.Requests) > 0:
		t.Controllers = append(t.Controllers, Controller{ID: e.Controller, Epoch: e.Epoch})
	}
	t.Controllers = slices.DeleteFunc(t.Controllers, func(c Controller) bool {
		return c.Resigned && !current || c.ID != e.Controller && slices.Contains(e.Left, c.ID)
	})
}

// hops returns nothing for an event that had no effect, or that was about other topics.
func (p Progress) hops(k *timeline.Kept, e *timeline.Event) []Hop {
	tp := kafka.TopicPartition{Topic: p.Topic}
	state, leader := "", kafka.NoLeader // after and before the event
	for c := range k.Changes(timeline.ScopeOf(tp)) {
		if state == "" && c.From != nil {
			leader = c.From.Leader
		}
		state = fmt.Sprintf("leader %s, ISR %s", timeline.LeaderText(c.To.Leader), humanize.BrokerList(c.To.ISR))
	}
	if e.Name == timeline.ISRChangeEvent {
		if state == "" || !p.leadersWrite { // otherwise the controller's event has both the request and the write
			return nil
		}
		says := fmt.Sprintf("Broker %d writes the state znode itself: %s.", e.Brokers[0], state)
		return []Hop{{says, e.RingSeq, []Message{{Kind: ISRWrite, Peer: e.Brokers[0], What: zkpaths.PartitionStatePath(tp)}}}}
	}
	if state == "" && !concerns(e, tp) {
		return nil
	}
	effects := slices.DeleteFunc([]Hop{writesHop(e, tp, state), requestsHop(e)}, func(h Hop) bool { return h.Messages == nil })
	if cause := causeHop(e, leader); len(effects) > 0 && cause.Says != "" {
		return append([]Hop{cause}, effects...)
	}
	return effects
}

func concerns(e *timeline.Event, tp kafka.TopicPartition) bool {
	own := []string{zkpaths.TopicPath(tp.Topic), zkpaths.PartitionStatePath(tp), zkpaths.DeleteTopicPath(tp.Topic)}
	return e.Subject() == "broker" || e.Subject() == "controller" || e.Resigned ||
		slices.ContainsFunc(e.Reads, func(r timeline.Read) bool { return slices.Contains(own, r.Path) }) ||
		slices.ContainsFunc(e.Writes, func(w timeline.Write) bool { return slices.Contains(own, w.Path) })
}

// causeHop says nothing about a cause outside the drawing, such as a client.
func causeHop(e *timeline.Event, leader kafka.BrokerID) Hop {
	h := Hop{Event: e.RingSeq}
	switch c := e.Cause; {
	case c == nil:
	case c.Notice != "":
		why := e.Reason()
		if e.TookOver { // that is the outcome
			why = e.Trigger()
		}
		h.Says = fmt.Sprintf("The watch on %s fires: %s.", c.Path, strings.Replace(why, c.Path, "it", 1))
		h.Messages = []Message{{Kind: Watch, Peer: e.Controller, What: c.Path}}
	case c.Answer != "" && len(e.Brokers) > 0:
		h.Says = fmt.Sprintf("Broker %d answers %s.", e.Brokers[0], c.Answer)
		h.Messages = []Message{{Kind: Report, Peer: e.Brokers[0], What: "answer"}}
	case c.Request != "" && e.Subject() == "isr" && leader >= 0: // the cause has only an address, but nobody else may ask
		h.Says = fmt.Sprintf("Broker %d, the leader, asks for another ISR with %s.", leader, c.Request)
		h.Messages = []Message{{Kind: Report, Peer: leader, What: c.Request}}
	case c.Timer != "":
		h.Says = fmt.Sprintf("A timer of controller %d runs out.", e.Controller)
	}
	return h
}

func writesHop(e *timeline.Event, tp kafka.TopicPartition, state string) Hop {
	h := Hop{Event: e.RingSeq}
	if e.Resigned && strings.Contains(e.Error, zkpaths.ErrControllerMoved.Error()) {
		h.Says = fmt.Sprintf("ZooKeeper refuses a write of controller %d, because %s has changed. That controller resigns.", e.Controller, zkpaths.ControllerEpoch)
		h.Messages = []Message{{Kind: Refused, Peer: e.Controller, What: zkpaths.ControllerEpoch}}
		return h
	}
	followed := []string{zkpaths.Controller, zkpaths.ControllerEpoch, zkpaths.TopicPath(tp.Topic), zkpaths.ReassignPartitions, zkpaths.DeleteTopicPath(tp.Topic)}
	var deeds []string
	if state != "" {
		deeds, h.Messages = []string{"writes the state znode (" + state + ")"}, []Message{{Kind: Written, Peer: e.Controller, What: zkpaths.PartitionStatePath(tp)}}
	}
	for _, w := range e.Writes {
		m := Message{Kind: Written, Peer: e.Controller, What: w.Path, Deletes: w.Op == "delete"}
		if !slices.Contains(followed, w.Path) || slices.Contains(h.Messages, m) {
			continue
		}
		verb := "writes "
		if m.Deletes {
			verb = "deletes "
		}
		deeds, h.Messages = append(deeds, verb+w.Path), append(h.Messages, m)
	}
	h.Says = fmt.Sprintf("Controller %d %s.", e.Controller, humanize.Series(deeds))
	return h
}

func requestsHop(e *timeline.Event) Hop {
	h := Hop{Event: e.RingSeq}
	var kinds, parts []string
	to := map[string][]kafka.BrokerID{}
	for _, r := range e.Requests {
		kinds, to[r.Kind] = append(kinds, r.Kind), append(to[r.Kind], r.To)
	}
	for _, kind := range slicesx.SortedSet(kinds) {
		ids := slicesx.SortedSet(to[kind])
		parts = append(parts, kind+" to "+humanize.BrokerList(ids))
		for _, id := range ids {
			h.Messages = append(h.Messages, Message{Kind: Request, Peer: id, What: kind})
		}
	}
	h.Says = fmt.Sprintf("Controller %d sends %s.", e.Controller, humanize.Series(parts))
	return h
}
