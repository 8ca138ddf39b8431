package consumergroup

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

// The keys that other packages set or name.
const (
	ProtocolsKey  = configkeys.GroupProtocols
	BothProtocols = "classic,consumer" // the value that turns the protocol on

	HeartbeatKey          = "group.consumer.heartbeat.interval.ms"
	SessionKey            = "group.consumer.session.timeout.ms"
	AssignmentIntervalKey = "group.consumer.assignment.interval.ms"
)

const (
	regexRefreshKey = "group.consumer.regex.refresh.interval.ms"
	maxSizeKey      = "group.consumer.max.size"
	assignorsKey    = "group.consumer.assignors"
	migrationKey    = configkeys.GroupMigrationPolicy
)

// assignorClasses has the names that Kafka 3.9 requires and Kafka 4 still accepts.
var assignorClasses = map[string]string{
	"org.apache.kafka.coordinator.group.assignor.UniformAssignor": Uniform,
	"org.apache.kafka.coordinator.group.assignor.RangeAssignor":   Range,
}

// Keys is a broker's configuration.
type Keys map[string]string

// Wanted reports whether the keys ask for the protocol.
func (k Keys) Wanted() bool { return slices.Contains(k.protocols(), "consumer") }

func (k Keys) protocols() []string { return items(k[ProtocolsKey]) }

func items(list string) []string {
	var all []string
	for item := range strings.SplitSeq(list, ",") {
		if item = strings.TrimSpace(item); item != "" {
			all = append(all, item)
		}
	}
	return all
}

// Config returns the protocol's settings, or nil unless it is wanted. The warnings are about values
// that Kafka acts on and emulated brokers do not.
func (k Keys) Config() (c *Config, warnings []string, err error) {
	warnings = k.unsupported()
	if !k.Wanted() {
		return nil, append(warnings, k.idle()...), nil
	}
	c = new(DefaultConfig())
	if err := k.readInto(c); err != nil {
		return nil, nil, err
	}
	if policy, given := k[migrationKey]; given && !strings.EqualFold(strings.TrimSpace(policy), "disabled") {
		warnings = append(warnings, fmt.Sprintf("%s=%s acts as disabled here: a group changes its protocol only while it has no members", migrationKey, policy))
	}
	return c, warnings, c.Check()
}

// idle returns a warning for each key that is set although the protocol is off.
func (k Keys) idle() (warnings []string) {
	for _, key := range []string{AssignmentIntervalKey, assignorsKey, HeartbeatKey, maxSizeKey, migrationKey, regexRefreshKey, SessionKey} {
		if _, given := k[key]; given {
			warnings = append(warnings, fmt.Sprintf("%s has no effect without %s=%s", key, ProtocolsKey, BothProtocols))
		}
	}
	return warnings
}

// unsupported returns a warning for each protocol that Kafka has and emulated brokers lack.
func (k Keys) unsupported() (warnings []string) {
	for _, name := range k.protocols() {
		if name == "share" || name == "streams" {
			warnings = append(warnings, fmt.Sprintf("%s names %s, which has no effect: emulated brokers have no %[2]s groups", ProtocolsKey, name))
		}
	}
	return warnings
}

// readInto replaces the fields of c whose keys are set.
func (k Keys) readInto(c *Config) error {
	var err error
	number := func(key string, fallback int64) int64 {
		text, given := k[key]
		if !given {
			return fallback
		}
		n, bad := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
		if bad != nil || n < 0 {
			err = fmt.Errorf("%s=%q is no whole number from 0 to 2147483647; correct it, or remove it to get the default", key, text)
		}
		return n
	}
	millis := func(key string, field *time.Duration) {
		*field = time.Duration(number(key, field.Milliseconds())) * time.Millisecond
	}
	millis(HeartbeatKey, &c.HeartbeatInterval)
	millis(SessionKey, &c.SessionTimeout)
	millis(AssignmentIntervalKey, &c.AssignmentInterval)
	millis(regexRefreshKey, &c.RegexRefresh)
	c.MaxSize = int(number(maxSizeKey, int64(c.MaxSize)))
	if list, given := k[assignorsKey]; given {
		c.Assignors = items(list)
		for i, name := range c.Assignors {
			if short, isClass := assignorClasses[name]; isClass {
				c.Assignors[i] = short
			}
		}
	}
	return err
}
