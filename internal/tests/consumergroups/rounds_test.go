package consumergroups

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

var (
	firstSeed = flag.Uint64("groups.seed", 1, "seed of the first round of TestGroupsWhileCoordinatorsDie")
	rounds    = flag.Uint64("groups.rounds", 4, "how many rounds it plays")
)

const (
	sessionTimeout = 3 * time.Second
	controllerID   = kafka.BrokerID(1000)
)

var (
	groupNames = []string{"billing", "shipping"}
	topicNames = []string{"t1", "t2", "t3"}
)

func randomTopics(rng *rand.Rand) []string { return topicNames[rng.IntN(2) : 2+rng.IntN(2)] }

// round is a cluster under random faults, with what its members have been told.
type round struct {
	t          *testing.T
	c          *zktest.Cluster
	topicIDs   map[string][16]byte
	topicNames map[[16]byte]string
	partitions map[string]int32
	disturbed  atomic.Bool

	mu      sync.Mutex
	ledgers map[groupPartition]ledger
	tally   *tally
}

type groupPartition struct {
	group string
	kafka.TopicPartition
}

// ledger is what is known about a partition in a group.
type ledger struct {
	owner     *tenure // the latest
	committed int64   // the highest offset that was accepted
}

// tally counts over all rounds.
type tally struct{ faults, tenures, commits, refusedZombies, fenced int }

func (r *round) count(add func(*tally)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	add(r.tally)
}

func (r *round) ledgerOf(group string, tp kafka.TopicPartition) ledger {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ledgers[groupPartition{group, tp}]
}

// noteOwner goes by epochs, since a deposed coordinator can tell a member of its old assignment late.
func (r *round) noteOwner(group string, tp kafka.TopicPartition, t *tenure) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tally.tenures++
	if l := r.ledgers[groupPartition{group, tp}]; l.owner == nil || t.epoch >= l.owner.epoch {
		r.ledgers[groupPartition{group, tp}] = ledger{t, l.committed}
	}
}

// noteCommit checks a commit against what was known when it was sent.
func (r *round) noteCommit(group string, tp kafka.TopicPartition, t *tenure, before ledger, accepted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !accepted && before.owner != t:
		r.tally.refusedZombies++
	case !accepted:
	case before.owner != t:
		r.t.Errorf("%s: %s has two owners: the commit of %+v is accepted after %s got it in epoch %d", group, tp, *t, before.owner.member, before.owner.epoch)
	case t.next <= before.committed:
		r.t.Errorf("%s: %s has lost offset %d: its owner %+v goes on from a lower one", group, tp, before.committed, *t)
	default:
		r.tally.commits++
		l := r.ledgers[groupPartition{group, tp}]
		r.ledgers[groupPartition{group, tp}] = ledger{l.owner, max(l.committed, t.next)}
	}
}

// No partition has two owners whose commits are accepted, no committed offset is lost, and each group settles.
func TestGroupsWhileCoordinatorsDie(t *testing.T) {
	var sum tally
	for seed := *firstSeed; seed < *firstSeed+*rounds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { play(t, seed, &sum) })
		})
	}
	t.Logf("%d faults hit a coordinator; members got %d partitions and were fenced %d times; %d commits were accepted, and %d of former owners refused",
		sum.faults, sum.tenures, sum.fenced, sum.commits, sum.refusedZombies)
	if *rounds >= 4 && (sum.faults == 0 || sum.commits == 0 || sum.refusedZombies == 0) {
		t.Error("coordinators must fail and former owners must commit, or nothing is tested")
	}
}

func play(t *testing.T, seed uint64, sum *tally) {
	rng := rand.New(rand.NewPCG(seed, 0))
	r := startRound(t, rng, sum)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	r.disturbed.Store(true)
	members := r.newMembers(rng)
	for _, m := range members {
		running.Go(func() { m.run(ctx) })
	}
	for range 12 {
		time.Sleep(time.Duration(rng.IntN(3000)) * time.Millisecond)
		r.disturb(rng)
	}
	r.disturbed.Store(false)
	r.must(r.c.Heal(t.Context()))
	time.Sleep(25 * time.Second) // stalls and sessions end, and patterns are matched again
	stop()
	running.Wait()
	for _, group := range groupNames {
		r.checkSettled(group, slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m.group != group }))
	}
}

func (r *round) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func startRound(t *testing.T, rng *rand.Rand, sum *tally) *round {
	r := &round{t: t, tally: sum, ledgers: map[groupPartition]ledger{}, partitions: map[string]int32{},
		topicIDs: map[string][16]byte{}, topicNames: map[[16]byte]string{}}
	options := []zktest.Option{zktest.Fixture(), zktest.InMemory(), zktest.SessionTimeout(2 * time.Second),
		zktest.ConsumerProtocol(),
		zktest.Set("group.consumer.session.timeout.ms", fmt.Sprint(sessionTimeout.Milliseconds())),
		zktest.Set("group.consumer.assignment.interval.ms", strconv.Itoa(1000*rng.IntN(2))),
		zktest.Set("min.insync.replicas", strconv.Itoa(1+rng.IntN(2))), // with 2, the log also refuses changes
		zktest.Set("offsets.commit.timeout.ms", strconv.Itoa(500+4500*rng.IntN(2))),
		zktest.Set("replica.lag.time.max.ms", "2000")}
	for _, name := range topicNames {
		r.partitions[name] = 1 + rng.Int32N(5)
		options = append(options, zktest.Topic(name, int(r.partitions[name]), 1))
	}
	r.c = zktest.StartCluster(t, options...)
	r.c.MissedFaults() // allows a round whose random faults hit nothing
	for _, topic := range newClient(r.t, r.c).ask(0, &kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse).Topics {
		r.topicIDs[*topic.Topic], r.topicNames[topic.TopicID] = topic.TopicID, *topic.Topic
	}
	return r
}

