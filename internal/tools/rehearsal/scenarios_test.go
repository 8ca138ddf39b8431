package rehearsal

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The numbered tests begin with the cluster of treetest.Healthy, plus broker 14 in rack d.

func TestBrokers(t *testing.T) {
	leaders := func(t *testing.T, r *Report) {
		for _, m := range []*Move{r.Moves["pay-0"], r.Moves["log-0"]} {
			equal(t, "11,12,1", m.LeaderBefore, m.LeaderAfter, m.LeaderEpochs)
		}
	}
	t.Run("a crash leaves partitions without a leader for a step", func(t *testing.T) {
		r := run(t, given(), Lose{ids{11}}, Options{})
		found(t, r)
		leaders(t, r)
		equal(t, "[{partition:log-0,what:leaderless,from:0,steps:1,ends:BrokerChange},{partition:pay-0,what:leaderless,from:0,steps:1,ends:BrokerChange}]", r.Windows)
		equal(t, "4,[12,13],[13]", r.Writes["state"], r.Moves["pay-1"].ISRAfter, r.Moves["log-1"].ISRAfter)
		equal(t, "1,1", r.Moves["pay-1"].LeaderEpochs, r.Moves["log-1"].LeaderEpochs)
		equal(t, "0,0,true", r.Requests[14].LeaderAndISR, r.Requests[14].StopReplica, r.Requests[14].UpdateMetadata > 0)
	})
	t.Run("a stop leaves no partition without a leader", func(t *testing.T) {
		r := run(t, given(), Stop{ids{11}}, Options{})
		found(t, r)
		leaders(t, r)
		equal(t, "[],true", r.Windows, strings.Contains(r.Says, "broker 11 is the controller"))
	})
	t.Run("a failover writes only the states of moves", func(t *testing.T) {
		r := run(t, given(), Failover{}, Options{})
		found(t, r)
		equal(t, "0,{}", r.Takeover.Writes["state"], r.Takeover.Moves)
		r = run(t, given(moving), Failover{}, Options{})
		equal(t, "1,1", r.Takeover.Writes["state"], r.Takeover.Moves["pay-0"].LeaderEpochs)
	})
	t.Run("stopping the only replica is an error", func(t *testing.T) {
		r := run(t, given(solo(11)), Stop{ids{11}}, Options{})
		found(t, r, "error would-lose-leader broker 11: 1 partition")
		equal(t, "[solo-0]", r.Offline)
	})
	t.Run("a rolling restart warns of min ISR", func(t *testing.T) {
		for _, v := range []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V2_4IV1, kafka.V1_1IV0} {
			r := run(t, given(configured("topics/log", minISRKey, "2")), Restart{ids{11, 12, 13}}, Options{Settings: Settings{Version: v, MinISR: 1}})
			found(t, r, "warning under-min-isr log-0,log-1")
			turns := map[string]int{}
			for _, w := range r.Windows {
				turns[w.Partition]++
				equal(t, "under-min-isr,true", w.What, w.Ends != nil)
			}
			equal(t, "{log-0:2,log-1:2}", turns)
		}
	})
	t.Run("restarting the only replica is a warning", func(t *testing.T) {
		r := run(t, given(solo(12)), Restart{ids{11, 12, 13}}, Options{})
		found(t, r, "warning would-lose-leader broker 12: solo-0")
		w := r.Windows[0]
		equal(t, "1,solo-0,leaderless,BrokerChange,12,[]", len(r.Windows), w.Partition, w.What, w.Ends, r.Moves["solo-0"].LeaderAfter, r.Offline)
		found(t, run(t, given(solo(12)), Stop{ids{12}}, Options{}), "error would-lose-leader broker 12")
	})
}

