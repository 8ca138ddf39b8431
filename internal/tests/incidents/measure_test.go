package incidents

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	checkLimit  = 15 * time.Second // a partition that takes no write for so long counts as offline
	settleLimit = 40 * time.Second
	healLimit   = 90 * time.Second // beyond the longest session
	// lagLimit is how long brokers may still be working on the controller's last requests, or a new leader's high
	// watermark may lag.
	lagLimit   = 5 * time.Second
	probePause = 20 * time.Millisecond
)

func isDoomed(tp kafka.TopicPartition) bool { return strings.HasPrefix(tp.Topic, "doomed") }

// writeUntil tries until each partition has taken n records with acks=all, asking the brokers for the leaders by turns.
// It returns how many have, and when the last one did. prepare may be nil.
func (p *play) writeUntil(deadline time.Time, tps []kafka.TopicPartition, n int, prepare func(*client, view)) (taken int, last time.Time) {
	c := newClient(p.site.dial)
	defer c.close()
	serving, left, began := p.serving(), slices.Clone(tps), time.Now()
	for turn := 0; len(left) > 0 && len(serving) > 0 && time.Now().Before(deadline); turn++ {
		if turn > 0 {
			time.Sleep(probePause + time.Since(began)/30)
		}
		v := c.metadata(p.site.address(serving[turn%len(serving)]))
		if prepare != nil {
			prepare(c, v)
		}
		for _, id := range serving { // one that is shutting down does not count as a leader
			led := slices.DeleteFunc(slices.Clone(left), func(tp kafka.TopicPartition) bool { return v.leaders[tp].leader != id })
			if len(led) == 0 {
				continue
			}
			for _, tp := range p.ledger.send(c, p.site.address(id), acksAll, led, n) {
				left = slices.DeleteFunc(left, func(other kafka.TopicPartition) bool { return other == tp })
				last = time.Now()
			}
		}
	}
	return len(tps) - len(left), last
}

// check measures a recovery. It leaves out the moved partitions, whose state in the middle of an incident is a matter
// of chance.
func (p *play) check([]string) {
	// A dead controller keeps the role until its session ends, and a fast JVM is up before that.
	if dead := p.role.dead; dead != 0 && p.holderSession() == dead {
		p.await("the session of the dead controller ends", func() bool { return p.holderSession() != dead })
		p.mark = time.Now()
	}
	tps := slices.DeleteFunc(p.partitions(""), func(tp kafka.TopicPartition) bool { return p.moves.topics[tp.Topic] })
	result := p.probe(tps, checkLimit+p.round.Grace)
	p.round.Checks = append(p.round.Checks, result)
	p.tell("%+v", result)
}

// probe measures how many partitions take writes, and how soon. It also creates a topic through the clients' listener
// and writes to that, since old leaders take writes even without a controller.
func (p *play) probe(tps []kafka.TopicPartition, limit time.Duration) recovery {
	serving, deadline := p.serving(), time.Now().Add(limit)
	tps = slices.DeleteFunc(tps, func(tp kafka.TopicPartition) bool {
		return !slices.ContainsFunc(p.replicas[tp], func(id kafka.BrokerID) bool { return slices.Contains(serving, id) })
	})
	p.probes++
	probe := kafka.TopicPartition{Topic: fmt.Sprint("probe-", p.probes)}
	var created int
	var createdAt time.Time
	var creating sync.WaitGroup
	creating.Go(func() {
		created, createdAt = p.writeUntil(deadline, []kafka.TopicPartition{probe}, 1, func(c *client, v view) {
			if _, known := v.leaders[probe]; !known && v.controller != "" {
				c.createTopic(v.controller, probe.Topic, serving[0])
			}
		})
	})
	writable, last := p.writeUntil(deadline, tps, 1, nil)
	creating.Wait()
	took := slices.MaxFunc([]time.Time{p.mark, last, createdAt}, time.Time.Compare).Sub(p.mark)
	return recovery{Writable: writable, Offline: len(tps) - writable, Creates: created == 1, Took: took.Round(time.Millisecond), Controller: p.holder()}
}

// settle waits until nothing is unfinished, or gives up, and returns what is.
func (p *play) settle(limit time.Duration) (left []string) {
	if !p.poll(limit, func() bool { left = p.unfinished(); return left == nil }) {
		p.tell("unfinished: %s", strings.Join(left, ", "))
	}
	return left
}

// unfinished lists the requests that are not done, and the partitions whose ISR lacks a running replica.
func (p *play) unfinished() (left []string) {
	for _, topic := range p.readAll(zkpaths.Read{Op: zkpaths.GetChildren, Path: zkpaths.DeleteTopics})[0].Children {
		left = append(left, "the deletion of "+topic)
	}
	if p.exists(zkpaths.ReassignPartitions) {
		left = append(left, "the reassignment")
	}
	assigned := maps.Clone(p.replicas)
	for topic := range p.moves.topics {
		for tp, a := range p.assignments(topic) {
			if len(a.Adding)+len(a.Removing) > 0 || !p.moves.withdrawn && !slices.Equal(a.Replicas, p.replicas[tp]) {
				left = append(left, fmt.Sprintf("the move of %s", tp))
			}
			assigned[tp] = a.Replicas
		}
	}
	for tp, state := range p.states() {
		if slices.ContainsFunc(assigned[tp], func(id kafka.BrokerID) bool { return p.running[id] && !slices.Contains(state.ISR, id) }) {
			left = append(left, fmt.Sprintf("the ISR %v of %s", state.ISR, tp))
		}
	}
	slices.Sort(left)
	return left
}

