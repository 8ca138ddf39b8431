package sim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// machineStates has the state of each partition and replica that exists.
type machineStates map[kafka.PartitionReplica]string

func (m machineStates) set(who kafka.PartitionReplica, state string) {
	if strings.HasPrefix(state, "NonExistent") {
		delete(m, who)
	} else {
		m[who] = state
	}
}

func statesOf(c *controller.Controller) machineStates {
	m := machineStates{}
	c.State().EachPartition(func(p *statemachine.Partition) {
		m.set(kafka.PartitionReplica{TopicPartition: p.TopicPartition, Broker: transition.NoBroker}, p.State.String())
		for id := range kafka.BrokerID(simBrokers) {
			m.set(kafka.PartitionReplica{TopicPartition: p.TopicPartition, Broker: id + 1}, p.Replica(id+1).String())
		}
	})
	return m
}

// transitionAudit compares what the timeline shows after each event with the states that the controllers really have.
type transitionAudit struct {
	*chaos
	ring    *timeline.Ring
	file    bytes.Buffer
	pending *transition.List
	shown   map[string]transition.List // by run and event
	kinds   map[string]bool
	legal   map[transition.Kind]bool
	runs    int
}

func auditTransitions(c *chaos) *transitionAudit {
	a := &transitionAudit{chaos: c, ring: timeline.NewRing(), shown: map[string]transition.List{}, kinds: map[string]bool{}, legal: map[transition.Kind]bool{}}
	for row := range strings.Lines(statemachine.Matrix()) {
		if f := strings.Fields(row); len(f) == 3 && f[2] != "refused" {
			a.legal[transition.Kind{From: f[0], To: f[1]}] = true
		}
	}
	c.w.Options.Transitions = a
	c.started = a.follow
	return a
}

// Transitioned is called by all controllers, which run one at a time.
func (a *transitionAudit) Transitioned(l *transition.List) {
	a.pending = new(*l)
	a.pending.Transitions, a.pending.TransitionCounts = slices.Clone(l.Transitions), slices.Clone(l.TransitionCounts)
}

func (a *transitionAudit) follow(cand *Candidate) {
	a.runs++
	o, run, ctrl := a.w.Options, fmt.Sprint(a.runs), cand.Controller()
	o.ID, o.Now = cand.ID, a.w.ZK.Time
	a.must(json.NewEncoder(&a.file).Encode(eventlog.NewHeader(run, o)))
	observer := a.ring.Observer(run, cand.ID, ctrl.State().Brokers)
	before, epoch := machineStates{}, int32(0)
	eventlog.Capture(ctrl, run, eventlog.PlainRows, func(e *eventlog.Event) {
		a.must(e.Encode(func(line []byte) error { a.file.Write(line); return a.file.WriteByte('\n') }))
		last, _ := a.ring.Extent()
		observer.Transitioned(a.pending)
		observer.Handled(e.Record)
		var shown transition.List
		if kept, _ := a.ring.After(last, 1); len(kept) > 0 {
			shown = kept[0].Transitions(timeline.Scope{})
		}
		a.shown[fmt.Sprint(run, ":", e.Seq)] = shown
		if e.Epoch != epoch {
			before = machineStates{} // a term begins without states
		}
		after := statesOf(ctrl)
		if e.Active {
			a.check(e.Event, before, shown, after)
		}
		before, epoch = after, e.Epoch
	})
}

// check applies the listed transitions to the states before an event. Of a large event, the counts must add up too.
func (a *transitionAudit) check(event string, before machineStates, shown transition.List, after machineStates) {
	balance := map[string]int{}
	for _, state := range before {
		balance[state]++
	}
	for _, state := range after {
		balance[state]--
	}
	for _, c := range shown.TransitionCounts {
		balance[c.From] -= c.Count
		balance[c.To] += c.Count
		a.kinds[c.Kind.String()] = true
		if c.Cause == "" && !a.legal[c.Kind] {
			a.must(fmt.Errorf("%s shows %s, which the tables refuse", event, c.Kind))
		}
	}
	for state, n := range balance {
		if n != 0 && !strings.HasPrefix(state, "NonExistent") {
			a.must(fmt.Errorf("%s: the counts %v are off by %d for %s", event, shown.CountLines(), n, state))
		}
	}
	for _, s := range shown.Transitions {
		who := kafka.PartitionReplica{TopicPartition: s.Name(), Broker: s.Broker}
		if was := before[who]; was != s.From && (was != "" || !strings.HasPrefix(s.From, "NonExistent")) {
			a.must(fmt.Errorf("%s shows %s, but the state was %q", event, s, was))
		}
		before.set(who, s.To)
	}
	if shown.Uncounted() != 0 || shown.OmittedTransitions == 0 && !maps.Equal(before, after) {
		a.must(fmt.Errorf("%s: %d uncounted; shown (-) and real (+) states: %s", event, shown.Uncounted(), cmp.Diff(before, after)))
	}
}