func TestMoves(t *testing.T) {
	move := plan(pay0, 12, 13, 14)
	completes := func(t *testing.T, r *Report) {
		found(t, r)
		m, q := r.Moves["pay-0"], r.Requests
		equal(t, "[14],[11],11,12,11,12,3", m.Add, m.Remove, m.PreferredBefore, m.PreferredAfter, m.LeaderBefore, m.LeaderAfter, m.LeaderEpochs)
		equal(t, "{other:4,state:4,topic:2},{pay-0:NONE}", r.Writes, r.Predicted)
		equal(t, "2,3,3,3", q[11].LeaderAndISR, q[12].LeaderAndISR, q[13].LeaderAndISR, q[14].LeaderAndISR)
		equal(t, "true,0,0,0", q[11].StopReplica > 0, q[12].StopReplica, q[13].StopReplica, q[14].StopReplica)
	}
	t.Run("a move completes", func(t *testing.T) { completes(t, run(t, given(), move, Options{})) })
	t.Run("a target out of sync blocks the move", func(t *testing.T) {
		tree := given(state(pay0, 11, 11, 13))
		r := run(t, tree, move, Options{})
		found(t, r, "error never-completes pay-0: 12")
		equal(t, "[11,13,14],[{about:pay-0,waits_for:[12],why:broker 12 is out of sync}]", r.Moves["pay-0"].ISRAfter, r.Stuck)
		completes(t, run(t, tree, move, Options{CatchUp: CatchUpAll}))
	})
	t.Run("an unknown broker refuses the whole plan", func(t *testing.T) {
		r := run(t, given(), Reassign{Moves: append(plan(log0, 12, 13).Moves, plan(pay0, 12, 13, 19).Moves...)}, Options{})
		found(t, r, "error unknown-broker pay-0: 19")
		equal(t, "0,{},{}", r.Steps, r.Moves, r.Writes)
	})
	t.Run("a cancellation would lose the leader", func(t *testing.T) {
		r := run(t, given(moving, state(pay0, 14, 14)), Cancel{}, Options{})
		found(t, r, "error would-lose-leader pay-0", "warning differs-from-kafka pay-0")
		equal(t, "{pay-0:INVALID_REPLICA_ASSIGNMENT}", r.Predicted)
		dedicated := func(g *treetest.Builder) { g.Controller(1000) }
		found(t, run(t, given(moving, state(pay0, 14, 14), dedicated), Cancel{}, Options{}), "error would-lose-leader pay-0")
	})
	t.Run("sizes and a throttle give the duration", func(t *testing.T) {
		r := run(t, given(), move, Options{Sizes: map[kafka.TopicPartition]int64{pay0: 60e6}, Throttle: 1e6})
		equal(t, "{replicas:1,bytes:60000000,in:{14:60000000},out:{11:60000000},seconds:60}", r.Copy)
	})
	t.Run("median size", func(t *testing.T) {
		r := run(t, given(), move, Options{Sizes: map[kafka.TopicPartition]int64{log0: 1, {Topic: "log", Partition: 1}: 5, {Topic: "pay", Partition: 1}: 90}})
		equal(t, "5,null,true", r.Copy.Bytes, r.Copy.Seconds, strings.Contains(r.Says, "median size is assumed for 1 partition"))
	})
	t.Run("cancel", func(t *testing.T) {
		r := run(t, given(moving), Cancel{}, Options{After: true})
		found(t, r)
		m := r.Moves["pay-0"]
		equal(t, "[12,13,11],11,12,1", m.Replicas, m.PreferredBefore, m.PreferredAfter, m.LeaderEpochs)
		after, _ := zkmeta.Read(t.Context(), r.After)
		equal(t, "3", after.Partition(pay0).State.Payload.LeaderEpoch) // without the takeover's
	})
}

func TestTopicsAndLeaders(t *testing.T) {
	for way, o := range map[string]Options{"request": {After: true}, "znode": {After: true, ByZnode: true}} {
		t.Run("a deletion removes the topic/"+way, func(t *testing.T) {
			r := run(t, given(), Delete{Topics: []string{"pay"}}, o)
			found(t, r)
			equal(t, "[],[],[],[]", r.Moves["pay-0"].Replicas, r.Moves["pay-1"].Replicas, r.Stuck, r.Windows)
			var file strings.Builder
			err := snapshot.Write(t.Context(), &file, r.After, snapshot.Header{})
			equal(t, "true,false,true", err == nil, strings.Contains(file.String(), "/pay"), strings.Contains(file.String(), "/topics/log"))
		})
		t.Run("a deletion waits for a dead broker/"+way, func(t *testing.T) {
			down := run(t, given(), Lose{ids{13}}, o).After
			found(t, run(t, down, Delete{Topics: []string{"pay"}}, o), "error deletion-waits pay: 13")
		})
		t.Run("an election restores the preferred leader/"+way, func(t *testing.T) {
			r := run(t, given(state(pay0, 12, 11, 12, 13)), Elect{}, o)
			found(t, r)
			equal(t, "12,11,{pay-0:NONE}", r.Moves["pay-0"].LeaderBefore, r.Moves["pay-0"].LeaderAfter, r.Predicted)
			equal(t, map[string]string{"request": "{state:1}", "znode": "{request:2,state:1}"}[way], r.Writes)
			equal(t, "1,1,1,0", r.Requests[11].LeaderAndISR, r.Requests[12].LeaderAndISR, r.Requests[13].LeaderAndISR, r.Requests[14].LeaderAndISR)
		})
		t.Run("an added partition gets a leader/"+way, func(t *testing.T) {
			r := run(t, given(), Alter{Topics: []string{"pay"}, Partitions: 3}, o)
			found(t, r)
			after, _ := zkmeta.Read(t.Context(), r.After)
			p := after.Partition(kafka.TopicPartition{Topic: "pay", Partition: 2})
			equal(t, "true,true,0,1", p.Leader() == p.Replicas[0], r.Moves["pay-2"].LeaderAfter == p.Leader(), p.State.Payload.LeaderEpoch, r.Writes["topic"])
		})
	}
}

