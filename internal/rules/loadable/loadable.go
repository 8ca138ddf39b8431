// Package loadable says whether Kafka's brokers can load a topic's configuration.
//
// A broker that cannot load it fails each LeaderAndIsr that names the topic, also for other topics, and does not start
// again. Kafka checks a configuration with the broker's own code. We accept what emulated brokers can load, which is
// more, so whoever writes a configuration in place of a broker must check it here too.
package loadable

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const formatKey = "message.format.version"

// Broker is a broker of Kafka that has told its release.
type Broker struct {
	ID      kafka.BrokerID
	Release kafka.ProtocolVersion
	Levels  func() setting.Levels // its settings, which few checks need
}

// WhyNot says why a broker cannot load a topic's new configuration, or returns "". before is nil for a new topic.
// It judges only the keys that change, so that one wrong value does not block the repair of another. It calls
// brokers only if the verdict depends on them.
func WhyNot(brokers func() []Broker, before, after map[string]string) string {
	c := change{brokers, before, after}
	return cmp.Or(c.checkLengths(), c.checkFormat(), c.checkLocalRetention("retention.bytes"), c.checkLocalRetention("retention.ms"))
}

type change struct {
	brokers       func() []Broker
	before, after map[string]string
}

func (c change) keeps(key string) bool { return c.before[key] == c.after[key] }

// checkLengths refuses a value that grows beyond a string of Kafka's protocol, as a list of throttled replicas can.
// Brokers could no longer describe the topic's settings.
func (c change) checkLengths() string {
	for _, key := range slices.Sorted(maps.Keys(c.after)) {
		if len(c.after[key]) > max(len(c.before[key]), math.MaxInt16) {
			return fmt.Sprintf("configuration %s: the value would exceed the %d bytes that Kafka's protocol can carry; shorten it", key, math.MaxInt16)
		}
	}
	return ""
}

// checkFormat refuses a message format that Kafka does not know, or that is newer than a broker's release. The
// protocol version does not matter: a broker loads a format that is newer than that, and ignores it.
func (c change) checkFormat() string {
	value, set := c.after[formatKey]
	if !set || c.keeps(formatKey) {
		return ""
	}
	format, exists := parseFormat(value)
	for _, b := range c.brokers() {
		if !exists {
			return fmt.Sprintf("configuration %s: Kafka's brokers cannot load %q; leave the key out, or give a release such as 0.10.2 or 2.4",
				formatKey, value)
		}
		if b.Release.Less(format) {
			return fmt.Sprintf("configuration %s: broker %d is Kafka %s, and cannot load the newer %q; leave the key out, or give %[3]s or older",
				formatKey, b.ID, ShortName(b.Release), value)
		}
	}
	return ""
}

// ShortName returns 2.8 for 2.8-IV1.
func ShortName(v kafka.ProtocolVersion) string {
	short, _, _ := strings.Cut(v.String(), "-")
	return short
}

// parseFormat looks a message format up by its exact name, as Kafka does. ParseProtocolVersion also takes 0.10.
func parseFormat(value string) (_ kafka.ProtocolVersion, exists bool) {
	name := configkeys.MessageFormatName(strings.TrimSpace(value))
	if slices.Contains([]string{"0.8.0", "0.8.1", "0.8.2", "0.9.0"}, name) { // they have no name with IV
		return kafka.V0_9_0, true
	}
	v, err := kafka.ParseProtocolVersion(name)
	if err != nil || v == kafka.V0_9_0 {
		return v, false
	}
	return v, name == ShortName(v) || name == v.String()
}

// checkLocalRetention refuses a local retention that Kafka 3.0 to 3.5 take for longer than the whole retention, which
// key names. They compare the two even without tiered storage. Older releases ignore the local one.
func (c change) checkLocalRetention(key string) string {
	const sameAsWhole, unlimited = -2, -1
	local, err := strconv.ParseInt(strings.TrimSpace(c.after["local."+key]), 10, 64)
	unchanged := c.keeps(key) && c.keeps("local."+key)
	if err != nil || local == sameAsWhole || unchanged {
		return ""
	}
	for _, b := range c.brokers() {
		release := b.Release
		if release.Major != 3 || release.Minor > 5 {
			continue
		}
		levels := b.Levels()
		levels.Topic = c.after
		inForce, _ := setting.InForce(key, levels)
		whole, err := strconv.ParseInt(inForce, 10, 64)
		if err != nil {
			continue
		}
		if key == "retention.ms" {
			whole = max(whole, unlimited) // a broker's file may have any negative time
		}
		isGreater := local > whole // also if the whole retention is unlimited
		onlyLocalIsUnlimited := local == unlimited && whole != unlimited
		if isGreater || onlyLocalIsUnlimited {
			return fmt.Sprintf("configuration local.%s: broker %d is Kafka %s, and cannot load %d while %[1]s is %[5]d; "+
				"leave the key out, or give %[1]s the same value", key, b.ID, ShortName(release), local, whole)
		}
	}
	return ""
}