// checkEventLog compares the transitions that "timeline show" reads from the event log with those of the ring.
func (a *transitionAudit) checkEventLog() {
	name := filepath.Join(a.t.TempDir(), "events.jsonl")
	a.must(os.WriteFile(name, a.file.Bytes(), 0o600))
	files, err := timeline.OpenFiles([]string{name}, false)
	a.must(err)
	defer files.Close()
	var read timeline.Selection
	a.must(files.Read(a.t.Context(), &read))
	for _, e := range read.Take() {
		id := fmt.Sprint(e.Run, ":", e.Seq)
		want := a.shown[id]
		delete(a.shown, id)
		if e.OmittedTransitions == 0 && !slices.Equal(e.Transitions, want.Transitions) || len(e.Failures) == 0 && e.List.Total() != want.Total() {
			a.t.Errorf("event %s: the log has %d transitions, and the ring %d: %s", id, e.List.Total(), want.Total(), cmp.Diff(e.Transitions, want.Transitions))
		}
	}
	for id, l := range a.shown {
		if l.Total() > 0 {
			a.t.Errorf("event %s is hidden, although it has the transitions %v", id, l.CountLines())
		}
	}
}

func TestShownTransitionsAreTheRealOnesUnderFaults(t *testing.T) {
	t.Parallel()
	for seed := *firstSeed; seed < *firstSeed+max(1, *seeds/2); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := newChaos(t, seed, optionsOf(seed))
			a := auditTransitions(c)
			c.startAll()
			c.storm()
			c.heal()
			a.checkEventLog()
		})
	}
}

func (c *chaos) requestTopic(name string, partitions int32, replicas int16) {
	c.w.Active().Put(events.CreateTopics{Reply: func([]events.NewTopicResult) {},
		Topics: []events.NewTopic{{Name: name, Partitions: partitions, ReplicationFactor: replicas}}})
}

// This takes the paths that chance seldom or never finds.
func TestShownTransitionsAreTheRealOnesOnEveryPath(t *testing.T) {
	t.Parallel()
	c := newChaos(t, 1, controller.Options{Version: kafka.V3_9IV0})
	a := auditTransitions(c)
	create := func(path, data string) { c.write(zkserver.Op{Path: path, Data: []byte(data)}) }
	const onOneAndFour = `{"version":1,"partitions":{"0":[1,4]}}`
	byHand := kafka.TopicPartition{Topic: "by-hand"}
	for _, step := range []func(){
		c.startAll,
		func() { c.requestTopic("large", 180, 2) }, // its creation, the failover and its deletion exceed the list
		func() { c.requestTopic("raced", 1, 1); create(zkpaths.TopicPath("raced"), onOneAndFour) },
		func() {
			var plan []zkpaths.Reassignment
			for p := range int32(20) {
				plan = append(plan, zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: "large", Partition: p}, Replicas: []kafka.BrokerID{2, 3}})
			}
			create(zkpaths.ReassignPartitions, string(zkpaths.EncodeReassignments(plan)))
		},
		func() { c.die(4) },
		func() { create(zkpaths.TopicPath("leaderless"), `{"version":1,"partitions":{"0":[4]}}`) },
		func() { // a topic that arrives with its state, as from a backup
			create(zkpaths.TopicPath(byHand.Topic), onOneAndFour)
			create(zkpaths.PartitionsPath(byHand.Topic), "")
			create(zkpaths.PartitionPath(byHand), "")
			create(zkpaths.PartitionStatePath(byHand), `{"controller_epoch":1,"leader":4,"version":1,"leader_epoch":3,"isr":[4,1]}`)
		},
		func() {
			for _, path := range []string{zkpaths.PartitionStatePath(byHand), zkpaths.PartitionPath(byHand), zkpaths.PartitionsPath(byHand.Topic), zkpaths.TopicPath(byHand.Topic)} {
				c.write(zkserver.Op{Kind: zkserver.OpDelete, Path: path})
			}
		},
		func() { c.die(c.w.Active().ID) },
		func() { create(zkpaths.DeleteTopicPath("large"), "") },
		c.startAll,
	} {
		step()
		c.must(c.w.Stabilize())
		c.w.Advance(2 * time.Second)
		c.must(c.w.Stabilize())
	}
	if !slices.ContainsFunc(slices.Collect(maps.Values(a.shown)), func(l transition.List) bool { return l.OmittedTransitions > 0 }) {
		t.Error("no event was too large to list")
	}
	a.checkEventLog()
	for _, kind := range []string{"loaded as NewPartition", "loaded as OnlinePartition", "loaded as OfflinePartition", "loaded as ReplicaDeletionIneligible",
		"NewPartition -> NonExistentPartition (forgotten)", "OnlineReplica -> NonExistentReplica (forgotten)",
		"OfflineReplica -> ReplicaDeletionIneligible", "ReplicaDeletionSuccessful -> NonExistentReplica"} {
		if !a.kinds[kind] {
			t.Errorf("no event showed %s", kind)
		}
	}
}

