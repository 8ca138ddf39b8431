package retention

import (
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// DeletesMore reports whether retention may delete records under a topic's new settings that it keeps under the old
// ones. A key that the topic does not set has the brokers' value, which can be any.
func DeletesMore(before, after map[string]string) bool {
	if keepsAll(after) {
		return false
	}
	replacesDefault := !deletes(before) && deletes(after)
	if keepsAll(before) || replacesDefault {
		return true
	}
	return slices.ContainsFunc([]string{Time, Size}, func(key string) bool {
		return before[key] != after[key] && !NoLowerLimit(before[key], after[key])
	})
}

// MayDeleteMore reports whether DeletesMore can hold for any topic in which these keys are set and dropped.
func MayDeleteMore(set map[string]string, drop []string) bool {
	return !keepsAll(set) && slices.ContainsFunc([]string{Policy, Time, Size}, func(key string) bool {
		_, isSet := set[key]
		return isSet || slices.Contains(drop, key)
	})
}

// deletes reports whether a topic's own policy turns retention on.
func deletes(config map[string]string) bool {
	return slices.Contains(kafka.TopicConfig{}.Items(config[Policy]), "delete")
}

// keepsAll reports whether a topic's own policy turns retention off, as an empty one does too.
func keepsAll(config map[string]string) bool {
	_, isSet := config[Policy]
	return isSet && !deletes(config)
}

// NoLowerLimit compares two limits. A negative one means none, and an empty one is unknown.
func NoLowerLimit(was, is string) bool {
	next, err := strconv.ParseInt(strings.TrimSpace(is), 10, 64)
	if err != nil || next < 0 {
		return err == nil
	}
	old, err := strconv.ParseInt(strings.TrimSpace(was), 10, 64)
	return err == nil && old >= 0 && old <= next
}