func (r *round) newMembers(rng *rand.Rand) (members []*member) {
	for _, group := range groupNames {
		assignor, alike := []*string{nil, new("range")}[rng.IntN(2)], rng.IntN(2) == 0
		for n := range 2 + rng.IntN(4) {
			m := &member{round: r, conn: newClient(r.t, r.c), rng: rand.New(rand.NewPCG(rng.Uint64(), 0)), group: group, name: fmt.Sprint("m", n), assignor: assignor, topics: topicNames[:2], full: true}
			if !alike {
				m.topics = randomTopics(rng)
			}
			if !alike && rng.IntN(3) == 0 {
				m.pattern = "t[13]"
			}
			if rng.IntN(3) == 0 {
				m.instance = new(m.name)
			}
			members = append(members, m)
		}
	}
	return members
}

func (r *round) coordinatorOf(group string) kafka.BrokerID {
	return r.c.Leader(kafka.OffsetsTopic, kafka.GroupPartition(group, 3))
}

// disturb applies a random fault, mostly to a coordinator. One that the cluster's state does not allow is refused.
func (r *round) disturb(rng *rand.Rand) {
	ctx, cancel := context.WithTimeout(r.t.Context(), 10*time.Second)
	defer cancel()
	coordinator, other := r.coordinatorOf(groupNames[rng.IntN(2)]), kafka.BrokerID(1+rng.IntN(3))
	hit := func(op string) {
		if _, err := r.c.Fault(ctx, zktest.FaultRequest{Op: op, Broker: coordinator}); err == nil {
			r.count(func(t *tally) { t.faults++ })
		}
	}
	switch n := rng.IntN(14); n {
	case 0, 1, 2, 3, 4:
		hit([]string{"kill", "kill", "crash", "stop", "bounce"}[n])
	case 5: // a deposed coordinator that does not hear of it
		_ = r.c.Cut(ctx, coordinator, controllerID)
		hit("expire-session")
	case 6:
		_ = r.c.Pause(ctx, other) // so that a coordinator dies with records that are not committed
	case 7:
		api := []string{"ConsumerGroupHeartbeat", "OffsetCommit"}[rng.IntN(2)]
		r.must(r.c.LoseAnswers(zktest.Requests{API: api, Times: 1 + rng.IntN(20)}))
	case 8:
		r.grow(topicNames[rng.IntN(3)])
	case 9, 10:
		_ = r.c.Start(ctx, other)
	default:
		_ = r.c.Heal(ctx)
	}
}

// grow may take effect although it fails, so checkSettled asks for the numbers.
func (r *round) grow(topic string) {
	r.partitions[topic]++
	for broker := range 3 {
		newClient(r.t, r.c).ask(broker, &kmsg.CreatePartitionsRequest{Version: 1, TimeoutMillis: 1000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: r.partitions[topic]}}})
	}
}

// checkSettled compares the coordinator's view of a group with that of its members.
func (r *round) checkSettled(group string, members []*member) {
	admin, coordinator := newClient(r.t, r.c), int(r.coordinatorOf(group))-1
	d := admin.ask(coordinator, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{group}}).(*kmsg.ConsumerGroupDescribeResponse).Groups[0]
	if d.State != "Stable" || len(d.Members) != len(members) {
		r.t.Fatalf("%s should be stable with %d members: %+v", group, len(members), d)
	}
	for _, topic := range admin.ask(coordinator, &kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse).Topics {
		subscribes := func(m *member) bool {
			return slices.Contains(m.topics, *topic.Topic) || m.pattern != "" && slices.Contains([]string{"t1", "t3"}, *topic.Topic)
		}
		for _, p := range topic.Partitions {
			tp := kafka.TopicPartition{Topic: *topic.Topic, Partition: p.Partition}
			owners := slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m.owned[tp] == nil })
			if wanted := slices.ContainsFunc(members, subscribes); wanted && (len(owners) != 1 || !subscribes(owners[0])) || !wanted && len(owners) > 0 {
				r.t.Errorf("%s: %s has %d owners, or the wrong one: %+v", group, tp, len(owners), d)
			}
			offset, ok := admin.fetch(coordinator, kmsg.OffsetFetchRequestGroup{Group: group, MemberEpoch: -1}, tp)
			if committed := r.ledgerOf(group, tp).committed; !ok || max(offset, 0) < committed {
				r.t.Errorf("%s: %s has offset %d (answered: %v), but %d was committed", group, tp, offset, ok, committed)
			}
		}
	}
}
