package brokerport

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Brokers create topics directly in ZooKeeper, and the controller's watches find them (spec/admin-api.md §8).

// topicToCreate returns the topic that is created when a client asks for name.
func (s Settings) topicToCreate(name string) events.NewTopic {
	switch name {
	case groups.Topic:
		return s.OffsetsTopic()
	case kafka.TransactionTopic:
		return s.TransactionTopic()
	}
	factor := min(s.number("default.replication.factor"), math.MaxInt16)
	return events.NewTopic{Name: name, Partitions: int32(s.number("num.partitions")), ReplicationFactor: int16(factor)}
}

// AutoTopic returns the template for automatically created topics, without a name.
// It returns nil if auto.create.topics.enable is false.
func (s Settings) AutoTopic() *events.NewTopic {
	if !s.bool("auto.create.topics.enable") {
		return nil
	}
	return new(s.topicToCreate(""))
}

// OffsetsTopic returns the template for __consumer_offsets.
func (s Settings) OffsetsTopic() events.NewTopic {
	return events.NewTopic{Name: groups.Topic, Partitions: int32(s.number("offsets.topic.num.partitions")),
		ReplicationFactor: int16(s.number("offsets.topic.replication.factor")),
		Configs: map[string]string{"cleanup.policy": "compact", "compression.type": "producer",
			"segment.bytes": strconv.FormatInt(s.number("offsets.topic.segment.bytes"), 10)}}
}

// TransactionTopic returns the template for __transaction_state.
func (s Settings) TransactionTopic() events.NewTopic {
	return events.NewTopic{Name: kafka.TransactionTopic, Partitions: int32(s.number("transaction.state.log.num.partitions")),
		ReplicationFactor: int16(s.number("transaction.state.log.replication.factor")),
		Configs: map[string]string{"cleanup.policy": "compact", "compression.type": "uncompressed", "unclean.leader.election.enable": "false",
			"min.insync.replicas": strconv.FormatInt(s.number("transaction.state.log.min.isr"), 10),
			"segment.bytes":       strconv.FormatInt(s.number("transaction.state.log.segment.bytes"), 10)}}
}

// ForBrokers returns the settings with defaults under which n brokers can create the internal topics,
// and go on with transactions after losing one of two.
func (s Settings) ForBrokers(n int) Settings {
	out := Settings{}
	if n < 3 {
		out["offsets.topic.replication.factor"], out["transaction.state.log.replication.factor"] = strconv.Itoa(n), strconv.Itoa(n)
	}
	maps.Copy(out, s)
	if _, given := s["transaction.state.log.min.isr"]; !given && out.number("transaction.state.log.replication.factor") < 3 {
		out["transaction.state.log.min.isr"] = "1"
	}
	return out
}

// asker is the request for which a topic is created.
type asker struct {
	request  kmsg.Key
	clientID string
}

// reportCreation is called before a topic is created, and end afterwards.
func (p *Port) reportCreation(topic string, by asker) (end func(created bool)) {
	if p.creating == nil {
		return func(bool) {}
	}
	return p.creating(topic, by.request.Name(), by.clientID)
}

// createTopic creates a topic and returns the code for the client: LEADER_NOT_AVAILABLE if it
// now exists but is not yet in the cache. client is nil for a topic that the broker itself needs.
func (p *Port) createTopic(ctx context.Context, name string, by asker, client *wire.Request) kafka.ErrorCode {
	t := p.settings.topicToCreate(name)
	if p.replicates && name != groups.Topic && name != kafka.TransactionTopic {
		t.ReplicationFactor = int16(max(1, min(3, len(p.node.Metadata().Brokers()))))
	}
	if p.underKRaft() {
		end := p.reportCreation(name, by)
		end(p.createInKRaft(ctx, t, client))
		return kafka.UnknownTopicOrPartition
	}
	err := p.withZooKeeper(ctx, func() error { return p.writeTopic(ctx, t, by) })
	code := apierror.RowOf(err).Error
	switch code {
	case kafka.NoError:
		if client != nil {
			client.Bill.MutateUnasked(int(t.Partitions))
		}
		p.log.WithFields(logrus.Fields{"topic": name, "partitions": t.Partitions, "replication_factor": t.ReplicationFactor}).Info("topic created for a client")
		return kafka.LeaderNotAvailable
	case kafka.TopicAlreadyExists:
		return kafka.LeaderNotAvailable
	case kafka.InvalidReplicationFactor:
		p.explainTooFewBrokers(by.clientID, name, t.ReplicationFactor)
		return code
	}
	if ctx.Err() == nil {
		p.log.WithFields(logrus.Fields{"topic": name, "error": err}).Warn("a topic that a client asked for was not created")
	}
	return code
}

// writeTopic validates and writes a topic. An error wraps the code to answer.
func (p *Port) writeTopic(ctx context.Context, t events.NewTopic, by asker) error {
	// Existence is checked first: a broker that has just started knows no topics and no
	// brokers, and clients give up on a topic after INVALID_REPLICATION_FACTOR.
	known := p.node.Metadata().Brokers()
	planner, err := adminzk.TopicPlanner(ctx, p.store, t.Name, known, p.draw)
	if err != nil {
		return err
	}
	o := p.node.Options()
	// A request that has waited for a new session can overtake the broker's registration. From 2.8 on, Kafka counts
	// the brokers in its metadata cache, registered or not. Earlier releases read ZooKeeper, and so use no dead broker.
	if o.Release.Less(kafka.V2_8IV0) {
		known = slicesx.Filter(known, func(b kafka.Broker) bool { return b.ID == o.ID })
	}
	planner.Brokers = fillUp(planner.Brokers, known, int(t.ReplicationFactor))
	if t.Name == groups.Topic && o.Release.Less(kafka.V0_11_0IV0) { // later releases wait for enough brokers
		t.ReplicationFactor = int16(min(int(t.ReplicationFactor), len(planner.Brokers)))
	}
	if internalTopic(t.Name) && p.spare != nil {
		planner.Brokers = fillUp(planner.Brokers, p.spare(), int(t.ReplicationFactor))
	}
	topic := zkpaths.Topic{Version: zkpaths.TopicVersion(o.Release)}
	if topic.Partitions, err = planner.Topic(t); err != nil {
		return err
	}
	if o.Version.AtLeast(kafka.V2_8IV0) {
		topic.ID = p.topicID()
	}
	end := p.reportCreation(t.Name, by)
	err = adminzk.CreateTopic(ctx, adminzk.Guard{Store: p.store}, t.Name, topic, t.Configs, p.topicID())
	end(err == nil)
	if _, kraft := errors.AsType[*adminzk.KRaftError](err); kraft { // the client retries, perhaps at a broker that can create it
		return apierror.New(kafka.UnknownTopicOrPartition, "%v", err)
	}
	return err
}

// fillUp adds spare brokers to the live ones until there are n. It adds no more, so that each partition
// gets a replica on every live broker.
func fillUp(live, spare []kafka.Broker, n int) []kafka.Broker {
	for _, s := range spare {
		if len(live) < n && !slices.ContainsFunc(live, func(b kafka.Broker) bool { return b.ID == s.ID }) {
			live = append(live, s)
		}
	}
	return live
}
