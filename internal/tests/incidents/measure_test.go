package incidents

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	checkLimit  = 15 * time.Second // a partition that takes no write for so long counts as offline
	settleLimit = 40 * time.Second
	probePause  = 20 * time.Millisecond
)

// ledger holds the records that brokers have acknowledged.
type ledger struct {
	mu           sync.Mutex
	issued       int
	acknowledged map[kafka.TopicPartition][]string
}

// send writes n new records to each partition on one broker, and returns the partitions that took them.
func (l *ledger) send(c *client, address string, acks int16, tps []kafka.TopicPartition, n int) []kafka.TopicPartition {
	values := map[kafka.TopicPartition][]string{}
	l.mu.Lock()
	for _, tp := range slices.Repeat(tps, n) {
		l.issued++
		values[tp] = append(values[tp], fmt.Sprint("record ", l.issued))
	}
	l.mu.Unlock()
	taken := c.produce(address, acks, values)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.acknowledged == nil {
		l.acknowledged = map[kafka.TopicPartition][]string{}
	}
	for _, tp := range taken {
		l.acknowledged[tp] = append(l.acknowledged[tp], values[tp]...)
	}
	return taken
}

// writeOnce writes with acks=all to the leaders of a view. One that is shutting down does not count as a leader.
func (p *play) writeOnce(c *client, v view, tps []kafka.TopicPartition, n int) (taken []kafka.TopicPartition) {
	for _, id := range p.live() {
		led := slices.DeleteFunc(slices.Clone(tps), func(tp kafka.TopicPartition) bool { return v.leaders[tp] != id })
		if len(led) > 0 {
			taken = append(taken, p.ledger.send(c, p.site.address(id), -1, led, n)...)
		}
	}
	return taken
}

// writeUntil tries until each partition has taken n records, asking the brokers for the leaders by turns. It returns how
// many have, and when the last one did. prepare may be nil.
func (p *play) writeUntil(deadline time.Time, tps []kafka.TopicPartition, n int, prepare func(*client, view)) (taken int, last time.Time) {
	c := newClient(p.site.dial)
	defer c.close()
	live, left := p.live(), slices.Clone(tps)
	for round := 0; len(left) > 0 && time.Now().Before(deadline); round++ {
		if round > 0 {
			time.Sleep(probePause)
		}
		v := c.metadata(p.site.address(live[round%len(live)]))
		if prepare != nil {
			prepare(c, v)
		}
		for _, tp := range p.writeOnce(c, v, left, n) {
			left = slices.DeleteFunc(left, func(other kafka.TopicPartition) bool { return other == tp })
			last = time.Now()
		}
	}
	return len(tps) - len(left), last
}

// check measures how many partitions take writes, and how soon. It also creates a topic through the clients' listener
// and writes to that, since old leaders take writes even without a controller.
func (p *play) check(tps []kafka.TopicPartition) {
	live, deadline := p.live(), time.Now().Add(checkLimit)
	tps = slices.DeleteFunc(tps, func(tp kafka.TopicPartition) bool {
		return !slices.ContainsFunc(p.replicas[tp], func(id kafka.BrokerID) bool { return slices.Contains(live, id) })
	})
	probe := kafka.TopicPartition{Topic: fmt.Sprint("probe-", len(p.outcome.Checks))}
	var created int
	var createdAt time.Time
	var creating sync.WaitGroup
	creating.Go(func() {
		created, createdAt = p.writeUntil(deadline, []kafka.TopicPartition{probe}, 1, func(c *client, v view) {
			if _, known := v.leaders[probe]; !known && v.controller != "" {
				c.createTopic(v.controller, probe.Topic, slices.Min(live))
			}
		})
	})
	writable, last := p.writeUntil(deadline, tps, 1, nil)
	creating.Wait()
	took := slices.MaxFunc([]time.Time{p.mark, last, createdAt}, time.Time.Compare).Sub(p.mark)
	result := recovery{Writable: writable, Creates: created == 1, Millis: took.Milliseconds(), controller: p.holder()}
	p.outcome.Checks = append(p.outcome.Checks, result)
	p.tell("%+v of %d", result, len(tps))
}

