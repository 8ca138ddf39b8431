package brokernode

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

// SettingsInForce returns what DescribeConfigs shows: the broker's settings, and
// every value that a flag, an option or its release makes differ from the default.
func (e *Broker) SettingsInForce() brokerport.Settings {
	o := e.Node.Options()
	values := map[string]any{
		"inter.broker.protocol.version":        o.Version,
		"replica.lag.time.max.ms":              o.ReplicaLagTimeMax.Milliseconds(),
		"replica.fetch.wait.max.ms":            o.ReplicaFetchWait.Milliseconds(),
		"controlled.shutdown.enable":           !o.ControlledShutdown.Disabled,
		"controlled.shutdown.max.retries":      o.ControlledShutdown.MaxRetries,
		"controlled.shutdown.retry.backoff.ms": o.ControlledShutdown.RetryBackoff.Milliseconds(),
		"log.dirs":                             strings.Join(e.plan.LogDirs, ","),
	}
	if e.zk.SessionTimeout != 0 {
		values["zookeeper.session.timeout.ms"] = e.zk.SessionTimeout.Milliseconds()
	}
	if o.Groups != nil {
		values[rebalanceDelay] = o.Groups.InitialRebalanceDelay.Milliseconds()
	}
	if e.candidate != nil {
		rules := e.candidate.Rules()
		values["unclean.leader.election.enable"] = rules.UncleanElection
		values["delete.topic.enable"] = rules.DeleteTopics
		values["auto.leader.rebalance.enable"] = rules.AutoRebalance
	}
	settings := e.plan.shown()
	if e.candidate == nil && settings[configkeys.NoCandidate] == "" {
		settings[configkeys.NoCandidate] = "true"
	}
	for name, value := range values {
		k, _ := configkeys.Find(name)
		text := fmt.Sprint(value)
		// Options allow what keys cannot express, such as less than a millisecond.
		if _, given := settings[name]; !given && text != k.Default && k.Check(text) == "" {
			settings[name] = text
		}
	}
	return settings
}
