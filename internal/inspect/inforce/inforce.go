// Package inforce finds the value that a setting has in an inspected cluster. It gives the znodes and the brokers'
// answers to package setting, and says when they are not enough to know.
package inforce

import (
	"maps"
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Settings is what a tool knows about the settings of a cluster.
type Settings struct {
	Cluster *zkmeta.Cluster
	Answers *brokermeta.Cluster // nil unless the brokers were asked
	File    map[string]string   // stands for the file of each broker that has not answered
	Correct Correction          // nil if the znodes are taken to be in force
}

// Correction returns the min.insync.replicas that a leader applies to a topic, given the one that follows from the
// znodes. The two differ after a write without a notification. 0 means unknown.
type Correction func(t *zkmeta.Topic, leader kafka.BrokerID, stored int) int

// Value is the value of a key on one broker.
type Value struct {
	Text string
	From setting.Level
	// Guessed means that a file or znode that could not be seen may override it.
	Guessed bool
}

// Known returns the text, or "" if it is guessed.
func (v Value) Known() string {
	if v.Guessed {
		return ""
	}
	return v.Text
}

// Number returns a whole number, or 0 if it is guessed or invalid.
func (v Value) Number() (n int) {
	if text := v.Known(); text != "" {
		n, _ = strconv.Atoi(text)
	}
	return n
}

var levels = [...]setting.Level{brokermeta.FromFile: setting.File, brokermeta.FromDefault: setting.BuiltIn,
	brokermeta.FromAllBrokers: setting.Cluster, brokermeta.FromThisBroker: setting.Broker}

// OfTopic returns the value that a broker applies to a topic.
func (s Settings) OfTopic(t *zkmeta.Topic, broker kafka.BrokerID, key string) Value {
	v := s.Of(t.Config.Payload, broker, key)
	v.Guessed = v.Guessed || t.Config.Status != zkmeta.Present && t.Config.Status != zkmeta.Missing
	return v
}

// MinISR returns the min.insync.replicas that a leader applies to a topic, or 0 if it is not known.
func (s Settings) MinISR(t *zkmeta.Topic, leader kafka.BrokerID) int {
	stored := s.OfTopic(t, leader, setting.MinISRKey).Number()
	if s.Correct == nil {
		return stored
	}
	return s.Correct(t, leader, stored)
}

// Of returns the value that a broker applies to a topic with the given overrides, which may be nil. For
// kafka.NoLeader, that is the value of a broker without dynamic settings of its own.
func (s Settings) Of(overrides map[string]string, broker kafka.BrokerID, key string) Value {
	l, hidden := s.stored(broker)
	l.Topic = overrides
	text, from := setting.InForce(key, l)
	if inherited, ok := configkeys.InheritedBy(key); ok {
		key = inherited.Name
	}
	if b := s.Answers.Broker(broker); from != setting.Topic && b != nil && b.Settings.Value[key].Value != "" {
		answer := b.Settings.Value[key]
		return Value{Text: answer.Value, From: levels[answer.Source]}
	}
	return Value{text, from, from == setting.BuiltIn || from == setting.File && hidden}
}

// stored returns the levels of a broker without its answer, and whether one of their znodes is unreadable.
func (s Settings) stored(broker kafka.BrokerID) (l setting.Levels, hidden bool) {
	hidden = s.Cluster.Problem(zkpaths.ConfigBrokers) != nil
	read := func(entity string) map[string]string {
		config := s.Cluster.BrokerConfigs[entity]
		if config == nil {
			return nil
		}
		hidden = hidden || config.Status == zkmeta.Unusable
		return config.Payload
	}
	l = setting.Levels{Broker: read(strconv.Itoa(int(broker))), Cluster: read(zkpaths.DefaultEntity), File: s.File}
	return l, hidden
}

// Unclean reports whether the controller allows unclean elections for topics without a value of their own, unless
// one of UnseenVoters forbids them. If it is no broker, that takes all brokers (setting.UncleanForAll) and a pass
// over all partitions.
func (s Settings) Unclean() bool {
	if node := s.Cluster.Controller; node.Status == zkmeta.Present && !s.dedicated() {
		allowed, _ := kafka.ParseBool(s.Of(nil, node.Payload.Broker, setting.UncleanKey).Known())
		return allowed
	}
	allowed, _ := s.countVotes(false)
	return allowed
}

// UnseenVoters returns the brokers that are down, and whose files alone could keep a dedicated controller from an
// unclean election. It remembers those files, and no tool can ask for them.
func (s Settings) UnseenVoters() []kafka.BrokerID {
	if !s.dedicated() || !s.Unclean() {
		return nil
	}
	_, against := s.countVotes(true)
	return against
}

func (s Settings) dedicated() bool {
	node := s.Cluster.Controller
	return node.Status == zkmeta.Present && s.Cluster.Broker(node.Payload.Broker) == nil && node.Payload.KRaftEpoch < 0
}

// countVotes asks all brokers about unclean elections. downForbid is the guess for the files of those that are down.
func (s Settings) countVotes(downForbid bool) (allowed bool, against []kafka.BrokerID) {
	node, ids := s.Cluster.Controller, s.brokers()
	files, others := map[kafka.BrokerID]map[string]string{}, s.File
	for _, id := range ids {
		if value, known := s.Answers.Broker(id).Static(setting.UncleanKey); known {
			files[id] = map[string]string{setting.UncleanKey: value}
			// As run does, assume that a broker that has not answered is like the most cautious one that has.
			if allows, _ := kafka.ParseBool(value); !allows || len(files) == 1 {
				others = files[id]
			}
		}
	}
	brokers := make([]setting.Levels, len(ids))
	for i, id := range ids {
		l, hidden := s.stored(id)
		if hidden {
			return false, nil
		}
		switch {
		case files[id] != nil:
			l.File, l.Release = files[id], s.Answers.Broker(id).Release
		case downForbid && s.Cluster.Broker(id) == nil:
			l.File = map[string]string{setting.UncleanKey: "false"}
		default:
			l.File = others
		}
		brokers[i] = l
	}
	own, _ := s.stored(kafka.NoController)
	if node.Status == zkmeta.Present {
		own, _ = s.stored(node.Payload.Broker)
	}
	own.File = nil // it is the brokers'
	allowed, indexes := setting.UncleanForAll(own, brokers)
	return allowed, slicesx.Map(indexes, func(i int) kafka.BrokerID { return ids[i] })
}

// brokers returns those that are registered or have a replica.
func (s Settings) brokers() []kafka.BrokerID {
	ids := map[kafka.BrokerID]bool{}
	for _, b := range s.Cluster.Brokers {
		ids[b.ID] = true
	}
	for i := range s.Cluster.Topics {
		for _, p := range s.Cluster.Topics[i].Partitions {
			for _, id := range p.Replicas {
				ids[id] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(ids))
}
