package dedicated

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// brokenLinkLimit is how long a link may look broken. It exceeds the 30 s for which a broker may still be waiting
// for the previous controller (controller.socket.timeout.ms).
const brokenLinkLimit = 35 * time.Second

// brokenLink is a working broker that does not reach this controller, or that this controller does not reach.
type brokenLink struct {
	broker  kafka.Broker
	inbound bool
	found   time.Time
	why     string
}

// linkCheck looks for a brokenLink while the controller is active.
//
// Silence alone proves nothing, because an idle broker sends nothing and a hung one answers nothing. The followers
// tell the difference. If one has caught up and stays outside the ISR, its leader has a request that does not arrive.
// If one receives records from a leader that does not answer us, that leader is not hung.
type linkCheck struct {
	*Preflight
	previous time.Time // when the last round began
	suspects map[follower]suspicion
}

// follower is a live replica that is outside the ISR, or whose leader is not reached.
type follower struct {
	kafka.TopicPartition
	id, leader kafka.BrokerID
	epoch      int32 // of the leader
	inISR      bool
}

type suspicion struct {
	began      time.Time // the round before the first one that saw the follower
	since      time.Time // the last round in which the link did not look broken
	firstEnd   int64     // of the follower's log, in the round after that
	behind     bool      // the follower was below the high watermark at since, so to reach it, it had to fetch
	unanswered bool      // the leader did not answer in the last round
}

// Arrived notes that a leader's ISR change has arrived. It does nothing if f is nil.
func (f *Preflight) Arrived(leader kafka.BrokerID) {
	if f != nil {
		f.arrivals.Store(leader, time.Now())
	}
}

func (f *Preflight) arrivedAfter(leader kafka.BrokerID, t time.Time) bool {
	at, ok := f.arrivals.Load(leader)
	return ok && !at.(time.Time).Before(t)
}

// forgetHealedLink does not wait for the next round. The first answer of a slow broker may also end the need for the
// guard, and the controller would then yield over a link that works.
func (f *Preflight) forgetHealedLink(brokers []brokerFacts) {
	link := f.broken.Load()
	if link == nil || link.inbound || f.znodes.holder != role.We {
		return
	}
	if slices.ContainsFunc(brokers, func(b brokerFacts) bool { return b.ID == link.broker.ID && b.reached() }) {
		f.broken.CompareAndSwap(link, nil)
	}
}

// checkLinks runs until ctx ends. A standby cannot test a link, so it keeps the last result.
func (f *Preflight) checkLinks(ctx context.Context) {
	c := linkCheck{Preflight: f, previous: time.Now()}
	for ctxtime.Sleep(ctx, probeInterval) == nil {
		began, before := time.Now(), f.broken.Load()
		// Without ZooKeeper, the controller may have been replaced.
		if !f.mayLead.Load() || f.o.Session().State() != zkstore.Connected {
			c.suspects = nil
		} else if after := c.round(ctx, before); after != before {
			f.broken.Store(after)
			f.wake()
		}
		c.previous = began
	}
}

// round returns the known broken link unless that has healed, and otherwise looks for one.
func (c *linkCheck) round(ctx context.Context, known *brokenLink) *brokenLink {
	brokers, unreached := map[kafka.BrokerID]brokerFacts{}, map[kafka.BrokerID]bool{}
	for _, b := range c.o.Brokers.facts() {
		brokers[b.ID] = b
		if !b.reached() {
			unreached[b.ID] = true
		}
	}
	if known != nil {
		c.suspects = nil
		id, healed := known.broker.ID, !unreached[known.broker.ID]
		if known.inbound {
			healed = c.arrivedAfter(id, known.found)
		}
		if healed || brokers[id].Epoch != known.broker.Epoch {
			return nil
		}
		return known
	}
	for id := range unreached {
		// A broker that was never reached has no followers to ask. But one that hangs would accept connections.
		b, othersReached := brokers[id], len(unreached) < len(brokers) // otherwise role.Decide has its own rule
		if b.alive && !b.encountered && othersReached && time.Since(b.since) >= brokenLinkLimit {
			return &brokenLink{broker: b.Broker, why: fmt.Sprintf("broker %d keeps its session, but this controller cannot connect to it (%v)", id, b.err)}
		}
	}
	return c.askFollowers(ctx, brokers, unreached)
}

