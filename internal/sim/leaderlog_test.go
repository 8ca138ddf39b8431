package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// leaderLines returns the lines of all controllers about leaders and ISRs, by partition.
func leaderLines(w *World) map[string][]Logged {
	lines := map[string][]Logged{}
	for _, n := range w.Notes {
		l, _ := n.(Logged)
		names, _ := l.Fields["topic_partitions"].([]string)
		for _, name := range names {
			lines[name] = append(lines[name], l)
		}
	}
	return lines
}

// checkLeaderLog compares the log with the writes of state znodes. Each new leader must have its line, and the last
// line of a partition must have its present state.
func checkLeaderLog(t *testing.T, w *World) {
	t.Helper()
	lines, leaders := leaderLines(w), map[kafka.TopicPartition]kafka.BrokerID{}
	for _, n := range w.Notes {
		wrote, _ := n.(Wrote)
		tp, isState := zkpaths.ParsePartitionStatePath(wrote.Op.Path)
		if !isState || wrote.Result.Code != zkserver.OK {
			continue
		}
		state, err := zkpaths.DecodePartitionState(tp, wrote.Op.Data, 0)
		if err != nil { // it was deleted
			delete(leaders, tp)
			continue
		}
		previous, existed := leaders[tp]
		leaders[tp] = state.Leader
		elected := state.Leader != kafka.NoLeader && (!existed || state.Leader != previous)
		if elected && !slices.ContainsFunc(lines[tp.String()], func(l Logged) bool {
			return strings.HasPrefix(l.Message, "elected leader") && l.Fields["leader"] == state.Leader &&
				l.Fields["leader_epoch"] == state.LeaderEpoch && l.Fields["controller_epoch"] == state.ControllerEpoch
		}) {
			t.Errorf("%s: no line has the election of %v", tp, state)
		}
	}
	for tp := range leaders {
		state, _ := w.Leadership(tp)
		all := lines[tp.String()]
		if len(all) == 0 {
			continue // reported above
		}
		if last := all[len(all)-1].Fields; last["leader"] != state.Leader || !slices.Equal(last["isr"].([]kafka.BrokerID), state.ISR) {
			t.Errorf("%s is %v, but its last line has %v", tp, state, last)
		}
	}
}

func TestEveryElectionIsLoggedUnderFaults(t *testing.T) {
	t.Parallel()
	eachSeed(t, func(t *testing.T, seed int64) {
		w, _, _ := runSeed(t, seed)
		checkLeaderLog(t, w)
	})
}

// The session ends after some of an event's elections have been stored.
func TestElectionsOfAnInterruptedWriteAreLogged(t *testing.T) {
	t.Parallel()
	for _, kafkaOrder := range []bool{false, true} {
		for name, act := range map[string]func(*chaos){
			"creation": func(c *chaos) { c.requestTopic("large", 600, 3) },
			"failure":  func(c *chaos) { c.die(2) },
		} {
			t.Run(fmt.Sprintf("%s, Kafka's order %t", name, kafkaOrder), func(t *testing.T) {
				c := newChaos(t, 1, controller.Options{Version: kafka.V3_9IV0, KafkaOrder: kafkaOrder})
				c.startAll()
				c.must(c.w.Settle())
				c.requestTopic("orders", 12, 3)
				c.must(c.w.Settle())
				active, stored := c.w.Active(), 0
				active.Store.After = func(st Step) {
					if !strings.HasSuffix(st.Path, "/state") {
						return
					}
					stored++
					if stored == 2 {
						active.Store.Inject(Fault{Effect: Expire})
					}
				}
				act(c)
				c.must(c.w.Stabilize())
				if c.w.Active() == active {
					t.Fatal("the session has not ended")
				}
				checkLeaderLog(t, c.w)
			})
		}
	}
}

func TestHistoryOfAPartitionInTheLog(t *testing.T) {
	t.Parallel()
	const read = "read leader and ISR: "
	for version, isrChanged := range map[kafka.ProtocolVersion]string{kafka.V3_9IV0: "wrote ISR: alter-partition ", kafka.V2_4IV1: read} {
		t.Run(version.String(), func(t *testing.T) {
			c := newChaos(t, 1, controller.Options{Version: version})
			tp := kafka.TopicPartition{Topic: "orders"}
			for _, step := range []func(){
				c.startAll,
				func() {
					c.write(zkserver.Op{Path: zkpaths.TopicPath("orders"), Data: []byte(`{"version":1,"partitions":{"0":[2,3]}}`)})
				},
				func() { c.die(2) },
				func() { c.start(2) },
				func() {
					move := zkpaths.Reassignment{Partition: tp, Replicas: []kafka.BrokerID{4, 2}}
					c.write(zkserver.Op{Path: zkpaths.ReassignPartitions, Data: zkpaths.EncodeReassignments([]zkpaths.Reassignment{move})})
				},
				func() { c.die(1) }, // the controller
			} {
				step()
				c.rest()
			}
			var got []string
			for _, l := range leaderLines(c.w)[tp.String()] {
				cause := ""
				if l.Fields["cause"] != nil {
					cause = fmt.Sprint(l.Fields["cause"], " ")
				}
				got = append(got, fmt.Sprintf("%s: %s%v %v", l.Message, cause, l.Fields["leader"], l.Fields["isr"]))
			}
			want := []string{
				"elected leader: new 2 [2 3]",
				"elected leader: offline 3 [3]",
				isrChanged + "3 [3 2]",
				isrChanged + "3 [3 2 4]",
				"elected leader: reassign 4 [3 2 4]",
				"wrote ISR: replica-offline 4 [2 4]",
				read + "4 [2 4]",
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestManyElectionsTakeFewLines(t *testing.T) {
	t.Parallel()
	c := newChaos(t, 1, controller.Options{Version: kafka.V3_9IV0})
	c.startAll()
	c.must(c.w.Settle())
	c.requestTopic("large", 2000, 3)
	c.must(c.w.Settle())
	c.die(1)
	c.must(c.w.Settle())
	checkLeaderLog(t, c.w)
	lines := 0
	for _, n := range c.w.Notes {
		if l, ok := n.(Logged); ok && l.Fields["topic_partitions"] != nil {
			lines++
		}
	}
	if lines > 200 {
		t.Errorf("a creation, a failover and a failure of 2,000 partitions take %d lines", lines)
	}
}
