package configkeys

import (
	"slices"
	"sync"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// topicKeysSince maps topic keys to the release that introduced them (spec/admin-api.md §7.4).
var topicKeysSince = map[string]kafka.ProtocolVersion{
	"message.format.version":                  {Major: 0, Minor: 1000},
	"message.timestamp.difference.max.ms":     {Major: 0, Minor: 1000},
	"message.timestamp.type":                  {Major: 0, Minor: 1000},
	"follower.replication.throttled.replicas": {Major: 0, Minor: 1001},
	"leader.replication.throttled.replicas":   {Major: 0, Minor: 1001},
	"min.compaction.lag.ms":                   {Major: 0, Minor: 1001},
	"message.downconversion.enable":           {Major: 2, Minor: 0},
	"max.compaction.lag.ms":                   {Major: 2, Minor: 3},
	"local.retention.bytes":                   {Major: 3, Minor: 6},
	"local.retention.ms":                      {Major: 3, Minor: 6},
	"message.timestamp.after.max.ms":          {Major: 3, Minor: 6},
	"message.timestamp.before.max.ms":         {Major: 3, Minor: 6},
	"remote.storage.enable":                   {Major: 3, Minor: 6},
	"compression.gzip.level":                  {Major: 3, Minor: 8},
	"compression.lz4.level":                   {Major: 3, Minor: 8},
	"compression.zstd.level":                  {Major: 3, Minor: 8},
	"remote.log.copy.disable":                 {Major: 3, Minor: 9},
	"remote.log.delete.on.disable":            {Major: 3, Minor: 9},
}

// TopicKeySince returns the release that introduced a topic key, or zero if all have it.
func TopicKeySince(name string) kafka.ProtocolVersion { return topicKeysSince[name] }

// ownTopicKeys are those that topics do not inherit.
var ownTopicKeys = []string{"follower.replication.throttled.replicas", "leader.replication.throttled.replicas",
	"remote.log.copy.disable", "remote.log.delete.on.disable", "remote.storage.enable"}

// OfTopics returns the configurations that topics of a release have, sorted.
func OfTopics(release kafka.ProtocolVersion) []string {
	names := slices.Clone(ownTopicKeys)
	for name := range byTopicKey() {
		names = append(names, name)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return release.Less(topicKeysSince[name]) })
	slices.Sort(names)
	return names
}

var byTopicKey = sync.OnceValue(func() map[string]Key {
	index := map[string]Key{}
	for _, k := range table {
		if k.Topic != "" {
			index[k.Topic] = k
		}
	}
	return index
})

// InheritedBy returns the broker key whose value applies where a topic does not set topicKey.
func InheritedBy(topicKey string) (Key, bool) {
	k, ok := byTopicKey()[topicKey]
	return k, ok
}

// Unit is a key for a duration in a unit larger than milliseconds.
type Unit struct {
	Name   string
	Millis int64
}

// Coarser returns the keys that stand in for a key in milliseconds that is not set, strongest first.
func Coarser(name string) []Unit {
	switch name {
	case "log.retention.ms":
		return []Unit{{"log.retention.minutes", 60_000}, {"log.retention.hours", 3_600_000}}
	case "log.roll.ms":
		return []Unit{{"log.roll.hours", 3_600_000}}
	case "log.roll.jitter.ms":
		return []Unit{{"log.roll.jitter.hours", 3_600_000}}
	}
	return nil
}
