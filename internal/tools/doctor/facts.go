package doctor

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkhealth"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// partition is a partition together with its topic.
type partition struct {
	topic *zkmeta.Topic
	*zkmeta.Partition
}

func partitionsOf(t *zkmeta.Topic) iter.Seq[partition] {
	return func(yield func(partition) bool) {
		for i := range t.Partitions {
			if !yield(partition{t, &t.Partitions[i]}) {
				return
			}
		}
	}
}

func (p partition) id() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: p.topic.Name, Partition: p.PartitionAssignment.Partition}
}

func (p partition) String() string    { return p.id().String() }
func (p partition) topicName() string { return p.topic.Name }
func (p partition) statePath() string { return zkpaths.PartitionStatePath(p.id()) }
func (p partition) hasState() bool    { return p.State.Status == zkmeta.Present }
func (p partition) isr() ids          { return p.State.Payload.ISR }

func (p partition) inSync(id kafka.BrokerID) bool { return slices.Contains(p.isr(), id) }

// strangers returns the members of the ISR that are not replicas.
func (p partition) strangers() ids {
	return slicesx.Filter(p.isr(), func(id kafka.BrokerID) bool { return !slices.Contains(p.Replicas, id) })
}

func (p partition) duplicates() (twice ids) {
	for i, id := range p.Replicas {
		if slices.Contains(p.Replicas[:i], id) {
			twice = append(twice, id)
		}
	}
	return twice
}

func (p partition) validReplicas() bool { return len(p.Replicas) > 0 && p.duplicates() == nil }

func (p partition) leaderOutsideISR() bool {
	return p.Leader() != kafka.NoLeader && !p.inSync(p.Leader())
}

// consistent reports whether assignment and state are usable and agree.
func (p partition) consistent() bool {
	return p.hasState() && p.validReplicas() && p.strangers() == nil && !p.leaderOutsideISR()
}

// facts is what several rules need to know. One pass over all partitions gathers
// it, and allocates nothing for a healthy partition.
type facts struct {
	cluster    *zkmeta.Cluster
	migration  phase.State
	znodes     *zkhealth.Cluster
	topics     []*zkmeta.Topic       // usable and not marked for deletion
	notable    []partition           // those of their partitions that are not healthy and at rest
	eligible   *statemachine.Context // has the brokers that a controller would use
	rackRule   *placement.Racks      // see racks
	brokers    map[kafka.BrokerID]*brokerFacts
	requested  map[kafka.TopicPartition]ids // by /admin/reassign_partitions
	maxEpoch   int32                        // the highest controller epoch in a state
	seemsRun   bool                         // Cluster.UnderRun, which takes a pass over all partitions
	hasBrokers bool                         // all running brokers are known
	hasTopics  bool                         // /brokers/topics could be listed, or is missing
	whole      bool                         // every assignment and state is known
	hidden     *zkmeta.Problem              // the first unusable znode of the topics and their states
	denied     *zkmeta.Problem              // the first znode that a controller acts on and doctor could not read

	answers *brokermeta.Cluster // nil unless the brokers were asked
	static  map[string]string   // Options.Static
	correct inforce.Correction  // Options.CorrectMinISR
	unclean *bool               // see allowsUnclean
	unseen  *bool               // see surelyAllowsUnclean

	topicsRead, partitionsRead int
}

// brokerFacts is what the partitions say about a broker id.
type brokerFacts struct {
	firstTopic *zkmeta.Topic // that assigns it a replica
	hasState   bool          // a partition with a state has it as a replica or in the ISR
	leads      int
	peer       *brokerFacts // towards the representative of its group; see isolation.go
	isolated   bool
}

func gather(cluster *zkmeta.Cluster) *facts {
	f := &facts{cluster: cluster, migration: phase.Of(cluster), eligible: statemachine.NewContext(statemachine.Options{Deletion: true}), brokers: map[kafka.BrokerID]*brokerFacts{}, znodes: zkhealth.Of(cluster)}
	listed := func(dir string) bool {
		return cluster.Controller.Status != zkmeta.Unread && !slices.ContainsFunc(cluster.Problems, func(p zkmeta.Problem) bool { return p.Path == dir })
	}
	f.hasBrokers, f.hasTopics, f.requested = f.znodes.KnowsBrokers, listed(zkpaths.BrokerTopics), f.znodes.Requested
	f.whole, f.seemsRun = f.hasTopics, cluster.UnderRun()
	if i := slices.IndexFunc(cluster.Problems, func(p zkmeta.Problem) bool { return strings.HasPrefix(p.Path, zkpaths.BrokerTopics) }); i >= 0 {
		f.hidden = &cluster.Problems[i]
	}
	if i := slices.IndexFunc(cluster.Problems, func(p zkmeta.Problem) bool { return p.Code != zkpaths.OK && !private(p.Path) }); i >= 0 {
		f.denied = &cluster.Problems[i]
	}
	for _, b := range cluster.Brokers {
		if f.incompatibility(b) == "" {
			f.eligible.SetBroker(kafka.Broker{ID: b.ID})
		}
	}
	for i := range cluster.Topics {
		t := &cluster.Topics[i]
		if t.Status != zkmeta.Present {
			f.whole = false
			continue
		}
		f.topicsRead++
		if !t.Deleting {
			f.topics = append(f.topics, t)
		}
		for p := range partitionsOf(t) {
			f.count(p)
			if !t.Deleting && !f.atRest(p) {
				f.notable = append(f.notable, p)
			}
		}
	}
	return f
}

