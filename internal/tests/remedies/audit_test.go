package remedies

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// audit keeps track of the acknowledged records while a reader follows doctor.
type audit struct {
	*trial
	// The partitions of which a step has said that it gives up records, when no log had them all.
	divided map[kafka.TopicPartition]bool
	// The records that a working leader lacked before the first step.
	overruled []*record
	*tally
}

type tally struct {
	seeds, cured, whole, steps, acknowledged, lostBefore, setAside, givenUp int

	stated       statedLoss // the zero value allows no loss
	lostAsStated int
}

// disks has the logs that are left, by partition and broker. Those on an unmounted disk count too.
type disks map[kafka.TopicPartition]map[kafka.BrokerID][]byte

func (c *audit) readDisks() disks {
	d := disks{}
	for _, r := range c.expected() {
		if tp := r.TopicPartition; d[tp] == nil {
			d[tp] = map[kafka.BrokerID][]byte{}
			for _, id := range slicesx.Filter(slices.Collect(maps.Keys(c.hosts)), c.counts) {
				d[tp][id] = append(c.log(id, tp), c.logIn(id, tp, unmountedSuffix)...)
			}
		}
	}
	return d
}

func (d disks) holders(r *record) ids {
	logs := d[r.TopicPartition]
	return slicesx.Filter(slices.Sorted(maps.Keys(logs)), func(id kafka.BrokerID) bool { return bytes.Contains(logs[id], r.value) })
}

// lost returns the records that were expected, but are on no disk that is left. It adds those that a working leader
// has overruled: they are only on stopped replicas, which truncate them when they return.
func (c *audit) lost(d disks, led func(kafka.TopicPartition) bool) []*record {
	return slicesx.Filter(c.expected(), func(r *record) bool {
		holders := d.holders(r)
		if len(holders) == 0 || slices.ContainsFunc(holders, c.up) {
			return len(holders) == 0
		}
		assigned := c.assignment(r.TopicPartition) // nil if the znode is unusable
		inStrayFolder := assigned != nil && len(kafka.Without(holders, assigned)) > 0
		return !inStrayFolder && led(r.TopicPartition)
	})
}

// leaders returns the brokers that serve a partition.
func (c *audit) leaders(tp kafka.TopicPartition) ids {
	return slicesx.Filter(c.live(), func(id kafka.BrokerID) bool {
		_, err := c.consumeAt(id, tp)
		return err == nil
	})
}

func (c *audit) served(tp kafka.TopicPartition) bool { return c.leaders(tp) != nil }

// followed leaves out the leaders that ZooKeeper has locked out, since no controller makes a replica follow those.
func (c *audit) followed(tp kafka.TopicPartition) bool {
	return slices.ContainsFunc(c.leaders(tp), c.registered)
}

// overwritten reports whether a log has a later record, but not r.
func (d disks) overwritten(r *record, all []*record) bool {
	return slices.ContainsFunc(all[slices.Index(all, r)+1:], func(later *record) bool {
		return later.TopicPartition == r.TopicPartition && len(kafka.Without(d.holders(later), d.holders(r))) > 0
	})
}

// writeOn lets the clients write between two steps. What a leader lacked from the start, they overwrite whatever the advice is.
func (c *audit) writeOn() {
	c.produceAll()
	if c.overruled == nil {
		return
	}
	d := c.readDisks()
	for _, r := range c.overruled {
		if !r.givenUp && d.overwritten(r, c.records) {
			r.givenUp = true
			c.lostBefore++
		}
	}
}

// open leaves out what was lost before doctor was asked. That includes a record whose place a later one has taken:
// consumers have lost it, and a replica that returns to such a leader looks like any other.
func (c *audit) open() {
	d, all := c.readDisks(), c.expected()
	for _, r := range c.lost(d, c.served) {
		r.givenUp = true
	}
	for _, r := range all {
		if len(kafka.Without(c.leaders(r.TopicPartition), d.holders(r))) > 0 {
			c.overruled = append(c.overruled, r)
		}
		r.givenUp = r.givenUp || d.overwritten(r, all)
		// Kafka would report the failed directory. The fault fails single replicas, and nothing shows one that is no longer assigned.
		r.givenUp = r.givenUp || !slices.ContainsFunc(d.holders(r), func(id kafka.BrokerID) bool {
			assigned := c.assignment(r.TopicPartition)
			return assigned == nil || slices.Contains(assigned, id) || !slices.Contains(c.hosts[id].offline, r.String())
		})
	}
	c.lostBefore += len(slicesx.Filter(c.records, func(r *record) bool { return r.givenUp }))
}