func TestTheLogShowsTransitionsWithoutFlooding(t *testing.T) {
	t.Parallel()
	c := newChaos(t, 1, controller.Options{Version: kafka.V3_9IV0})
	c.start(1)
	c.must(c.w.Settle())
	create := func(topic string, partitions int32) (lines []string) {
		c.w.Notes = nil
		c.requestTopic(topic, partitions, 1)
		c.must(c.w.Settle())
		for _, n := range c.w.Notes {
			if l, ok := n.(Logged); ok && l.Level == logrus.InfoLevel && strings.Contains(l.Message, "state change") {
				lines = append(lines, l.Message)
			}
		}
		return lines
	}
	expect := func(got []string, want ...string) {
		t.Helper()
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
	expect(create("orders", 1),
		"state change: orders-0: NonExistentPartition -> NewPartition -> OnlinePartition",
		"state change: orders-0 replica 1: NonExistentReplica -> NewReplica -> OnlineReplica")
	expect(create("wide", 7),
		"state change: NonExistentPartition -> NewPartition: 7 times",
		"state change: NonExistentReplica -> NewReplica: 7 times",
		"state change: NewPartition -> OnlinePartition: 7 times",
		"state change: NewReplica -> OnlineReplica: 7 times",
		"state change: 28 transitions; level trace logs each")
	var flood []string
	for i := range 27 { // of 12 lines each
		flood = append(flood, create(fmt.Sprint("t", i), 6)...)
	}
	expect(flood[17*12:], "too many state changes; they are only counted for up to a minute, and level trace logs each")
	c.w.ZK.Now += time.Minute
	expect(create("later", 1),
		"state changes that were only counted: NonExistentPartition -> NewPartition: 60 times",
		"state changes that were only counted: NonExistentReplica -> NewReplica: 60 times",
		"state changes that were only counted: NewPartition -> OnlinePartition: 60 times",
		"state changes that were only counted: NewReplica -> OnlineReplica: 60 times",
		"state change: later-0: NonExistentPartition -> NewPartition -> OnlinePartition",
		"state change: later-0 replica 1: NonExistentReplica -> NewReplica -> OnlineReplica")
}

func TestLevelTraceLogsEachTransition(t *testing.T) {
	t.Parallel()
	c := newChaos(t, 1, controller.Options{Version: kafka.V2_7IV0})
	c.started = func(cand *Candidate) {
		o, log := c.w.Options, c.w.logTo(cand.ID).(*logrus.Logger)
		o.ID, o.Now, o.Rand = cand.ID, c.w.ZK.Time, c.rng.Intn
		log.SetLevel(logrus.TraceLevel)
		cand.ctrl = controller.New(o, cand.Store, channels{cand}, timers{cand}, cand.Queue, log)
	}
	c.start(1)
	c.must(c.w.Settle())
	c.requestTopic("large", 300, 1)
	c.must(c.w.Settle())
	var lines []string
	for _, n := range c.w.Notes {
		if l, ok := n.(Logged); ok && l.Level == logrus.TraceLevel {
			lines = append(lines, l.Message)
		}
	}
	if len(lines) != 4*300 || lines[len(lines)-1] != "state change: large-299 replica 1: NewReplica -> OnlineReplica" {
		t.Errorf("%d lines, which end with %q", len(lines), lines[max(len(lines)-1, 0):])
	}
}