func (p *play) states() map[kafka.TopicPartition]kafka.LeaderAndISR {
	tps := p.partitions("")
	var reads []zkpaths.Read
	for _, tp := range tps {
		reads = append(reads, zkpaths.Read{Op: zkpaths.GetData, Path: zkpaths.PartitionStatePath(tp)})
	}
	states := map[kafka.TopicPartition]kafka.LeaderAndISR{}
	for i, node := range p.readAll(reads...) {
		state, _ := zkpaths.DecodePartitionState(tps[i], node.Data, 0) // without a state, the ISR is empty
		states[tps[i]] = kafka.LeaderAndISR{Leader: state.Leader, LeaderEpoch: state.LeaderEpoch, ISR: state.ISR}
	}
	return states
}

// review ends a round: it lets the cluster heal, and counts what is lost and what is left over.
func (p *play) review() {
	r := &p.round
	p.mark, r.Whole = time.Now(), p.whole()
	limit := checkLimit + r.Grace
	if r.Whole {
		limit = healLimit + p.script.longestSession()
	}
	// A controller may die without any effect on leaders and ISRs. The probe waits for its successor.
	last := p.probe(p.partitions(""), limit)
	r.Unhealed = p.settle(max(settleLimit, limit-time.Since(p.mark)))
	if last.Offline > 0 {
		r.Unhealed = append(r.Unhealed, fmt.Sprintf("%d partitions without writes", last.Offline))
	}
	if !last.Creates {
		r.Unhealed = append(r.Unhealed, "the creation of a topic")
	}
	healed := time.Now()
	if !p.poll(checkLimit, func() bool { return p.traffic.flowsSince(healed) }) && r.Whole {
		r.Unhealed = append(r.Unhealed, "the producers' writes")
	}
	r.Pauses = p.traffic.end()
	p.traffic = nil
	for topic := range p.moves.topics { // a withdrawn move may have ended anywhere
		for tp, a := range p.assignments(topic) {
			p.replicas[tp] = a.Replicas
		}
	}
	r.Controller, r.RoleExpected = p.holder(), p.ours && p.role.expected
	r.Tidy = p.moves.underOurs && r.RoleExpected
	p.poll(lagLimit, func() bool { r.Leftovers = p.leftovers(); return r.Leftovers == nil })
	r.Deleted = p.deletedFolders()
	p.countLosses()
	if ended := p.site.exits(); ended != nil {
		p.abandon("%s", strings.Join(ended, "; "))
	}
	p.tell("round %d: %v", len(p.outcome.Rounds)+1, r)
	p.outcome.Rounds = append(p.outcome.Rounds, *r)
	p.round, p.moves = round{}, newMoves()
}

// countLosses looks for the acknowledged records that no earlier round has lost.
func (p *play) countLosses() {
	c := newClient(p.site.dial)
	defer c.close()
	tps := p.partitions("")
	for _, id := range p.serving() { // as a producer with old metadata would; only a second leader takes it
		if foreign := slices.DeleteFunc(slices.Clone(tps), func(tp kafka.TopicPartition) bool { return slices.Contains(p.replicas[tp], id) }); len(foreign) > 0 {
			p.ledger.send(c, p.site.address(id), acksOne, foreign, 5)
		}
	}
	found := map[kafka.TopicPartition]whereabouts{}
	deadline := time.Now().Add(lagLimit)
	for _, tp := range tps {
		var served map[string]bool
		entries := p.ledger.acknowledged[tp]
		p.poll(time.Until(deadline), func() bool {
			state, err := zkpaths.DecodePartitionState(tp, p.read(zkpaths.PartitionStatePath(tp)).Data, 0)
			if err != nil || !slices.Contains(p.serving(), state.Leader) {
				return false
			}
			served = c.consume(p.site.address(state.Leader), tp)
			onLeader := stored(p.folders(tp, state.Leader)...)
			return !slices.ContainsFunc(entries, func(e *entry) bool { return onLeader[e.value] && !served[e.value] })
		})
		w := whereabouts{served: served, onDisk: stored(p.folders(tp, p.script.ids()...)...)}
		for _, id := range p.replicas[tp] {
			w.replicas = append(w.replicas, stored(p.folders(tp, id)...))
		}
		found[tp] = w
	}
	p.noteUncleanElections() // last, so that it misses none whose effects were seen
	p.round.Lost, p.round.Erased = losses{}, losses{}
	for _, tp := range tps {
		p.round.count(tp, p.ledger.acknowledged[tp], found[tp])
	}
}