// before notes where a step gives up records and has no choice, because no log has them all.
//
// A saved copy counts only for a folder that is no replica. Otherwise every step could pass by asking for one.
func (c *audit) before(k course) {
	if k.GivesUp == nil && k.First == nil {
		return
	}
	d, all := c.readDisks(), c.expected()
	for _, check := range k.First {
		for _, r := range all {
			if check.Kind != report.SaveFolders || check.Partitions != nil && !slices.Contains(check.Partitions, r.String()) {
				continue
			}
			strays := kafka.Without(d.holders(r), c.assignment(r.TopicPartition))
			replicas := kafka.Without(d.holders(r), strays)
			asked := len(kafka.Without(strays, check.Brokers)) < len(strays)
			// As in lost, the copy of a stopped replica does not count once a leader works without the record.
			if asked && (len(replicas) == 0 || !slices.ContainsFunc(replicas, c.up) && c.served(r.TopicPartition)) {
				r.givenUp = true
				c.setAside++
			}
		}
	}
	for _, tp := range partitionsNamed(k.GivesUp) {
		complete := func(log []byte) bool {
			return !slices.ContainsFunc(c.records, func(r *record) bool {
				return r.TopicPartition == tp && !bytes.Contains(log, r.value) && len(d.holders(r)) > 0
			})
		}
		c.divided[tp] = c.divided[tp] || d[tp] != nil && !slices.ContainsFunc(slices.Collect(maps.Values(d[tp])), complete)
	}
}

func (c *audit) after(k course) {
	for _, r := range c.lost(c.readDisks(), c.followed) {
		switch {
		case c.divided[r.TopicPartition]:
		case c.stated.step == k.Name && c.stated.partition == r.TopicPartition.String():
			c.lostAsStated++
		default:
			how := "without a word"
			if slices.Contains(k.GivesUp, r.TopicPartition.String()) {
				how = "although one log had all records"
			}
			c.t.Fatalf("LOST by %s, %s: %s of %s was on brokers %v, and is on %v", k.Name, how, r.value, r.TopicPartition, r.holders, c.holders(r.TopicPartition, r.value))
		}
		r.givenUp = true
		c.givenUp++
	}
}

// erasedByStart returns the partitions whose last copy is on a stopped broker, if their leader has come back empty and the
// course that starts that broker has nobody save them. The other checks miss this, because they write off what a working
// leader lacks. Once that leader has taken new records, a later leader epoch can hide the loss; docs/lost-disks.md lists that limit.
func (c *trial) erasedByStart(k course, id kafka.BrokerID) (erased []kafka.TopicPartition) {
	if c.up(id) {
		return nil
	}
	ledAlone := map[kafka.BrokerID][]kafka.TopicPartition{}
	for _, tp := range c.partitions() {
		state, usable := c.state(tp)
		if usable && slices.Equal(state.ISR, ids{state.Leader}) && slices.Contains(c.assignment(tp), id) {
			ledAlone[state.Leader] = append(ledAlone[state.Leader], tp)
		}
	}
	for _, leader := range c.live() {
		hasRecords := func(tp kafka.TopicPartition) bool { return len(c.log(leader, tp)) > 0 }
		if !c.hosts[leader].wiped || !c.registered(leader) || slices.ContainsFunc(ledAlone[leader], hasRecords) {
			continue
		}
		erased = append(erased, slicesx.Filter(ledAlone[leader], func(tp kafka.TopicPartition) bool {
			return c.hasLastCopy(id, tp) && !k.saves(id, tp) && !slices.Contains(k.GivesUp, tp.String())
		})...)
	}
	return erased
}

func (c *trial) hasLastCopy(id kafka.BrokerID, tp kafka.TopicPartition) bool {
	return !slices.Contains(c.deleted, tp.Topic) && slices.ContainsFunc(c.records, func(r *record) bool {
		return r.TopicPartition == tp && slices.Equal(slicesx.Filter(c.holders(tp, r.value), c.counts), ids{id})
	})
}

func (k course) saves(id kafka.BrokerID, tp kafka.TopicPartition) bool {
	return slices.ContainsFunc(k.First, func(check report.Check) bool {
		named := check.Partitions == nil || slices.Contains(check.Partitions, tp.String())
		return check.Kind == report.SaveFolders && named && slices.Contains(check.Brokers, id)
	})
}

// statedLoss is a step that loses records of a partition, by a limit that docs/diagnose.md lists.
type statedLoss struct{ step, partition string }

// beyondTheLimits are the seeds that leave no sign. Only a caution at every start of a broker could keep their records.
var beyondTheLimits = map[int64]statedLoss{
	11:       {"offline-partition", "t1-0"}, // an old state was put back, and the controller has rewritten it since
	22190113: {"offline-partition", "t1-0"}, // two leaders have written in the same leader epoch
}

