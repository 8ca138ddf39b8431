package zkmeta

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// TieredSystem is the broker key without which a broker does not start if a topic has tiered storage.
const TieredSystem = "remote.log.storage.system.enable"

// FatalSetting is a value below /config over which a broker exits at startup.
// A running broker only logs it, so it stays unnoticed until the next restart.
type FatalSetting struct {
	Path string
	Key  string // "" if the name of the znode is at fault; see OfName
	Why  string // may quote the value

	// Only the releases from Since and below Before exit. Zero is no bound.
	Since, Before kafka.ProtocolVersion

	Unquoted *UnquotedConfig // the znode, if the value is not a JSON string

	// Brokers is set for a valid value that contradicts server.properties. It has those that are known to exit.
	Brokers []kafka.BrokerID
}

// OfName reports whether the name of the znode is at fault, and none of its values.
func (s FatalSetting) OfName() bool { return s.Key == "" && s.Unquoted == nil }

// FatalSettings returns the fatal settings of all topics and brokers that could be
// read, sorted by path and key. Not all of them stop every release; see Stops.
func (c *Cluster) FatalSettings() (all []FatalSetting) {
	for name, config := range c.BrokerConfigs {
		all = append(all, FatalSettingsAt(zkpaths.ConfigBrokers+"/"+name, config.Payload)...)
	}
	for i := range c.Topics {
		if t := &c.Topics[i]; len(t.Config.Payload) > 0 {
			all = append(all, FatalSettingsAt(zkpaths.TopicConfigPath(t.Name), t.Config.Payload)...)
		}
	}
	for _, p := range c.Problems {
		if u := p.Unquoted; u != nil { // the znode has no decoded payload, so its strings were not checked above
			all = append(all, u.fatalSettings()...)
			all = append(all, slices.DeleteFunc(FatalSettingsAt(p.Path, u.Strings), FatalSetting.OfName)...)
		}
	}
	slices.SortStableFunc(all, func(a, b FatalSetting) int { return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Key, b.Key)) })
	return all
}

// FatalSettingsAt returns the fatal settings of one configuration znode, sorted by key.
// Kafka ignores keys that it does not know, and drops most invalid values of brokers.
func FatalSettingsAt(p string, config map[string]string) (all []FatalSetting) {
	check := checkTopicSetting
	switch dir, name := path.Split(p); dir {
	case zkpaths.ConfigTopics + "/":
	case zkpaths.ConfigBrokers + "/":
		if _, err := strconv.ParseInt(strings.TrimSpace(name), 10, 32); err != nil && name != zkpaths.DefaultEntity {
			return []FatalSetting{{Path: p, Why: "the name is neither a broker id nor " + zkpaths.DefaultEntity}}
		}
		check = func(key, value string) FatalSetting {
			return checkBrokerSetting(key, value, name == zkpaths.DefaultEntity)
		}
	default:
		return nil
	}
	for key, value := range config {
		if s := check(key, value); s.Why != "" {
			s.Path, s.Key = p, key
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b FatalSetting) int { return cmp.Compare(a.Key, b.Key) })
	return all
}

// Affects reports whether a broker reads the setting. Each broker reads those of
// all topics, also of the topics of which it has no replica, and decodes those of all brokers.
func (s FatalSetting) Affects(id kafka.BrokerID) bool {
	if s.Brokers != nil {
		return slices.Contains(s.Brokers, id)
	}
	name, ofBroker := strings.CutPrefix(s.Path, zkpaths.ConfigBrokers+"/")
	only, isID := zkpaths.ParseBrokerID(name)
	return s.Unquoted != nil || !ofBroker || !isID || only == id
}

// Stops reports whether brokers of a release exit over the setting.
func (s FatalSetting) Stops(release kafka.ProtocolVersion) bool {
	return release.AtLeast(s.Since) && (s.Before == kafka.ProtocolVersion{} || release.Less(s.Before))
}

// SurelyStops reports whether the setting stops every release that the cluster may run.
func (c *Cluster) SurelyStops(s FatalSetting) bool {
	oldest := kafka.V0_10_2IV0
	for _, b := range c.Brokers {
		if b.Status == Present && b.Payload.Version >= 5 {
			oldest = kafka.V2_7IV0
		}
	}
	return s.Stops(oldest) && s.Stops(kafka.V3_9IV0)
}

// Releases returns a phrase such as "from Kafka 3.3 on", or "" if all releases from 0.10.2 exit.
func (s FatalSetting) Releases() string {
	name := func(v kafka.ProtocolVersion) string { return strings.TrimSuffix(v.String(), "-IV0") }
	switch {
	case s.Before != kafka.ProtocolVersion{}:
		return "before Kafka " + name(s.Before)
	case kafka.V0_10_2IV0.Less(s.Since):
		return "from Kafka " + name(s.Since) + " on"
	}
	return ""
}

// String returns the key and what is wrong with it, without the path.
func (s FatalSetting) String() string {
	text := strings.TrimPrefix(s.Key+": "+s.Why, ": ")
	if releases := s.Releases(); releases != "" {
		text += " (" + releases + ")"
	}
	return text
}

func checkTopicSetting(key, value string) FatalSetting {
	why, since := configkeys.CheckStoredTopicValue(key, value)
	return FatalSetting{Why: why, Since: since}
}

// checkBrokerSetting knows the values that get past the validation with which a broker drops the others.
func checkBrokerSetting(key, value string, ofAll bool) FatalSetting {
	known, _ := configkeys.Find(key)
	_, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	switch {
	case known.Traits&configkeys.Throttle != 0 && err != nil && !ofAll:
		s := FatalSetting{Why: fmt.Sprintf("%q is not a whole number of bytes per second", value), Before: kafka.V3_9IV0}
		if key == "replica.alter.log.dirs.io.max.bytes.per.second" {
			s.Since = kafka.V1_1IV0
		}
		return s
	case err == nil && key == "log.flush.interval.ms":
		// It has no bound until it becomes the default of the topics.
		return FatalSetting{Why: checkTopicSetting(known.Topic, value).Why, Since: kafka.V1_1IV0}
	}
	return FatalSetting{}
}
