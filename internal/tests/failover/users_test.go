package failover

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// firstPlan is a plan for the topic t, whose three partitions begin on 1,2. It moves t-0 to 3,4, and leaves t-1 to users.
type firstPlan struct {
	name    string
	entries string
	t2      string // the replicas of t-2 afterwards
}

var (
	oneEntry = firstPlan{"one entry", "t-0=3,4", "[1 2]"}
	// One event writes the topic's znode twice, and the controller rewrites the plan before it deletes it.
	twoEntries = firstPlan{"two entries", "t-0=3,4 t-2=2,3", "[2 3]"}
)

// meddling is what a user does during a firstPlan.
type meddling struct {
	name string
	act  func(*play)
	// ends has the assignments that are right in the end: those of t, followed by those of u.
	ends []string
	// old is the same before 2.4, where a running move is not replaced; nil: not played.
	old []string
}

// rewrite puts entries into /admin/reassign_partitions and keeps those of other partitions.
func rewrite(text string) func(*play) {
	return func(p *play) {
		data, version, ok := tree{p.w.ZK.Tree}.get(zkpaths.ReassignPartitions)
		if !ok {
			byZnode(text)(p)
			return
		}
		p.rewritten = true
		entries, err := zkpaths.DecodeReassignments(data, true)
		if err != nil {
			panic(err)
		}
		for _, row := range moves(text) {
			entries = slices.DeleteFunc(entries, func(e zkpaths.Reassignment) bool { return e.Partition == row.Partition })
			entries = append(entries, zkpaths.Reassignment{Partition: row.Partition, Replicas: row.Target})
		}
		p.write(zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.ReassignPartitions, Data: zkpaths.EncodeReassignments(entries), Version: version})
	}
}

func withdraw(p *play) { p.w.ZK.RemoveAll(p.w.Admin, zkpaths.ReassignPartitions) }

// appendPartition adds a partition to a topic's znode, and keeps all else in it.
func appendPartition(name, replicas string) func(*play) {
	return func(p *play) {
		data, version, _ := tree{p.w.ZK.Tree}.get(zkpaths.TopicPath(name))
		node, err := zkpaths.DecodeTopic(name, data)
		if err != nil {
			panic(err)
		}
		added := zkpaths.PartitionAssignment{Partition: int32(len(node.Partitions))}
		added.Replicas = ids(replicas)
		node.Partitions = append(node.Partitions, added)
		p.write(zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.TopicPath(name), Data: zkpaths.EncodeTopic(node), Version: version})
	}
}

// additions are the meddlings that leave the running moves alone.
func additions(plan firstPlan) []meddling {
	done := "[3 4][1 2]" + plan.t2
	bothMoved := []string{"[3 4][5 1]" + plan.t2}
	added, addedAndMoved := []string{done + "[5]"}, []string{done + "[1]"}
	// A plan that does not wait for a new partition's state znode may be refused (docs/znodes.md). The partition must stay.
	movedOrRefused := slices.Concat(addedAndMoved, added)
	return []meddling{
		{"another entry", rewrite("t-1=5,1"), bothMoved, bothMoved},
		{"partition added", appendPartition("t", "5"), added, added},
		{"partition added with its plan", all(appendPartition("t", "5"), rewrite("t-3=1")), movedOrRefused, movedOrRefused},
		{"topic added with its plan", all(topic("u", ids("5")), rewrite("u-0=1")), addedAndMoved, addedAndMoved},
	}
}

// interferences are the meddlings that concern the move of t-0.
func interferences(plan firstPlan) []meddling {
	const unstarted = "[1 2][1 2][1 2]"
	rest := "[1 2]" + plan.t2
	done, undone := "[3 4]"+rest, "[1 2]"+rest
	out := []meddling{
		{"znode deleted", withdraw, []string{done, unstarted}, []string{done, unstarted}},
		{"cancelled", byRequest("t-0=cancel"), []string{done, undone}, nil},
		{"topic deleted", deletion("t"), []string{""}, []string{""}},
		{"preferred election", preferredByZnode("t-0"), []string{done}, []string{done}},
		{"replaced and asked for again", all(byRequest("t-0=5,1"), byRequest("t-0=4,3")), []string{"[4 3]" + rest}, nil},
	}
	for _, target := range []string{"1,2", "4,3", "3", "5", "2,5"} {
		end := fmt.Sprint(ids(target)) + rest
		out = append(out, meddling{"rewritten to " + target, rewrite("t-0=" + target), []string{end}, []string{end, done}},
			meddling{"replaced by " + target, byRequest("t-0=" + target), []string{end}, nil})
	}
	return out
}