func (f *facts) count(p partition) {
	if p.hasState() || p.State.Status == zkmeta.Missing {
		f.partitionsRead++
	} else {
		f.whole = false
	}
	f.maxEpoch = max(f.maxEpoch, p.State.Payload.ControllerEpoch)
	for _, id := range p.Replicas {
		b := f.broker(id)
		b.firstTopic = cmp.Or(b.firstTopic, p.topic)
		// A partition that never had a leader says nothing about its brokers.
		b.hasState = b.hasState || p.State.Status != zkmeta.Missing
	}
	if p.Leader() != kafka.NoLeader {
		f.broker(p.Leader()).leads++
	}
	var first *brokerFacts
	for _, id := range p.isr() {
		b := f.broker(id)
		b.hasState = true
		if !p.topic.Deleting && !f.absent(id) {
			first = cmp.Or(first, b)
			first.join(b)
		}
	}
}

func (f *facts) broker(id kafka.BrokerID) *brokerFacts {
	b := f.brokers[id]
	if b == nil {
		b = new(brokerFacts)
		f.brokers[id] = b
	}
	return b
}

func (f *facts) atRest(p partition) bool {
	return p.consistent() && p.Leader() == p.Replicas[0] && !p.Reassigning() && f.requested[p.id()] == nil &&
		p.State.Payload.Recovery == kafka.Recovered && !f.fromLaterEpoch(p) &&
		!slices.ContainsFunc(p.Replicas, func(id kafka.BrokerID) bool { return f.absent(id) || !p.inSync(id) })
}

// absent reports whether a broker is known not to be registered.
func (f *facts) absent(id kafka.BrokerID) bool { return f.znodes.Down(id) }

// incompatibility returns why a controller leaves a broker out, or "".
func (f *facts) incompatibility(b zkmeta.Broker) string {
	if b.Status != zkmeta.Present || f.cluster.Features.Payload.Status != zkpaths.FeaturesEnabled {
		return ""
	}
	levels := map[string]int16{}
	for name, r := range f.cluster.Features.Payload.Features {
		levels[name] = r.Max
	}
	return registration.Incompatibility(levels, b.Payload.Broker)
}

func (f *facts) fromLaterEpoch(p partition) bool {
	return f.cluster.ControllerEpoch.Status == zkmeta.Present && p.State.Payload.ControllerEpoch > f.cluster.ControllerEpoch.Payload && !f.kraft()
}

func (f *facts) kraft() bool { return f.migration.KRaft() }

// mayBeKRaft also covers a migration in which it is unknown who holds /controller.
func (f *facts) mayBeKRaft() bool { return zkhealth.MayBeKRaft(f.cluster) }

func (f *facts) health(p partition) health.Facts {
	return f.znodes.Facts(f.settings(), p.topic, p.Partition)
}

func (f *facts) leaderless(p partition) bool { return f.health(p).Leaderless }

// successor returns the replica that a controller would make the leader.
func (f *facts) successor(p partition, s statemachine.Strategy, unclean bool) (kafka.BrokerID, bool) {
	state := p.State.Payload
	if !p.hasState() { // any replica may be the first leader
		state.ISR = p.Replicas
	}
	e, ok := f.eligible.Elect(&statemachine.Partition{TopicPartition: p.id(), Assignment: p.ReplicaAssignment}, state, s, unclean)
	return e.Leadership.Leader, ok
}

// movingByOldRules reports whether a controller before Kafka 2.4 has begun a
// requested move. It extends the replica list without marking the new replicas.
func (f *facts) movingByOldRules(p partition) bool {
	return !p.Reassigning() && len(f.health(p).Assignment.Adding) > 0
}

func (f *facts) moving(p partition) bool { return p.Reassigning() || f.movingByOldRules(p) }

// established returns the replicas that no move is adding.
func (f *facts) established(p partition) ids { return f.health(p).Assignment.Original() }

// working returns the facts of a partition with a leader. It returns none if the state is damaged, which has its own findings.
func (f *facts) working(p partition) health.Facts {
	if h := f.health(p); p.consistent() && !h.Leaderless {
		return h
	}
	return health.Facts{}
}

// lagging returns the replicas that a working partition lacks in its ISR.
func (f *facts) lagging(p partition) ids { return f.working(p).Lagging }

// missing is like lagging, and also has the members of the ISR that are down.
func (f *facts) missing(p partition) ids { return f.working(p).Missing }

func (f *facts) settings() inforce.Settings {
	return inforce.Settings{Cluster: f.cluster, Answers: f.answers, File: f.static, Correct: f.correct}
}

// allowsUnclean reports whether all settings that doctor can see allow unclean elections for a topic.
func (f *facts) allowsUnclean(t *zkmeta.Topic) bool {
	if allowed, from := setting.Unclean(setting.Levels{Topic: t.Config.Payload}); from == setting.Topic {
		return allowed
	}
	if f.unclean == nil {
		f.unclean = new(f.settings().Unclean())
	}
	return *f.unclean && (t.Config.Status == zkmeta.Present || t.Config.Status == zkmeta.Missing)
}

// surelyAllowsUnclean also requires that no file of a broker that is down can forbid them. A dedicated controller
// keeps such a file in mind from term to term, so a new election would not get the partition a leader.
func (f *facts) surelyAllowsUnclean(t *zkmeta.Topic) bool {
	if allowed, from := setting.Unclean(setting.Levels{Topic: t.Config.Payload}); from == setting.Topic {
		return allowed
	}
	if f.unseen == nil {
		f.unseen = new(len(f.settings().UnseenVoters()) > 0)
	}
	return f.allowsUnclean(t) && !*f.unseen
}

// minISR returns min.insync.replicas, or 0 if it is not known.
func (f *facts) minISR(p partition) int { return f.settings().MinISR(p.topic, p.Leader()) }