// settle waits until nothing is unfinished, or gives up.
func (p *play) settle() {
	err := testenv.Poll(settleLimit, func() error {
		if n := p.unfinished(); n > 0 {
			return fmt.Errorf("%d things are unfinished", n)
		}
		return nil
	})
	if err != nil {
		p.tell("%v", err)
	}
}

// unfinished counts the deletions and moves that are not done, and the partitions whose ISR lacks a running replica.
func (p *play) unfinished() int {
	n := len(p.read(zkpaths.GetChildren, zkpaths.DeleteTopics).Children)
	if p.read(zkpaths.GetData, zkpaths.ReassignPartitions).Code == zkpaths.OK {
		n++
	}
	tps, live := p.partitions(""), p.live()
	var reads []zkpaths.Read
	for _, tp := range tps {
		reads = append(reads, zkpaths.Read{Op: zkpaths.GetData, Path: zkpaths.PartitionStatePath(tp)})
	}
	nodes, err := p.zk().Read(p.Context(), reads)
	p.must(err)
	for i, tp := range tps {
		state, _ := zkpaths.DecodePartitionState(tp, nodes[i].Data, 0) // without a state, the ISR is empty
		if slices.ContainsFunc(p.replicas[tp], func(id kafka.BrokerID) bool { return slices.Contains(live, id) && !slices.Contains(state.ISR, id) }) {
			n++
		}
	}
	return n
}

// finish makes the last check, and counts what is lost and what is left over.
func (p *play) finish() {
	p.mark = time.Now()
	p.check(p.partitions(""))
	// Brokers may still be working on the controller's last requests.
	_ = testenv.Poll(5*time.Second, func() error {
		if p.outcome.Leftovers = p.leftovers(); p.outcome.Leftovers > 0 {
			return os.ErrExist
		}
		return nil
	})
	p.outcome.Unfinished = p.unfinished()

	c := newClient(p.site.dial)
	defer c.close()
	tps := p.partitions("")
	for _, id := range p.live() { // as a producer with old metadata would; only a second leader takes it
		p.ledger.send(c, p.site.address(id), 1, slices.DeleteFunc(slices.Clone(tps), func(tp kafka.TopicPartition) bool { return slices.Contains(p.replicas[tp], id) }), 5)
	}
	deadline := time.Now().Add(5 * time.Second)
	for _, tp := range tps {
		lost := 0
		_ = testenv.Poll(time.Until(deadline), func() error { // a new leader's high watermark may lag
			if lost = p.missing(c, tp); lost > 0 {
				return os.ErrNotExist
			}
			return nil
		})
		p.outcome.Acknowledged += len(p.ledger.acknowledged[tp])
		if p.outcome.Lost += lost; lost > 0 {
			p.outcome.Damaged++
			p.tell("%s lacks %d of %d records", tp, lost, len(p.ledger.acknowledged[tp]))
		}
	}
}

// missing counts the acknowledged records of a partition that its leader does not serve.
func (p *play) missing(c *client, tp kafka.TopicPartition) int {
	var served map[string]bool
	state, err := zkpaths.DecodePartitionState(tp, p.read(zkpaths.GetData, zkpaths.PartitionStatePath(tp)).Data, 0)
	if err == nil && slices.Contains(p.live(), state.Leader) {
		served = c.consume(p.site.address(state.Leader), tp)
	}
	return len(slices.DeleteFunc(slices.Clone(p.ledger.acknowledged[tp]), func(value string) bool { return served[value] }))
}

// This matches neither the topics of checks, nor a replica that a broker has renamed in order to delete it.
var replicaFolder = regexp.MustCompile(`^[a-z]+-\d+$`)

// leftovers counts the folders of replicas that are not meant to be on their broker.
func (p *play) leftovers() (n int) {
	meant := map[string][]kafka.BrokerID{}
	for tp, replicas := range p.replicas {
		meant[tp.String()] = replicas
	}
	for _, id := range p.live() {
		folders, err := os.ReadDir(p.site.logDir(id))
		p.must(err)
		for _, f := range folders {
			if replicaFolder.MatchString(f.Name()) && !slices.Contains(meant[f.Name()], id) {
				n++
			}
		}
	}
	return n
}
