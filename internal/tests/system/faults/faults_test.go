package faults

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func once(api string) zktest.Requests { return zktest.Requests{API: api, Times: 1} }

func applied(api string) zktest.Requests { return zktest.Requests{API: api, Times: 1, Applied: true} }

func numbers(n int) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprint(i))
	}
	return strings.Join(all, " ")
}

var situations = []struct {
	name string
	// shortage gives the topic of the real cause a follower that never runs.
	shortage bool
	// stalls means that the real cause stalls a follower, which only emulated brokers can.
	stalls  bool
	release string // to emulate, if not 3.9
	play    func(*stage)
	fails   bool // the client's last answer is an error
	log     string
}{
	{name: "too-few-replicas", shortage: true, fails: true, log: "", play: func(s *stage) {
		s.cause(once("Produce"), "NOT_ENOUGH_REPLICAS", func() {})
		s.do("producer $servers once -", "send $name 0 1")
	}},
	{name: "too-few-replicas-at-first", shortage: true, log: numbers(100), play: func(s *stage) {
		s.cause(once("Produce"), "NOT_ENOUGH_REPLICAS", func() {})
		s.do("producer $servers idempotent -")
		s.during("send $name 0 100", func() {
			if !s.injected {
				time.Sleep(2 * time.Second) // lets the first attempts fail
				s.requireOneReplica()
			}
		})
	}},
	{name: "timeout", stalls: true, fails: true, log: "0 0", play: func(s *stage) {
		s.cause(zktest.Requests{API: "Produce", Times: 2, Applied: true}, "REQUEST_TIMED_OUT", s.stallFollower)
		s.do("producer $servers twice -", "send $name 0 1")
		s.resumeFollower()
	}},
	// From Kafka 3.7 on, this cause ends in a timeout.
	{name: "too-few-replicas-after-append", release: "3.6", stalls: true, fails: true, log: "0", play: func(s *stage) {
		s.cause(applied("Produce"), "NOT_ENOUGH_REPLICAS_AFTER_APPEND", s.stallFollower)
		s.do("producer $servers once -")
		s.during("send $name 0 1", func() {
			if !s.injected {
				testenv.Eventually(s, "the append", func() bool { return s.end(debugger) == 1 })
				check(s.T, s.cluster.Kill(s.ctx, 2))
			}
		})
		if !s.injected {
			check(s.T, s.cluster.Restart(s.ctx, 2))
			s.resumeFollower()
		}
	}},
	{name: "leader-moves-under-producer", log: numbers(40), play: func(s *stage) {
		s.do("producer $servers idempotent -", "send $name 0 1")
		s.cause(once("Produce"), "NOT_LEADER_OR_FOLLOWER", s.moveLeader)
		s.do("send $name 1 39")
	}},
	{name: "leader-moves-under-consumer", log: "0 1", play: func(s *stage) {
		s.write(0)
		s.do("consumer $servers $name", "await read-0")
		s.cause(once("Fetch"), "NOT_LEADER_OR_FOLLOWER", s.moveLeader)
		s.write(1)
		s.do("await read-1")
	}},
	{name: "eviction", log: "0", play: func(s *stage) {
		s.write(0)
		s.do("consumer $servers $name", "await read-0")
		s.cause(applied("Heartbeat"), "UNKNOWN_MEMBER_ID", s.evictMember)
		start := time.Now()
		s.do("await assigned")
		if waited := time.Since(start); waited > 40*time.Second {
			s.Errorf("the group waited %v, until the old member's session ended", waited)
		}
		s.do("await read-0")
	}},
	{name: "rebalance", log: "0", play: func(s *stage) {
		s.write(0)
		s.do("consumer $servers $name", "await read-0")
		s.cause(applied("Heartbeat"), "REBALANCE_IN_PROGRESS", s.addMember)
		s.do("await read-0")
	}},
	{name: "fenced-at-commit", fails: true, log: "0 abort", play: func(s *stage) {
		s.do("producer $servers transactional $name", "begin", "send $name 0 1")
		s.cause(applied("EndTxn"), "PRODUCER_FENCED", s.startSecondProducer)
		s.do("commit")
	}},
	{name: "fenced-at-write", fails: true, log: "0 abort", play: func(s *stage) {
		s.do("producer $servers transactional $name", "begin", "send $name 0 1")
		s.cause(applied("Produce"), "INVALID_PRODUCER_EPOCH", s.startSecondProducer)
		s.do("send $name 1 1")
	}},
	{name: "fenced-while-idle", fails: true, log: "", play: func(s *stage) {
		s.do("producer $servers transactional $name", "begin")
		s.cause(applied("AddPartitionsToTxn"), "PRODUCER_FENCED", s.startSecondProducer)
		s.do("send $name 0 1")
	}},
}

// TestInjectedFaultsAreLikeTheirCauses plays each situation with the fault, with its real cause on the
// same cluster, and if possible with that cause on Kafka.
func TestInjectedFaultsAreLikeTheirCauses(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	zk := testenv.ZooKeeper(t).Addr()
	kafka := testenv.KafkaBroker(t, zk, "3.9.1").Addr() + "," + testenv.KafkaBroker(t, zk, "3.9.1", "broker.id=2").Addr()
	for library, start := range map[string]func(*testing.T) client{
		"java":      func(t *testing.T) client { return startProgram(t, "java", "testdata/Driver.java") },
		"confluent": func(t *testing.T) client { return startProgram(t, "confluent", "testdata/driver.py") },
		"franz-go":  func(*testing.T) client { return new(franz).run },
	} {
		t.Run(library, func(t *testing.T) {
			t.Parallel()
			client := start(t)
			for _, situation := range situations {
				t.Run(situation.name, func(t *testing.T) {
					cluster := zktest.StartCluster(t, zktest.Release(cmp.Or(situation.release, "3.9")))
					var want []string
					for _, way := range []string{"injected", "caused", "kafka"} {
						ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
						defer cancel()
						s := &stage{T: t, ctx: ctx, cluster: cluster, servers: cluster.BootstrapServers(), client: client,
							name: strings.Join([]string{library, situation.name, way}, "-"), injected: way == "injected"}
						if way == "kafka" {
							if situation.stalls {
								continue
							}
							s.cluster, s.servers = nil, kafka
						}
						s.admin = s.connect()
						if situation.shortage && !s.injected {
							s.createTopic(absent)
						} else {
							s.createTopic(2)
						}
						situation.play(s)
						if s.injected {
							want = s.seen
							t.Log(strings.Join(want, "; "))
						}
						if !slices.Equal(s.seen, want) {
							t.Errorf("%s: the client saw %q, but %q when the fault was injected", way, s.seen, want)
						}
						if last := s.seen[len(s.seen)-1]; situation.fails == (strings.HasSuffix(last, ": ok") || strings.Contains(last, "read-")) {
							t.Errorf("%s: the last answer is %q", way, last)
						}
						if left := cluster.RequestFaults(); len(left) > 0 {
							t.Fatalf("not used up: %q", left)
						}
						if got := s.log(); got != situation.log {
							t.Errorf("%s: the log holds %q, want %q", way, got, situation.log)
						}
						client(ctx, "close")
					}
				})
			}
		})
	}
}
