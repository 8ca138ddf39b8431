package sim

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Large operations share their writes and requests. With Options.KafkaOrder they take Kafka's
// steps, one partition at a time, as small ones do. These tests compare the two paths.

// outcome describes a settled cluster without its epochs, which count the steps.
func outcome(w *World) []string {
	out := []string{"admin znode: " + string(w.data(zkpaths.ReassignPartitions))}
	assigned := w.assignments()
	for _, tp := range slices.SortedFunc(maps.Keys(assigned), kafka.TopicPartition.Compare) {
		l, _ := w.Leadership(tp)
		line := fmt.Sprintf("%s %v leader %d ISR %v records %d", tp, assigned[tp], l.Leader, slices.Sorted(slices.Values(l.ISR)), w.check.acknowledged(tp))
		for _, id := range ids(w.Brokers) {
			if w.Brokers[id].Hosted[tp] != nil {
				line += fmt.Sprintf("; on %d, lacks %d", id, w.check.replica(id, tp).lacks)
			}
		}
		out = append(out, line)
	}
	return out
}

func firstDifference(a, b []string) []string {
	for i := range max(len(a), len(b)) {
		if i >= min(len(a), len(b)) || a[i] != b[i] {
			return []string{fmt.Sprintf("the outcomes differ:\n%q\n%q", a[i:min(i+1, len(a))], b[i:min(i+1, len(b))])}
		}
	}
	return nil
}

// TestBothPathsAgree plays each seed's actions through both paths. The cluster settles after each
// action, since a step in the middle of a handler has no counterpart in the other path.
func TestBothPathsAgree(t *testing.T) {
	eachSeed(t, func(t *testing.T, seed int64) {
		var paths [2]*chaos
		for i := range paths {
			opts := optionsOf(seed)
			opts.KafkaOrder = i == 1
			paths[i] = newChaos(t, seed, opts)
			paths[i].startAll()
		}
		for range 60 {
			for _, c := range paths {
				actions := c.wholeActions()
				actions[c.rng.Intn(len(actions))]()
				c.stabilize()
				c.w.Advance(20 * time.Second)
				c.stabilize()
				c.demand(c.w.Violations())
			}
			paths[0].demand(firstDifference(outcome(paths[0].w), outcome(paths[1].w)))
		}
	})
}

// largeOperation changes all partitions of the topic t, which begin on broker 1.
type largeOperation struct {
	name           string
	before, change func(*chaos)
	old            bool // it exists before 2.4 too
}

func moveAll(target ...kafka.BrokerID) func(*chaos) {
	return func(c *chaos) { c.writePlan(c.planTopic("t", target)) }
}

func requestAll(cancel bool, target ...kafka.BrokerID) func(*chaos) {
	return func(c *chaos) { c.requestPlan(c.planTopic("t", target), cancel) }
}

// halfMoved leaves a reassignment to 2 and 3 running, with 2 in sync.
func halfMoved(c *chaos) {
	c.w.Lagging[3] = true
	requestAll(false, 2, 3)(c)
}

var largeOperations = []largeOperation{
	{name: "move by znode", old: true, change: moveAll(2)},
	{name: "more replicas", old: true, change: moveAll(1, 2)},
	{name: "move by request", change: requestAll(false, 2, 3)},
	{name: "cancellation", before: halfMoved, change: requestAll(true)},
	{name: "new target", before: halfMoved, change: requestAll(false, 4)},
	{name: "deletion during a move", before: halfMoved, change: func(c *chaos) { c.put(zkpaths.DeleteTopicPath("t"), nil) }},
}

// crashPoint says before which of its operations on ZooKeeper the controller dies. If there are
// fewer, it dies when all is done.
type crashPoint struct {
	step       int
	withLeader bool // brokers receive its requests, and the leader dies too; otherwise the requests are lost
}

// play carries the operation out, and returns the assignments and the first controller's operations.
func (op largeOperation) play(t *testing.T, opts controller.Options, size int, at crashPoint) (end []string, steps []Step) {
	opts.UncleanElection = true
	c := newChaos(t, 1, opts)
	for id := kafka.BrokerID(1); id <= simBrokers; id++ {
		c.must(c.w.Start(id, nil))
	}
	c.writeTopic("t", slices.Repeat([][]kafka.BrokerID{{1}}, size)...)
	first := c.w.Candidate(soleController)
	first.Put(events.Startup{})
	c.stabilize()
	if op.before != nil {
		op.before(c)
		c.stabilize()
	}
	c.produce()
	crash := func() {
		c.tell("the controller dies at %+v", at)
		for _, id := range ids(first.Links) {
			for at.withLeader && c.w.Deliver(first.ID, id) {
			}
		}
		c.w.Crash(first.ID)
		first.Store.Before = nil
		if l, _ := c.w.Leadership(moved); at.withLeader {
			c.die(l.Leader)
		}
	}
	first.Store.Before = func(st Step) {
		if len(steps) == at.step {
			crash()
		}
		steps = append(steps, st)
	}
	op.change(c)
	c.stabilize()
	if len(steps) <= at.step {
		crash()
	}
	c.w.Candidate(soleController + 1).Put(events.Startup{})
	c.rest()
	c.startAll()
	c.rest()
	if op.before != nil || !op.old {
		op.change(c) // a client repeats a request that got no answer
	}
	c.rest()
	clear(c.w.Lagging)
	c.rest()
	c.demand(c.w.Violations(), c.w.Final(), c.w.CheckAtRest(), c.unhealed(), c.falseAlarms())
	for tp, a := range c.w.assignments() {
		end = append(end, fmt.Sprint(tp, a))
	}
	slices.Sort(end)
	return end, steps
}

// TestLargeOperationsSurviveACrash demands the same assignments wherever the controller dies in either
// path. Unclean elections are on: as in Kafka they may choose a replica that is still copying, but never
// one that was deleted.
func TestLargeOperationsSurviveACrash(t *testing.T) {
	atEnd := crashPoint{step: math.MaxInt, withLeader: true}
	for i, op := range largeOperations {
		for j, v := range []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V2_6IV0, kafka.V2_3IV0} {
			if v.Less(kafka.V2_4IV0) && !op.old || (i+j)%sampling.Every(2) != 0 {
				continue
			}
			t.Run(strings.Join([]string{op.name, v.String()}, "/"), func(t *testing.T) {
				op.play(t, controller.Options{Version: v}, 120, atEnd)
				for _, size := range []int{3, largeTopic} {
					want, _ := op.play(t, controller.Options{Version: v, KafkaOrder: true}, size, atEnd)
					_, steps := op.play(t, controller.Options{Version: v}, size, atEnd)
					for _, at := range crashPoints(steps) {
						got, _ := op.play(t, controller.Options{Version: v}, size, at)
						if diff := firstDifference(got, want); diff != nil {
							t.Fatalf("%d partitions, crash at %+v: %s", size, at, diff[0])
						}
					}
				}
			})
		}
	}
}

// crashPoints returns all points with TEST_FULL. Otherwise it takes a sample, and both sides
// of each write of the topic znode.
func crashPoints(steps []Step) (points []crashPoint) {
	topicWrite := Step{"set", zkpaths.TopicPath("t")}
	for n := range steps {
		if testenv.Full() || n%97 == 5 || slices.Contains(steps[max(0, n-1):n+1], topicWrite) {
			points = append(points, crashPoint{n, false}, crashPoint{n, true})
		}
	}
	return points
}
