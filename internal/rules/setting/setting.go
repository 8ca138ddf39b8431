// Package setting says which value of a configuration key is in force. The controller and all tools ask it, so that
// they agree.
package setting

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// MinISRKey is the smallest ISR with which a leader accepts writes with acks=all. Each leader applies its own value.
const MinISRKey = "min.insync.replicas"

// Level is a place where a key can be set. A higher one wins.
type Level uint8

// The levels.
const (
	BuiltIn Level = iota // Kafka's default
	File                 // server.properties
	Cluster              // /config/brokers/<default>
	Broker               // /config/brokers/ID
	Topic                // /config/topics/NAME
)

// Levels is what one broker sees at each level. Any map may be nil.
type Levels struct {
	Topic, Broker, Cluster, File map[string]string

	Release kafka.ProtocolVersion // of the broker; zero stands for 3.9
}

// InForce returns the value of a key and the level that it comes from. The key may have the topic's name or the
// broker's, such as cleanup.policy or log.cleanup.policy.
//
// A broker ignores a value below /config/brokers if it is invalid, if the key is not dynamic, or if the broker is
// older than 1.1 (DynamicBrokerConfig.fromPersistentProps). It does not ignore an invalid value of a topic, so the
// caller gets that as it is.
func InForce(key string, l Levels) (value string, from Level) {
	k, ok := configkeys.InheritedBy(key)
	if !ok {
		k, ok = configkeys.OfKafka(key)
	}
	if !ok { // topics do not inherit it, or Kafka does not know it
		own, _ := kafka.TopicConfigFor(key)
		k = configkeys.Key{Name: key, Topic: key, Default: own.Default}
	}
	if value := strings.TrimSpace(l.Topic[k.Topic]); value != "" {
		return value, Topic
	}
	if k.Is(configkeys.Dynamic) && cmp.Or(l.Release, kafka.V3_9IV0).AtLeast(kafka.V1_1IV0) {
		if value := strings.TrimSpace(l.Broker[k.Name]); value != "" && k.Check(value) == "" {
			return value, Broker
		}
		if value := strings.TrimSpace(l.Cluster[k.Name]); value != "" && k.Check(value) == "" {
			return value, Cluster
		}
	}
	if value := withUnits(k.Name, func(name string) string { return strings.TrimSpace(l.File[name]) }); value != "" {
		return value, File
	}
	return cmp.Or(withUnits(k.Name, func(name string) string { return Default(name, l.Release) }), k.Default), BuiltIn
}

// withUnits returns the value of a key, or else that of a key that stands in for it, such as log.retention.hours.
func withUnits(key string, get func(key string) string) string {
	if value := get(key); value != "" {
		return value
	}
	for _, unit := range configkeys.Coarser(key) {
		if n, err := strconv.ParseInt(get(unit.Name), 10, 32); err == nil {
			return strconv.FormatInt(max(n*unit.Millis, -1), 10)
		}
	}
	return ""
}

// Default returns the default of a broker's key in a release, or in 3.9 if release is zero. It
// knows the changes that bear on elections and deletions, and has 3.9's value for other keys.
func Default(key string, release kafka.ProtocolVersion) string {
	switch release = cmp.Or(release, kafka.V3_9IV0); {
	case key == UncleanKey && release.Less(kafka.V0_11_0IV0):
		return "true"
	case key == "delete.topic.enable" && release.Less(kafka.V1_0IV0):
		return "false"
	}
	known, _ := configkeys.OfKafka(key)
	return known.Default
}
