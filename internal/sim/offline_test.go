package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// When replicas go offline, elections and ISR shrinks share one read and one write, except with Options.KafkaOrder.

// mixed are the partitions of t: broker 1 leads or follows, with and without 2, and 4 is not in sync.
var mixed = [][]kafka.BrokerID{{1, 2, 3}, {3, 1, 2}, {1, 4}, {2, 1}, {1}}

func partitionOfT(n int) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: "t", Partition: int32(n)}
}

// mixedCluster also has a topic whose deletion waits for the brokers, and one that has never had a leader.
func mixedCluster(t *testing.T, opts controller.Options) *chaos {
	c := newChaos(t, 1, opts)
	for id := kafka.BrokerID(1); id <= simBrokers; id++ {
		c.must(c.w.Start(id, nil))
	}
	c.writeTopic("t", mixed...)
	c.writeTopic("deleted", mixed[:2]...)
	c.writeTopic("new", []kafka.BrokerID{7})
	c.w.Candidate(soleController).Put(events.Startup{})
	c.stabilize()
	c.lag(4)
	c.w.ChangeISR(c.w.Brokers[1], partitionOfT(2), []kafka.BrokerID{1})
	c.w.HoldDeletes = true
	c.put(zkpaths.DeleteTopicPath("deleted"), nil)
	c.stabilize()
	return c
}

var outages = map[string]func(*chaos){
	"one dies":      func(c *chaos) { c.w.Kill(1) },
	"two die":       func(c *chaos) { c.w.Kill(1); c.w.Kill(2) },
	"shutdown":      func(c *chaos) { c.shutdown(1) },
	"log directory": func(c *chaos) { c.failLogDir(1, partitionOfT(0), partitionOfT(1), partitionOfT(2)) },
}

// stateTroubles befall one state znode before an outage.
var stateTroubles = map[string]func(c *chaos, path string){
	"conflict": func(c *chaos, path string) {
		c.inject(Fault{Op: "set", Path: path, Times: 2, Code: zkpaths.BadVersion})
	},
	"no end": func(c *chaos, path string) {
		c.inject(Fault{Op: "set", Path: path, Times: -1, Code: zkpaths.BadVersion})
	},
	"lost answer": func(c *chaos, path string) { c.inject(Fault{Op: "set", Path: path, Effect: LoseAnswer}) },
	"read-only":   func(c *chaos, path string) { c.inject(Fault{Op: "set", Path: path, Times: -1, Code: zkpaths.NoAuth}) },
	"denied":      func(c *chaos, path string) { c.inject(Fault{Op: "get", Path: path, Times: -1, Code: zkpaths.NoAuth}) },
	"missing":     func(c *chaos, path string) { c.write(zkserver.Op{Kind: zkserver.OpDelete, Path: path}) },
	"malformed":   func(c *chaos, path string) { c.put(path, []byte("{")) },
	"rewritten": func(c *chaos, path string) {
		store := c.w.Active().Store
		store.Before = func(st Step) {
			if st == (Step{"set", path}) {
				store.Before = nil
				c.put(path, c.w.data(path))
			}
		}
	},
}

// exactOutcome describes the states in ZooKeeper, in the controller and on the live brokers, with their epochs.
func exactOutcome(w *World) (out []string) {
	for _, tp := range slices.SortedFunc(maps.Keys(w.assignments()), kafka.TopicPartition.Compare) {
		p := w.Active().ctrl.State().Partition(tp)
		out = append(out, fmt.Sprintf("%s: %s, in memory %s %v", tp, w.data(zkpaths.PartitionStatePath(tp)), p.State, p.Leadership))
		for _, id := range slices.DeleteFunc(ids(w.Brokers), func(id kafka.BrokerID) bool { return !w.up(id) }) {
			out = append(out, fmt.Sprintf("%s on %d: %s, hosted %+v, metadata %+v", tp, id, p.Replica(id), w.Brokers[id].Hosted[tp], w.Brokers[id].Metadata[tp]))
		}
	}
	return out
}

func TestBothPathsAgreeOnOutages(t *testing.T) {
	for name, outage := range outages {
		for trouble, befall := range stateTroubles {
			t.Run(name+"/"+trouble, func(t *testing.T) {
				for n := 0; n < 2*len(mixed); n += sampling.Every(3) {
					var ends [2][]string
					unclean, tp := n%2 == 1, partitionOfT(n/2)
					for i := range ends {
						c := mixedCluster(t, controller.Options{Version: kafka.V3_9IV0, UncleanElection: unclean, KafkaOrder: i == 1})
						befall(c, zkpaths.PartitionStatePath(tp))
						outage(c)
						c.must(c.w.Settle())
						ends[i] = exactOutcome(c.w)
					}
					if diff := firstDifference(ends[0], ends[1]); diff != nil {
						t.Errorf("%s, unclean elections %t: %s", tp, unclean, diff[0])
					}
				}
			})
		}
	}
}

// The shared write goes out in batches, and any of them may be all that a dying controller gets through.
func TestAnyPartOfAnOutageIsRepaired(t *testing.T) {
	play := func(t *testing.T, outage func(*chaos), lost int) []string {
		c := mixedCluster(t, controller.Options{Version: kafka.V3_9IV0})
		for n := range mixed {
			if lost>>n&1 == 1 {
				c.inject(Fault{Op: "set", Path: zkpaths.PartitionStatePath(partitionOfT(n)), Times: -1, Code: zkpaths.Failed})
			}
		}
		outage(c)
		for c.w.Active().Step() { // its requests are never delivered
		}
		c.w.Crash(soleController)
		c.w.Candidate(soleController + 1).Put(events.Startup{})
		c.stabilize()
		if c.leaving[1] {
			c.shutdown(1) // the broker asks again
			c.must(c.w.Settle())
			c.w.Kill(1)
			c.stabilize()
		}
		c.demand(c.w.Violations(), c.w.CheckAtRest(), c.falseAlarms())
		return slices.DeleteFunc(outcome(c.w), func(line string) bool { return !strings.HasPrefix(line, "t-") })
	}
	for _, name := range []string{"one dies", "two die", "shutdown"} {
		t.Run(name, func(t *testing.T) {
			want := play(t, outages[name], 0)
			for lost := 1; lost < 1<<len(mixed); lost++ {
				if diff := firstDifference(play(t, outages[name], lost), want); diff != nil {
					t.Errorf("without the writes %05b: %s", lost, diff[0])
				}
			}
		})
	}
}
