package failover

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// These tests are about the shortcuts of DESIGN.md#new-topics: transactions, postponed watches and skipped listings.

// createAll asks for topics with the same assignment in one request. Its answer is the first error.
func createAll(assignment map[int32][]kafka.BrokerID, names ...string) func(*play) {
	return func(p *play) {
		p.ask("create "+names[0], func(done func(kafka.ErrorCode)) events.Event {
			e := events.CreateTopics{Reply: func(rows []events.NewTopicResult) {
				done(rows[max(0, slices.IndexFunc(rows, func(r events.NewTopicResult) bool { return r.Error != kafka.NoError }))].Error)
			}}
			for _, name := range names {
				e.Topics = append(e.Topics, events.NewTopic{Name: name, Partitions: -1, ReplicationFactor: -1, Assignment: assignment})
			}
			return e
		})
	}
}

func numbered(prefix string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint(prefix, i))
	}
	return names
}

// leftOverConfig is the configuration of an earlier topic. It would cost the next one its records.
func leftOverConfig(name string) func(*play) {
	return func(p *play) {
		p.write(zkserver.Op{Path: zkpaths.TopicConfigPath(name), Data: zkpaths.EncodeConfig(map[string]string{"retention.ms": "1"})})
	}
}

// manyTopics is enough for listings to be skipped. Their only replica is not up, which keeps runs short.
func manyTopics(p *play) {
	for _, name := range numbered("old", 200) {
		topic(name, ids("9"))(p)
	}
}

// largeScenarios are above the controller's thresholds. A sample takes every stride-th occasion.
var largeScenarios = []struct {
	scenario
	stride int
}{
	{scenario{name: "topics that need two transactions", before: leftOverConfig("t100"),
		steps: do{createAll(assigned("1"), numbered("t", 101)...), wait, extend("t0", "2"), extend("t100", "2")}}, 401},
	{scenario{name: "a topic too large for a transaction", before: leftOverConfig("t"),
		steps: do{create("t", assigned(slices.Repeat([]string{"1"}, 251)...)), wait}}, 1601},
	{scenario{name: "a burst among many topics", before: manyTopics,
		steps: do{createAll(assigned("1"), "a"), wait, createAll(assigned("2"), "b"), topic("n", ids("3")), deletion("a"), wait, wait}}, 43},
	{scenario{name: "a leader of many partitions dies", before: topic("t", slices.Repeat(rows("1,2", "2,1"), 60)...), steps: do{die(1)}}, 401},
}

func TestLargeOperations(t *testing.T) {
	for _, s := range largeScenarios {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			v := kafka.V3_9IV0 // the thresholds do not depend on the version
			u := play0(t, s.scenario, v)
			// The first writes decide whether the topics exist, so every sample has them.
			for _, c := range append(sample(cutsOf(u.writes), s.stride), cut{1, true, late}, cut{2, false, lost}) {
				// No request is queued in the middle of a long series of writes, so one fate is enough there.
				if testenv.Full() && u.writes > 100 && c.requests != late && c.write > 2 && c.write < u.writes {
					continue
				}
				if _, ok := try(t, s.scenario, v, u, 0, c); !ok {
					break
				}
			}
			sufferAll(t, s.scenario, s.stride, v)
		})
	}
}

// extend adds a partition as Kafka's tools did, by rewriting the topic's znode.
func extend(name, replicas string) func(*play) {
	return func(p *play) {
		data, version, _ := tree{p.w.ZK.Tree}.get(zkpaths.TopicPath(name))
		t, err := zkpaths.DecodeTopic(name, data)
		if err != nil {
			panic(err)
		}
		t.Partitions = append(t.Partitions, zkpaths.PartitionAssignment{Partition: int32(len(t.Partitions)), ReplicaAssignment: kafka.ReplicaAssignment{Replicas: ids(replicas)}})
		p.write(zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.TopicPath(name), Data: zkpaths.EncodeTopic(t), Version: version})
	}
}

func removeByHand(name string) func(*play) {
	return func(p *play) {
		p.w.ZK.RemoveAll(p.w.Admin, zkpaths.TopicPath(name))
		p.w.ZK.RemoveAll(p.w.Admin, zkpaths.TopicConfigPath(name))
	}
}

// served fails unless the topics have these assignments, and brokers lead and follow them as the znodes say.
func (p *play) served(t *testing.T, v kafka.ProtocolVersion, want map[string]string) {
	t.Helper()
	// Nobody deletes the replicas of a topic that was removed by hand.
	bad := slices.DeleteFunc(p.w.CheckAtRest(), func(s string) bool { return strings.Contains(s, "still hosts") })
	for name, assignment := range want {
		if got := p.assignment(name); got != assignment {
			bad = append(bad, fmt.Sprintf("the replicas of %s are %q, want %q", name, got, assignment))
		}
	}
	if len(bad) > 0 {
		p.fail(t, t.Name(), v, strings.Join(bad, "\n  "))
	}
}