// pace is how fast the new replicas catch up.
type pace string

const (
	whenSettled pace = "in sync when all has settled"
	atOnce      pace = "in sync at once" // between any two operations of the controller
	halfWay     pace = "3 in sync and leading, 4 slow"
)

// hurry delivers all requests and lets followers catch up.
func (p *play) hurry() {
	for id := kafka.BrokerID(1); id <= 5; id++ {
		for p.w.Deliver(firstController, id) {
		}
	}
	p.w.CatchUp()
}

// meddle plays the plan with m ahead of the controller's n-th read or write; reached
// is false if the plan has fewer.
func meddle(plan firstPlan, m meddling, v kafka.ProtocolVersion, speed pace, n int) (p *play, reached bool, err error) {
	begin := func(p *play) {
		p.w.Lagging[4] = speed == halfWay
		p.w.Active().Store.Before = func(st sim.Step) {
			if speed == atOnce {
				p.hurry()
			}
			if n--; n == -1 {
				reached = true
				p.tell("  %s before %s", m.name, st)
				m.act(p)
			}
		}
		byZnode(plan.entries)(p)
	}
	// From 2.4 on, as in Kafka, a change in place waits for the next controller. It must not be lost.
	failover := func(p *play) {
		p.w.Active().Store.Before = nil
		if _, _, ok := (tree{p.w.ZK.Tree}).get(zkpaths.ReassignPartitions); ok && p.rewritten {
			p.w.Crash(firstController)
		}
	}
	p, err = run(scenario{before: topic("t", rows("1,2", "1,2", "1,2")...), steps: do{begin, elect(false), lag(), failover}}, v, 0)
	return p, reached, err
}

func (p *play) assignment(name string) (out string) {
	data, _, _ := tree{p.w.ZK.Tree}.get(zkpaths.TopicPath(name))
	t, _ := zkpaths.DecodeTopic(name, data)
	for _, part := range t.Partitions {
		out += fmt.Sprint(part.Replicas)
	}
	return out
}

var everyPace = flag.Bool("every-pace", false, "let TestUsersAtEveryStep play every pace with every protocol version")

// played picks the hardest pace for each version: only leaders that write their own
// ISRs can change them in the middle of a handler. Without TEST_FULL, it picks only the sampled versions.
func played(v kafka.ProtocolVersion, speed pace, sampled []kafka.ProtocolVersion) bool {
	switch {
	case *everyPace:
		return true
	case !testenv.Full() && !slices.Contains(sampled, v):
		return false
	case v.Less(kafka.V2_7IV2):
		return speed == atOnce
	}
	return speed == halfWay
}

// TestUsersAtEveryStep lets a user act ahead of each read and write of a move.
func TestUsersAtEveryStep(t *testing.T) {
	runs := 0
	playAll := func(plan firstPlan, meddlings func(firstPlan) []meddling, sampled ...kafka.ProtocolVersion) {
		for _, m := range meddlings(plan) {
			t.Run(plan.name+"/"+m.name, func(t *testing.T) {
				for _, v := range versionsOf(scenario{old: m.old != nil}) {
					for _, speed := range []pace{atOnce, halfWay, whenSettled} {
						if played(v, speed, sampled) {
							runs += meddleEverywhere(t, plan, m, v, speed)
						}
					}
				}
			})
		}
	}
	playAll(oneEntry, interferences, kafka.V2_7IV0)
	playAll(twoEntries, additions, kafka.V3_9IV0) // at its pace, a move still runs when a second event finds its plan
	if testenv.Full() || *everyPace {
		playAll(oneEntry, additions)
		playAll(twoEntries, interferences)
	}
	t.Logf("%d runs", runs)
}

func meddleEverywhere(t *testing.T, plan firstPlan, m meddling, v kafka.ProtocolVersion, speed pace) (runs int) {
	ends := m.ends
	if v == v2_2 {
		ends = m.old
	}
	for ; ; runs++ {
		p, reached, err := meddle(plan, m, v, speed, runs)
		if err != nil {
			t.Fatalf("%s, %s, step %d: %v", v, speed, runs, err)
		}
		if !reached && runs > 0 {
			return runs
		}
		bad := slices.Concat(p.w.Violations(), p.w.Final(), p.w.CheckAtRest(), p.extraStarts())
		if got := p.assignment("t") + p.assignment("u"); !slices.Contains(ends, got) {
			bad = append(bad, fmt.Sprintf("the replicas are %q, expected one of %q", got, ends))
		}
		if len(bad) > 0 {
			p.fail(t, string(speed), v, strings.Join(bad, "\n  "))
			return runs
		}
	}
}
