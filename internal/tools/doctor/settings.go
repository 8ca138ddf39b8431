package doctor

import (
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// century is a duration in milliseconds that Kafka can add to a timestamp without overflow.
const century = "3155760000000"

// keepingRecords has values under which no record is discarded. Removing one of these
// keys would apply the brokers' default, which may discard more than was meant.
var keepingRecords = map[string]string{
	"cleanup.policy":                 "",
	"delete.retention.ms":            century,
	"min.compaction.lag.ms":          century,
	"retention.bytes":                "-1",
	"retention.ms":                   "-1",
	"unclean.leader.election.enable": "false",
}

func findFatalSetting(c *check) {
	for _, bad := range groups(c.cluster.FatalSettings(), func(s zkmeta.FatalSetting) string { return s.Path }) {
		path := bad[0].Path
		if !c.holdsAt(path) {
			continue
		}
		who := "no Kafka broker will start again"
		if id, ok := zkpaths.ParseBrokerID(strings.TrimPrefix(path, zkpaths.ConfigBrokers+"/")); ok {
			who = humanize.Broker(id) + " will not start again"
		}
		if !slices.ContainsFunc(bad, c.cluster.SurelyStops) {
			who = "depending on the release, " + who
		}
		config := c.configAt(path)
		d := c.add(path, "%s, because of %s", who, strings.Join(slicesx.Map(bad, zkmeta.FatalSetting.String), ", and of ")).
			evidence(path, config.Stat, "a value that running brokers only log")
		if !slices.ContainsFunc(bad, c.cluster.SurelyStops) {
			d.Severity = report.Warning
		}
		c.repairSettings(d, config, bad)
	}
}

func (f *facts) configAt(path string) *zkmeta.Value[map[string]string] {
	if name, ok := strings.CutPrefix(path, zkpaths.ConfigBrokers+"/"); ok {
		return f.cluster.BrokerConfigs[name]
	}
	return &f.cluster.Topic(topicOf(path)).Config
}

func (c *check) repairSettings(d draft, config *zkmeta.Value[map[string]string], bad []zkmeta.FatalSetting) {
	const first = "before any broker is started or restarted, "
	if p := c.cluster.Problem(d.About); p != nil && p.Code != zkpaths.OK {
		how := "again, since ZooKeeper has failed to read the node"
		if p.Code == zkpaths.NoAuth {
			how = "with a login that may read the node"
		}
		d.remedy("", first+"run doctor "+how)
		return
	}
	if bad[0].Key == "" {
		d.remedy("", first+"print the node and delete it; no broker has used its settings", c.command("zk", "get", d.About), c.delete(d.About, config.Stat))
		return
	}
	fixed, changes := maps.Clone(config.Payload), []string(nil)
	for _, s := range bad {
		if value, ok := keepingRecords[s.Key]; ok {
			fixed[s.Key], changes = value, append(changes, "set "+s.Key+" to a value that keeps all records")
		} else {
			delete(fixed, s.Key)
			changes = append(changes, "take out "+s.Key)
		}
	}
	if mayLackSecret(fixed) {
		d.remedy("", first+`print the payload, correct it, and write it back with "zk set"; it may have secrets`, c.command("zk", "get", "--raw", d.About))
		return
	}
	d.remedy("", first+humanize.Series(changes)+"; the other settings stay, and you can then set what was meant",
		c.set(d.About, config.Stat, zkpaths.EncodeConfig(fixed)))
}

// mayLackSecret reports whether zkmeta may have blanked a part of a configuration, which writing it back would lose.
func mayLackSecret(config map[string]string) bool {
	for key, value := range config {
		if _, ofTopics := kafka.TopicConfigFor(key); key == "" || value == "" && !ofTopics {
			return true
		}
	}
	return false
}
