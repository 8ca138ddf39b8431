package zkshell

import (
	"fmt"
	"path"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// meaning describes a payload in words. It returns "" for a path whose payload
// Kafka does not read. If Kafka cannot use the payload, only the error is valid.
func meaning(p string, data []byte) (string, error) {
	if tp, ok := zkpaths.ParsePartitionStatePath(p); ok {
		return stateMeaning(tp, data)
	}
	if topic, ok := zkpaths.ParseTopicPath(p); ok {
		return topicMeaning(topic, data)
	}
	if id, ok := zkpaths.ParseBrokerPath(p); ok {
		return brokerMeaning(id, data)
	}
	if entity, ok := ConfigEntity(p); ok {
		config, err := zkpaths.DecodeConfig(p, data)
		return humanize.Counted(len(config), "setting") + " for " + entity, err
	}
	switch path.Dir(p) {
	case zkpaths.DeleteTopics:
		return "asks the controller to delete the topic " + path.Base(p), nil
	case zkpaths.ConfigChanges:
		change, err := zkpaths.DecodeConfigChange(p, data)
		return "tells the brokers to read the settings for " + change.EntityPath, err
	case zkpaths.ISRNotifications:
		tps, err := zkpaths.DecodeISRNotification(p, data)
		return "tells the controller to read the ISR of " + names(tps, kafka.TopicPartition.String), err
	case zkpaths.LogDirNotifications:
		event, err := zkpaths.DecodeLogDirEvent(p, data)
		return fmt.Sprintf("tells the controller that a log directory of broker %d failed", event.Broker), err
	}
	return fixedPathMeaning(p, data)
}

func fixedPathMeaning(p string, data []byte) (string, error) {
	switch p {
	case zkpaths.Controller:
		c, err := zkpaths.DecodeController(data)
		if c.KRaftEpoch != zkpaths.NoKRaftEpoch {
			return fmt.Sprintf("the controller is KRaft node %d, with KRaft epoch %d", c.Broker, c.KRaftEpoch), err
		}
		return fmt.Sprintf("the controller is %d", c.Broker), err
	case zkpaths.ControllerEpoch:
		epoch, err := zkpaths.DecodeEpoch(data)
		return fmt.Sprintf("controller epoch %d", epoch), err
	case zkpaths.ClusterID:
		id, err := zkmeta.DecodeClusterID(data)
		return "cluster id " + id, err
	case zkpaths.PreferredElection:
		tps, err := zkpaths.DecodePreferredElection(data)
		return "asks the controller to elect the preferred leader of " + names(tps, kafka.TopicPartition.String), err
	case zkpaths.ReassignPartitions:
		moves, err := zkpaths.DecodeReassignments(data, true)
		return "asks the controller to move " + names(moves, func(m zkpaths.Reassignment) string {
			return m.Partition.String() + " to " + humanize.BrokerList(m.Replicas)
		}), err
	case zkpaths.ProducerIDBlock:
		block, ok, err := zkpaths.DecodeProducerBlock(data)
		if !ok {
			return "no producer ids have been allocated", err
		}
		return fmt.Sprintf("broker %d has the latest producer ids, %d to %d", block.Broker, block.Start, block.End), err
	case zkpaths.Feature:
		f, err := zkpaths.DecodeFeatures(data)
		if f.Status == zkpaths.FeaturesDisabled {
			return "feature versioning is disabled", err
		}
		return humanize.Counted(len(f.Features), "finalized feature"), err
	case zkpaths.Migration:
		m, err := zkpaths.DecodeMigration(data)
		return fmt.Sprintf("migration to KRaft by controller %d, at metadata offset %d", m.KRaftController, m.MetadataOffset), err
	}
	return "", nil
}

// ConfigEntity returns the entity, such as topics/orders, whose settings are at p.
func ConfigEntity(p string) (string, bool) {
	entity, ok := strings.CutPrefix(p, zkpaths.Config+"/")
	return entity, ok && strings.Count(entity, "/")%2 == 1 && !below(p, zkpaths.ConfigChanges)
}

func stateMeaning(tp kafka.TopicPartition, data []byte) (string, error) {
	s, err := zkpaths.DecodePartitionState(tp, data, 0)
	leader := fmt.Sprintf("leader %d", s.Leader)
	switch {
	case s.Leader < 0:
		leader = "no leader"
	case s.Recovery == kafka.Recovering:
		leader += " (recovering from an unclean election)"
	}
	return fmt.Sprintf("%s, epoch %d, ISR %s; controller epoch %d", leader, s.LeaderEpoch, humanize.BrokerList(s.ISR), s.ControllerEpoch), err
}

func topicMeaning(name string, data []byte) (string, error) {
	topic, err := zkpaths.DecodeTopic(name, data)
	var moves []string
	for _, a := range topic.Partitions {
		if a.Reassigning() {
			moves = append(moves, fmt.Sprintf("%s-%d (adding %s, removing %s)", name, a.Partition, humanize.BrokerList(a.Adding), humanize.BrokerList(a.Removing)))
		}
	}
	text := "topic with " + humanize.Counted(len(topic.Partitions), "partition")
	if moves != nil {
		text += "; reassigning " + humanize.List(moves)
	}
	return text, err
}

func brokerMeaning(id kafka.BrokerID, data []byte) (string, error) {
	b, err := registration.DecodeAnyBroker(id, data)
	text := fmt.Sprintf("broker %d at %s", id, names(b.Endpoints, zkpaths.FormatEndpoint))
	if b.Rack != "" {
		text += ", rack " + b.Rack
	}
	return text, err
}

func names[T any](items []T, name func(T) string) string {
	if len(items) == 0 {
		return "nothing"
	}
	return humanize.List(slicesx.Map(items, name))
}