func (c *linkCheck) askFollowers(ctx context.Context, brokers map[kafka.BrokerID]brokerFacts, unreached map[kafka.BrokerID]bool) *brokenLink {
	followers, now := c.followers(ctx, unreached), time.Now()
	// The high watermarks come first, so that new records cannot make a follower look behind.
	marks := c.offsets(ctx, brokers, followers, -1, func(r follower) kafka.BrokerID { return r.leader })
	ends := c.offsets(ctx, brokers, followers, -2, func(r follower) kafka.BrokerID { return r.id }) // Kafka's id for debugging
	serving := len(c.o.Advertised) > 0 && !c.Closed()                                               // otherwise the log already says that no ISR can change
	old := c.suspects
	c.suspects = map[follower]suspicion{}
	for _, r := range followers {
		end, following := ends[r.id][r.TopicPartition]
		if !following {
			continue
		}
		s, seen := old[r]
		if !seen {
			s = suspicion{began: c.previous, since: now, firstEnd: end}
		}
		s.firstEnd = min(s.firstEnd, end)
		leader, fetches := brokers[r.leader], end > s.firstEnd
		mark, leading := marks[r.leader][r.TopicPartition]
		unanswered := unreached[r.leader] && marks[r.leader] == nil
		overdue := leading && !r.inISR && end >= mark && serving && !c.arrivedAfter(r.leader, s.since) &&
			role.Broker{Version: leader.Version, Settings: leader.settings}.SendsISRChanges()
		// A leader that has just ended its silence has had no time to send its request.
		looksWell, hasWoken := !unanswered && !overdue, s.unanswered && !unanswered
		s.unanswered = unanswered
		if looksWell || hasWoken {
			s.since, s.firstEnd = now, math.MaxInt64 // records from before the silence show nothing
			s.behind = leading && end < mark
		}
		c.suspects[r] = s
		switch {
		case now.Sub(s.since) < brokenLinkLimit:
		case unanswered && fetches:
			patient, cancel := context.WithTimeout(ctx, brokenLinkLimit)
			defer cancel()
			if c.listOffsets(patient, leader.Broker, -1, []follower{r}) != nil {
				c.suspects = nil
				return nil // the leader is only slow
			}
			return &brokenLink{broker: leader.Broker, why: fmt.Sprintf("broker %d serves broker %d, but does not answer this controller", r.leader, r.id)}
		// A follower that cannot fetch looks caught up too, if there are no new records or it has a longer log from an
		// earlier leader. So its log must end at the high watermark, and an earlier arrival clears its leader.
		case overdue && (fetches || s.behind || end == mark && !c.arrivedAfter(r.leader, s.began)):
			return &brokenLink{broker: leader.Broker, inbound: true, found: now, why: fmt.Sprintf(
				"broker %d does not seem to reach this controller: broker %d has all records of %v, but no ISR change arrives", r.leader, r.id, r.TopicPartition)}
		}
	}
	return nil
}

// followers reads the controller's state on its loop. It returns none if the loop is busy.
func (c *linkCheck) followers(ctx context.Context, unreached map[kafka.BrokerID]bool) []follower {
	ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	found, _ := onLoop(ctx, c.o, func(state *statemachine.Context) (found []follower) {
		state.EachPartition(func(p *statemachine.Partition) {
			for _, id := range p.Assignment.Replicas {
				inISR := slices.Contains(p.ISR, id)
				suspect := p.HasLeadership && id != p.Leader && (!inISR || unreached[p.Leader])
				if suspect && state.Online(p, id) && state.Online(p, p.Leader) {
					found = append(found, follower{p.TopicPartition, id, p.Leader, p.LeaderEpoch, inISR})
				}
			}
		})
		return found
	})
	return found
}

// offsets asks the broker that whom chooses for each follower's latest offset, in the name of replicaID. The result lacks
// brokers that did not answer, and partitions with an error, such as another leader epoch.
func (c *linkCheck) offsets(ctx context.Context, brokers map[kafka.BrokerID]brokerFacts, followers []follower, replicaID int32,
	whom func(follower) kafka.BrokerID) map[kafka.BrokerID]map[kafka.TopicPartition]int64 {
	ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	queries := map[kafka.BrokerID][]follower{}
	for _, r := range followers {
		queries[whom(r)] = append(queries[whom(r)], r)
	}
	var mu sync.Mutex
	var asking sync.WaitGroup
	answers := map[kafka.BrokerID]map[kafka.TopicPartition]int64{}
	for id, rows := range queries {
		asking.Go(func() {
			offsets := c.listOffsets(ctx, brokers[id].Broker, replicaID, rows)
			mu.Lock()
			defer mu.Unlock()
			answers[id] = offsets
		})
	}
	asking.Wait()
	return answers
}

// listOffsets returns nil without an answer. The rows must be grouped by topic and partition.
func (c *linkCheck) listOffsets(ctx context.Context, b kafka.Broker, replicaID int32, rows []follower) map[kafka.TopicPartition]int64 {
	q := c.o.Brokers
	// An answer counts as proof that the broker is reached, which the inter-broker listener cannot give.
	if q.o.InterBroker != nil && q.o.Control.ping(ctx, b) != nil {
		return nil
	}
	conn, err := q.Connect(ctx, b, q.o.Control.Dial.ClientID)
	if err != nil {
		return nil
	}
	defer conn.Close()
	offered, err := conn.APIVersions(ctx)
	if err != nil {
		return nil
	}
	req := &kmsg.ListOffsetsRequest{Version: min(offered[int16(kmsg.ListOffsets)].Max, 4), ReplicaID: replicaID}
	for i, r := range rows {
		if i == 0 || r.Topic != rows[i-1].Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: r.Topic})
		} else if r.Partition == rows[i-1].Partition {
			continue // Kafka refuses duplicates
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: r.Partition, CurrentLeaderEpoch: r.epoch, Timestamp: -1})
	}
	resp, err := req.RequestWith(ctx, conn)
	if err != nil {
		return nil
	}
	offsets := map[kafka.TopicPartition]int64{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 && p.Offset >= 0 {
				offsets[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = p.Offset
			}
		}
	}
	return offsets
}