// TestChangesBehindPostponedWatches lets another client act while topic a is not watched and
// /brokers/topics is not listed, and again after each 100 ms until they are.
func TestChangesBehindPostponedWatches(t *testing.T) {
	withChild := func(p *play) { p.write(zkserver.Op{Path: zkpaths.PartitionsPath("a")}) }
	for _, c := range []struct {
		name string
		act  func(*play)
		want map[string]string
	}{
		{"a topic", topic("n", ids("3")), map[string]string{"n": "[3]"}},
		{"a partition", extend("a", "3"), map[string]string{"a": "[1][3]"}},
		{"one topic for another", all(removeByHand("a"), topic("n", ids("3"))), map[string]string{"a": "", "n": "[3]"}},
		{"the same name and version", all(removeByHand("a"), topic("a", ids("3"))), map[string]string{"a": "[3]"}},
		{"the same name, version and children", all(removeByHand("a"), topic("a", ids("3")), withChild), map[string]string{"a": "[3]"}},
		{"a topic and its deletion", all(topic("n", ids("3")), deletion("n")), map[string]string{"n": ""}},
		{"a topic and its reassignment", all(topic("n", ids("3")), byZnode("n-0=4")), map[string]string{"n": "[4]"}},
		{"a partition and its reassignment", all(extend("a", "3"), byZnode("a-1=4")), map[string]string{"a": "[1][4]"}},
		{"a topic and a request to reassign it", all(topic("n", ids("3")), byRequest("n-0=4")), map[string]string{"n": "[4]"}},
		{"a partition and a request for another", all(extend("a", "3"), grow("a", 3, ids("4"))), map[string]string{"a": "[1][3][4]"}},
		{"a partition and a request to reassign another", all(extend("a", "3"), byRequest("a-0=4")), map[string]string{"a": "[4][3]"}},
		{"the same name and a request to extend it", all(removeByHand("a"), topic("a", ids("3")), grow("a", 2, ids("4"))), map[string]string{"a": "[3][4]"}},
	} {
		for size, before := range map[string]func(*play){"few topics": topic("old", ids("9")), "many topics": manyTopics} {
			t.Run(c.name+", "+size, func(t *testing.T) {
				for _, v := range versionsOf(scenario{}) {
					for ticks := 0; ticks < 3; ticks += sampling.Every(3) {
						burst := do{createAll(assigned("1"), "a"), createAll(assigned("2"), "b")}
						p, err := run(scenario{before: before, steps: slices.Concat(burst, slices.Repeat(do{tick}, ticks), do{c.act, tick, tick, tick})}, v, 0)
						must(t, err)
						p.served(t, v, c.want)
					}
				}
			})
		}
	}
}

// TestTransactionInDoubt loses the answer to the transaction that creates a and b. Then it is hard to tell what happened.
func TestTransactionInDoubt(t *testing.T) {
	const a = "/brokers/topics/a"
	readBack := func(code zkpaths.Code) func(*play) {
		return func(p *play) { p.w.Active().Store.Inject(sim.Fault{Op: "get", Path: a, Code: code}) }
	}
	for _, c := range []struct {
		name          string
		before, after func(*play) // the transaction
		a             string
	}{
		{name: "it is applied only after the controller has checked", after: readBack(zkpaths.NoNode), a: "[1]"},
		{name: "the check fails", after: readBack(zkpaths.Failed), a: "[1]"},
		{name: "another client adds a partition before the check", after: extend("a", "3"), a: "[1][3]"},
		{name: "it fails, since another client has just created the same topic", before: topic("a", ids("1")), a: "[1]"},
		{name: "it fails, since another client has just created both", before: all(topic("a", ids("1")), topic("b", ids("1"))), a: "[1]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, v := range versionsOf(scenario{old: true}) {
				arm := func(p *play) {
					store := p.w.Active().Store
					store.Inject(sim.Fault{Op: "create", Path: a, Effect: sim.LoseAnswer})
					store.Before = func(st sim.Step) {
						if act := c.before; act != nil && st.Op == "check" {
							store.Before = nil
							act(p)
						}
						if act := c.after; act != nil && st == (sim.Step{Op: "get", Path: a}) {
							store.Before = nil
							act(p)
						}
					}
				}
				p, err := run(scenario{steps: do{arm, createAll(assigned("1"), "a", "b"), wait, extend("b", "2")}}, v, 0)
				must(t, err)
				p.served(t, v, map[string]string{"a": c.a, "b": "[1][2]"})
				if got := p.pending[0].answer; c.before != nil && got != kafka.TopicAlreadyExists {
					t.Errorf("%s: the answer is %s, but the topic is not ours", v, got)
				}
			}
		})
	}
}

// A topic that is gone between a listing and its first read gets no watch. The next listing has the same names.
func TestTopicReturnsBetweenListings(t *testing.T) {
	vanish := func(p *play) {
		store := p.w.Active().Store
		store.Before = func(st sim.Step) {
			if st == (sim.Step{Op: "get", Path: zkpaths.TopicPath("n")}) {
				store.Before = nil
				removeByHand("n")(p)
			}
		}
	}
	p, err := run(scenario{steps: do{vanish, wait, all(createAll(assigned("2"), "b"), topic("n", ids("3"))),
		topic("n", ids("4")), wait}}, kafka.V3_9IV0, 0)
	must(t, err)
	p.served(t, kafka.V3_9IV0, map[string]string{"n": "[4]"})
}

// While a listing is postponed there is no watch, so only a retry can make up for one that fails.
func TestPostponedListingFails(t *testing.T) {
	refuse := func(p *play) {
		p.w.Active().Store.Inject(sim.Fault{Op: "children", Path: zkpaths.BrokerTopics, Code: zkpaths.Failed, Times: 2})
	}
	p, err := run(scenario{steps: do{createAll(assigned("1"), "a"), createAll(assigned("2"), "b"),
		all(refuse, topic("n", ids("3")), extend("b", "4")), wait, wait, wait, wait}}, kafka.V3_9IV0, 0)
	must(t, err)
	p.served(t, kafka.V3_9IV0, map[string]string{"n": "[3]", "b": "[2][4]"})
}