func TestCutShort(t *testing.T) {
	t.Run("an unreadable topic is left out", func(t *testing.T) {
		for want, damage := range map[string]edit{"no-auth": denied("/brokers/topics/log"), "invalid-json": set("/brokers/topics/log", "{")} {
			r := run(t, given(damage), Stop{ids{11}}, Options{})
			found(t, r, "error "+want+" /brokers/topics/log")
			equal(t, "false,null,12", r.Complete, r.Moves["log-0"], r.Moves["pay-0"].LeaderAfter)
		}
	})
	t.Run("an endless rehearsal is ended", func(t *testing.T) {
		r := run(t, given(), changeFunc(func(r *rehearsal) {
			var again func()
			again = func() { r.queue.Put(events.Inspect{Look: again}) }
			again()
			Stop{ids{12, 13}}.rehearse(r)
		}), Options{})
		equal(t, "200080,1,never-completes,true,findings", r.Steps, len(r.Findings), r.Findings[0].Name, strings.Contains(r.Findings[0].Says, "Inspect"), r.Exit)
	})
}

var everyChange = []Change{plan(pay0, 12, 13, 14), Cancel{}, Elect{}, Elect{Unclean: true}, Stop{ids{11, 12}}, Lose{ids{11, 12}},
	Restart{ids{11, 12}}, Wipe{ids{11, 12}}, Delete{Topics: []string{"pay"}}, Failover{},
	Alter{Topics: []string{"pay"}, Partitions: 3, SetConfig: map[string]string{minISRKey: "2"}}}

// countdown is a context that ends after a number of looks at it.
type countdown struct {
	context.Context
	left int
}

func (c *countdown) Err() error {
	if c.left--; c.left < 0 {
		return context.Canceled
	}
	return nil
}

func TestInterruptedAnywhere(t *testing.T) {
	tree := given()
	for _, c := range everyChange {
		for n := 0; ; n += 13 {
			ctx := &countdown{t.Context(), n}
			r, err := Run(ctx, tree, c, Options{Settings: DefaultSettings(), After: true, ByZnode: n%2 == 0})
			if ctx.left >= 0 {
				break
			}
			if err != nil || r.Exit.Code() != 130 || r.Complete || *r.Accepted || r.After != nil {
				t.Fatalf("%T after %d: %v, %s", c, n, err, text(r))
			}
		}
	}
}

// No damaged znode may crash a rehearsal or make it run forever.
func TestAnyZnodeDamaged(t *testing.T) {
	n := 0
	for z := range given().Below("/") {
		for _, damage := range []edit{denied(z.Path), set(z.Path, "{"), without(z.Path)} {
			tree := given(damage)
			for _, c := range everyChange {
				if n++; n%13 != 0 { // a sample
					continue
				}
				r := run(t, tree, c, Options{After: true, ByZnode: n%3 == 0})
				if err := r.Print(io.Discard, report.Style{}); err != nil || r.Steps > 1000 {
					t.Fatalf("%s, %T: %v, %d steps", z.Path, c, err, r.Steps)
				}
			}
		}
	}
}

func TestRepeatable(t *testing.T) {
	for _, c := range everyChange {
		tree, o := given(solo(11)), Options{Steps: true, Writes: true}
		equal(t, text(run(t, tree, c, o)), run(t, tree, c, o))
	}
}
