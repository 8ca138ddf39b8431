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
)

// custody answers for the acknowledged records while a reader follows doctor.
type custody struct {
	*trial
	// The partitions of which a step has said that it gives up records, when no log had them all.
	divided map[kafka.TopicPartition]bool
	*tally
}

type tally struct{ seeds, cured, steps, acknowledged, lostBefore, givenUp int }

// lost returns the records that were expected, but are on no disk that is left. It adds those that a working leader
// has overruled: they are only on stopped brokers, which truncate them when they return.
func (c *custody) lost() []*record {
	leaderLogs := map[kafka.TopicPartition][]byte{}
	for _, tp := range c.partitions() {
		if state, _ := c.state(tp); c.up(state.Leader) {
			if _, err := c.consume(tp); err == nil {
				leaderLogs[tp] = append([]byte{}, c.log(state.Leader, tp)...)
			}
		}
	}
	return slicesx.Filter(c.expected(), func(r *record) bool {
		holders := slicesx.Filter(c.holders(r.TopicPartition, r.value), c.counts)
		log, led := leaderLogs[r.TopicPartition]
		overruled := led && !bytes.Contains(log, r.value) && !slices.ContainsFunc(holders, c.up)
		return len(holders) == 0 || overruled
	})
}

// open leaves out what was lost before doctor was asked.
func (c *custody) open() {
	for _, r := range c.lost() {
		r.givenUp = true
	}
	c.lostBefore += len(slicesx.Filter(c.records, func(r *record) bool { return r.givenUp }))
}

// canKeepAll reports whether one log that is left has all records of a partition. That replica could be made to lead.
func (c *custody) canKeepAll(tp kafka.TopicPartition) bool {
	return slices.ContainsFunc(slicesx.Filter(slices.Collect(maps.Keys(c.hosts)), c.counts), func(id kafka.BrokerID) bool {
		log := c.log(id, tp)
		return !slices.ContainsFunc(c.expected(), func(r *record) bool { return r.TopicPartition == tp && !bytes.Contains(log, r.value) })
	})
}

func (c *custody) before(k course) {
	for _, tp := range partitionsNamed(k.GivesUp) {
		c.divided[tp] = c.divided[tp] || !c.canKeepAll(tp)
	}
	for _, r := range c.expected() {
		r.holders = c.holders(r.TopicPartition, r.value)
	}
}

func (c *custody) after(k course) {
	for _, r := range c.lost() {
		if !c.divided[r.TopicPartition] {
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

// No acknowledged record may leave its last disk, unless the step said so and no way to keep it existed. A plan need
// not cure everything: where the facts do not decide, doctor asks a question.
func TestAdviceKeepsRecords(t *testing.T) {
	var sum tally
	for _, seed := range seedsToTry(t, 60, 1, 2, 3, 4) {
		inBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			how, roles := mishaps(rand.New(rand.NewSource(seed)))
			followAdvice(stage(t, how, roles...), &sum)
		})
	}
	fmt.Printf("%s: %d seeds, %d of them cured, in %d steps; of %d acknowledged records, %d were lost before the first step, and %d given up by a step that said so\n",
		t.Name(), sum.seeds, sum.cured, sum.steps, sum.acknowledged, sum.lostBefore, sum.givenUp)
}

func followAdvice(c *trial, sum *tally) {
	o := &reader{trial: c, custody: &custody{c, map[kafka.TopicPartition]bool{}, sum}, seenBare: map[replica]bool{}}
	time.Sleep(time.Minute) // what the mishaps do by themselves is over
	r := c.diagnose()
	o.custody.open()
	for plans := 0; plans < maxPlans && o.followPlan(r); plans++ {
		r = c.diagnose()
	}
	o.custody.after(course{alternative{Finding: report.Finding{Name: "the last step"}}, new(report.Course)})
	sum.seeds, sum.steps, sum.acknowledged = sum.seeds+1, sum.steps+o.steps, sum.acknowledged+len(c.records)
	if !slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Severity == report.Error }) {
		sum.cured++
	}
}