// followBeyondTheLimits expects the stated loss, and no other.
func followBeyondTheLimits(t *testing.T, seed int64, follow func(*trial, *tally)) {
	sum := tally{stated: beyondTheLimits[seed]}
	follow(stageFaults(t, seed), &sum)
	if sum.lostAsStated == 0 {
		t.Errorf("%s loses no record of %s any more; take the seed out of beyondTheLimits", sum.stated.step, sum.stated.partition)
	}
}

func TestAdviceLosesRecordsBeyondItsLimits(t *testing.T) {
	for _, seed := range slices.Sorted(maps.Keys(beyondTheLimits)) {
		inBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) { followBeyondTheLimits(t, seed, followAdvice) })
	}
}

// No acknowledged record may leave its last disk, unless the step said so and no way to keep it existed. A plan need
// not cure everything: where the facts do not decide, doctor asks a question.
func TestAdviceKeepsRecords(t *testing.T) { tryHistories(t, followAdvice) }

// The same holds for a reader of the default text, which hides most cases.
func TestDefaultTextKeepsRecords(t *testing.T) { tryHistories(t, followDefaultText) }

func tryHistories(t *testing.T, follow func(*trial, *tally)) {
	var sum tally
	for _, seed := range seedsToTry(t, 60, 1, 2, 3, 4) {
		inBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			if _, ok := beyondTheLimits[seed]; ok {
				followBeyondTheLimits(t, seed, follow)
				return
			}
			follow(stageFaults(t, seed), &sum)
		})
	}
	fmt.Printf("%s: %d seeds, %d of them without an error in the end and %d without a warning, in %d steps; of %d acknowledged records, %d were lost before the first step, %d set aside in a stray folder, and %d given up by a step that said so\n",
		t.Name(), sum.seeds, sum.cured, sum.whole, sum.steps, sum.acknowledged, sum.lostBefore, sum.setAside, sum.givenUp)
}

func stageFaults(t *testing.T, seed int64) *trial {
	how, roles := randomFaults(rand.New(rand.NewSource(seed)))
	return stage(t, how, roles...)
}

// editedStates returns the last change of each state znode that was ever written by hand.
func (c *trial) editedStates() map[kafka.TopicPartition]int64 {
	zxids := map[kafka.TopicPartition]int64{}
	for path := range c.intact {
		if tp, ok := zkpaths.ParsePartitionStatePath(path); ok {
			if exists, stat, _ := c.conn.Exists(path); exists {
				zxids[tp] = stat.Mzxid
			}
		}
	}
	return zxids
}

func (c *trial) anyMoves() bool {
	return slices.ContainsFunc(c.zk.Children(zkpaths.BrokerTopics), func(name string) bool {
		topic, _ := zkpaths.DecodeTopic(name, []byte(c.zk.Data(zkpaths.TopicPath(name))))
		return slices.ContainsFunc(topic.Partitions, func(a zkpaths.PartitionAssignment) bool { return len(a.Adding)+len(a.Removing) > 0 })
	})
}

func followAdvice(c *trial, sum *tally) { (&reader{trial: c}).followToEnd(sum) }

func followDefaultText(c *trial, sum *tally) { (&reader{trial: c, defaultText: true}).followToEnd(sum) }

func (o *reader) followToEnd(sum *tally) {
	c := o.trial
	o.audit, o.hasRecords = &audit{trial: c, divided: map[kafka.TopicPartition]bool{}, tally: sum}, map[replica]bool{}
	time.Sleep(time.Minute) // what the faults do by themselves is over
	o.audit.open()
	edited := c.editedStates()
	r, answered := o.consult()
	for plans := 0; answered && plans < maxPlans && o.followPlan(r); plans++ {
		r, answered = o.consult()
	}
	o.audit.after(course{alternative{Finding: report.Finding{Name: "the last step"}}, new(report.Course)})
	sum.seeds, sum.steps, sum.acknowledged = sum.seeds+1, sum.steps+o.steps, sum.acknowledged+len(c.records)
	if answered && !slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Severity == report.Error }) {
		sum.cured++
	}
	if answered && len(o.todo(r)) == 0 && !slices.Contains(o.flags, "--probe") { // only the brokers can confirm a cure
		o.flags = append(o.flags, "--probe")
		r, answered = o.consult()
	}
	if answered && len(o.todo(r)) == 0 && !c.anyMoves() { // doctor gives a reassignment time before it calls it stuck
		// An edit that leaves a sound state shows only once the ISR has to change, so no step has tried to cure it.
		unseen := c.editedStates()
		maps.DeleteFunc(unseen, func(tp kafka.TopicPartition, zxid int64) bool { return zxid != edited[tp] })
		c.checkISRChanges(slices.Collect(maps.Keys(unseen))...)
		sum.whole++
	}
}
