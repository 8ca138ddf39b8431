package remedies

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/advicetest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var seeds = flag.String("seeds", "", "try the combinations `FROM-TO` instead of the fixed ones")

// circumstances are all that a trial depends on besides its troubles.
type circumstances struct {
	version   kafka.ProtocolVersion
	lost      int  // a bit for each broker that is down: it is gone for good
	choice    int  // among the alternatives whose conditions hold
	empty     bool // brokers that were given up return without their disks
	probe     bool // doctor asks the brokers
	unreached bool // the operator does not take the advice to ask them, unless a step has no other
	durable   bool // ZooKeeper has a data directory, which backUpZooKeeper needs
	guarded   bool // the controller keeps the guards that Kafka's lacks
	*coverage
}

func (c circumstances) String() string {
	return fmt.Sprintf("%s,lost=%b,choice=%d,empty=%v,probe=%v,unreached=%v", c.version, c.lost, c.choice, c.empty, c.probe, c.unreached)
}

// coverage is what trials have met.
type coverage struct {
	ran    map[string]bool // the alternatives that were printed, and whether one trial has taken them
	down   int             // the most brokers that troubles have left down
	widest int             // the most alternatives of one finding whose conditions held
}

func (v *coverage) offered(a alternative) {
	if a.commands != nil {
		v.ran[a.String()] = v.ran[a.String()]
	}
}

func (v *coverage) taken(a alternative) { v.ran[a.String()] = true }

// role is a trouble with its topic and brokers.
type role struct {
	trouble
	topic   string
	brokers ids
}

// stage starts a healthy cluster and causes the troubles.
func stage(t *testing.T, how circumstances, roles ...role) *trial {
	c := newTrial(t, how)
	c.tell("%v", how)
	c.combined = len(roles) > 1
	c.start(brokerIDs...)
	scene{c, "", brokerIDs}.create("pay", "abc,bca")
	for _, r := range roles {
		if !c.zk.Exists(zkpaths.TopicPath(r.topic)) {
			scene{c, "", r.brokers}.create(r.topic, cmp.Or(r.replicas, "ab,ca"))
		}
	}
	c.settle()
	c.produceAll()
	if len(c.records) != len(c.partitions()) {
		t.Fatalf("the healthy cluster took %d records", len(c.records))
	}
	for phase := range 3 {
		some := slicesx.Filter(roles, func(r role) bool { return r.phase() == phase })
		if some != nil && some[0].hung {
			c.usurp(zk.FlagEphemeral, zkpaths.ControllerNode{Version: 1, Broker: 500})
		}
		for _, r := range some {
			c.tell("trouble: %s, with topic %s and brokers %v", r.name, r.topic, r.brokers)
			r.cause(scene{c, r.topic, r.brokers})
			c.settle()
			c.staged = append(c.staged, strings.Fields(r.findings)...)
			c.facts = append(c.facts, strings.FieldsFunc(r.facts, func(r rune) bool { return r == '|' })...)
		}
	}
	down := slicesx.Filter(slices.Sorted(maps.Keys(c.hosts)), func(id kafka.BrokerID) bool { return c.exists(id) && (!c.up(id) || c.hosts[id].offline != nil) })
	for i, id := range down {
		c.hosts[id].gone = c.lost>>i&1 == 1
		c.tell("broker %d is gone for good: %v", id, c.hosts[id].gone)
		if c.gone(id) && c.up(id) {
			c.removeFolders(id, c.hosts[id].offline...)
		}
	}
	c.down = max(c.down, len(down))
	if c.probe {
		c.flags = append(c.flags, "--probe")
	}
	c.takeStock()
	c.checkEpochs()
	return c
}

// finish cures the cluster, lets the brokers that were given up return, and checks the records after each.
func (c *trial) finish(r doctor.Report) {
	c.cure(r)
	if c.controllerHangs() { // only the brokers can show it
		c.flags = append(c.flags, "--probe")
		c.cure(c.diagnose())
	}
	c.checkRecords("after the remedies")
	c.checkRebuild()
	away := slices.DeleteFunc(kafka.Without(slices.Sorted(maps.Keys(c.hosts)), c.live()), func(id kafka.BrokerID) bool { return c.successor(id) != 0 })
	for _, id := range away {
		if c.empty && c.gone(id) {
			c.wipe(id)
		}
	}
	c.start(away...)
	c.checkRecords("after the brokers' return")
	for _, then := range c.afterwards {
		then()
	}
	if len(away)+len(c.afterwards) > 0 {
		c.staged = nil // a broker that returns has no replicas, for example
		c.cure(c.diagnose())
		c.checkRecords("in the end")
	}
	for _, tp := range c.partitions() {
		if err := c.produce(tp); err != nil && tp.Topic != kafka.OffsetsTopic {
			c.t.Fatalf("NOT CURED: doctor finds nothing, but %s takes no write: %v", tp, err)
		}
	}
	c.checkISRChanges()
}

func inBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// Each trouble is tried with every fate of the brokers that it leaves down, and with every alternative.
// The plan, followed as printed, must end the finding, and lose no acknowledged record unless it says so.
func TestEveryRemedy(t *testing.T) {
	ran, all := map[string]bool{}, true
	for i, trouble := range slices.Concat(troubles, withStrayFolders, lookalikes, missedRequests, droppedPartitions) {
		if !testenv.Full() && i%8 != 3 {
			all = false
			continue
		}
		met := &coverage{ran: ran}
		try := func(how circumstances) {
			started := false
			inBubble(t, trouble.name+"/"+how.String(), func(t *testing.T) {
				started = true
				c := stage(t, how, role{trouble, "t1", brokerIDs})
				r := c.diagnose()
				for _, name := range c.staged {
					if !slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Name == name }) {
						t.Fatalf("doctor does not find %s", name)
					}
				}
				c.finish(r)
			})
			all = all && started // -run may select some
		}
		for lost := 0; lost < 1<<met.down; lost++ {
			met.widest = 1
			for choice := 0; choice < met.widest; choice++ {
				how := circumstances{version: kafka.V3_9IV0, lost: lost, choice: choice, probe: trouble.probe, unreached: true, coverage: met}
				try(how)
				if how.unreached = false; lost == 0 && choice == 0 && !how.probe && testenv.Full() {
					try(how)
				}
				if how.empty = true; lost != 0 && testenv.Full() {
					try(how)
				}
			}
		}
	}
	all = all && !t.Failed()
	for _, a := range slices.Sorted(maps.Keys(ran)) {
		if all && !ran[a] {
			t.Errorf("no trial has run the commands of %s", a)
		}
	}
}

// oldRelease has no topic ids, and its leaders write their ISRs to ZooKeeper themselves.
var oldRelease = kafka.V2_4IV1

// combination returns two or three troubles. Each has its own topic, and casts the brokers in its own way.
func combination(rng *rand.Rand) (circumstances, []role) {
	how := circumstances{version: kafka.V3_9IV0, lost: rng.Intn(16), choice: rng.Intn(6), empty: rng.Intn(2) == 0, probe: rng.Intn(2) == 0,
		coverage: &coverage{ran: map[string]bool{}}}
	if rng.Intn(4) == 0 {
		how.version = oldRelease
	}
	pool := slicesx.Filter(troubles, func(t trouble) bool { return t.alone == "" })
	var roles []role
	for i, n := range rng.Perm(len(pool))[:2+rng.Intn(2)] {
		cast := slicesx.Map(rng.Perm(len(brokerIDs)), func(i int) kafka.BrokerID { return brokerIDs[i] })
		r := role{pool[n], fmt.Sprint("t", i+1), cast}
		roles, how.probe = append(roles, r), how.probe || r.probe
	}
	return how, roles
}

func seedsToTry(t *testing.T, full int64, sample ...int64) (all []int64) {
	if *seeds == "" {
		return advicetest.Seeds(full, sample...)
	}
	var from, to int64
	if _, err := fmt.Sscanf(*seeds, "%d-%d", &from, &to); err != nil {
		t.Fatalf("-seeds %s: give FROM-TO, such as 1000-1999", *seeds)
	}
	for seed := from; seed <= to; seed++ {
		all = append(all, seed)
	}
	return all
}

func TestCombinedTroubles(t *testing.T) {
	for _, seed := range seedsToTry(t, 40, 1, 2) {
		inBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			how, roles := combination(rand.New(rand.NewSource(seed)))
			how.unreached = seed%2 == 0
			c := stage(t, how, roles...)
			c.finish(c.diagnose())
		})
	}
}

// A later step must not overtake one whose commands were withheld: an empty broker would return before the
// election that it waits for, and erase the last copy.
func TestStepWithoutCommandsEndsThePlan(t *testing.T) {
	inBubble(t, "an unusable /controller", func(t *testing.T) {
		c := stage(t, circumstances{version: kafka.V3_9IV0, coverage: &coverage{ran: map[string]bool{}}, lost: 1},
			role{troubleNamed(t, "the last in-sync replica has a new id and empty disks"), "t1", brokerIDs},
			role{troubleNamed(t, "the controller's node is no JSON"), "t2", brokerIDs})
		c.finish(c.diagnose())
	})
}
