package remedies

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkEpochs fails the test if a partition's leader epoch is below one that it has had. Brokers and clients
// would ignore its leader, and a rebuild from the disks would take an abandoned log for the newest.
func (c *trial) checkEpochs() {
	for _, tp := range c.partitions() {
		state, ok := c.state(tp)
		if !ok {
			continue
		}
		if slices.Contains(c.deleted, tp.Topic) { // it may be created again
			delete(c.epochs, tp)
			continue
		}
		if state.LeaderEpoch < c.epochs[tp] {
			c.t.Fatalf("SET BACK: the leader epoch of %s was %d, and is %d", tp, c.epochs[tp], state.LeaderEpoch)
		}
		c.epochs[tp] = state.LeaderEpoch
	}
}

// checkISRChanges has a follower of each partition stop fetching and go on again. Only the leader notices that, and it
// can change the ISR only if it knows the version of the state. A broker that dies would have the controller renew it.
func (c *trial) checkISRChanges(except ...kafka.TopicPartition) {
	followers := map[kafka.TopicPartition]kafka.BrokerID{}
	for _, tp := range c.partitions() {
		state, _ := c.state(tp)
		if others := kafka.Without(state.ISR, ids{state.Leader}); len(others) > 0 && !slices.Contains(except, tp) && tp.Topic != kafka.OffsetsTopic { // that takes no write
			followers[tp] = others[0]
		}
	}
	for _, op := range []string{"pause", "resume"} {
		for _, tp := range slices.SortedFunc(maps.Keys(followers), kafka.TopicPartition.Compare) {
			c.fault(followers[tp], op, tp.String())
		}
		if op == "pause" {
			c.produceAll() // a follower that lacks nothing stays in the ISR
			time.Sleep(50 * time.Second)
		}
		c.settle()
		for tp, id := range followers {
			if state, _ := c.state(tp); slices.Contains(state.ISR, id) != (op == "resume") {
				c.t.Fatalf("NOT CURED: after a %s of broker %d, the ISR of %s is %v", op, id, tp, state.ISR)
			}
		}
	}
}

// The operator stops after each command of "start empty", or the broker that was given up returns at that point.
func TestStartEmptyIsInterrupted(t *testing.T) {
	const commands = 3 // the assignment, the state and the election
	for i, how := range []circumstances{{version: kafka.V3_9IV0}, {version: oldRelease}, {version: kafka.V3_9IV0, guarded: true}} {
		for done := range commands + 1 {
			for _, returns := range []bool{false, true} {
				if !testenv.Full() && done != i+1 {
					continue
				}
				how.unreached, how.lost, how.coverage = true, 1, &coverage{ran: map[string]bool{}}
				inBubble(t, fmt.Sprintf("%v,guarded=%v,done=%d,returns=%v", how.version, how.guarded, done, returns), func(t *testing.T) {
					c := stage(t, how, role{trouble{replicas: "c", cause: func(s scene) { s.down("c") }}, "t1", brokerIDs})
					old, tp := brokerIDs[2], kafka.TopicPartition{Topic: "t1"}
					a := c.choose(c.todo(c.diagnose())[0])[0]
					if len(a.commands) != commands || !strings.Contains(a.words, "before broker 13 starts again, move") {
						t.Fatalf("the remedy is %s: %q", a.words, a.commands)
					}
					fails := func(line string) bool {
						defer c.checkEpochs()
						defer c.settle()
						return c.typeIn(line, c.dir) != 0
					}
					if slices.ContainsFunc(a.commands[:done], fails) {
						t.Fatal("FAILED: a printed command")
					}
					if returns {
						c.start(old)
						if done < 2 { // the state still names it, so the next command must fail and its records be served
							for _, r := range slicesx.Filter(c.records, func(r *record) bool { return r.TopicPartition == tp }) {
								r.givenUp = false
							}
						}
						c.produceAll()
						if failed := slices.ContainsFunc(a.commands[done:], fails); failed != (done < 2) {
							t.Fatalf("a later command has failed: %v", failed)
						}
					}
					c.finish(c.diagnose())
				})
			}
		}
	}
}
