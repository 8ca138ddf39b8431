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

// findFatalSetting judges the strings of topics and brokers. In other configurations, it sees only the values that are not strings.
func findFatalSetting(c *check) {
	all := slices.Concat(c.cluster.FatalSettings(), c.answers.FatalSettings(c.cluster), c.otherUnquoted)
	for _, bad := range groups(all, func(s zkmeta.FatalSetting) string { return s.Path }) {
		path := bad[0].Path
		if !c.holdsAt(path) {
			continue
		}
		config, unquoted := c.configOf(bad)
		who := "no Kafka broker will start again"
		if id, ok := zkpaths.ParseBrokerID(strings.TrimPrefix(path, zkpaths.ConfigBrokers+"/")); ok && unquoted == nil {
			who = humanize.Broker(id) + " will not start again"
		}
		if bad[0].Brokers != nil { // it is the only one, since it comes after the znode's other settings
			who = humanize.Brokers(bad[0].Brokers) + " will not start again"
		}
		if !slices.ContainsFunc(bad, c.cluster.SurelyStops) {
			who = "depending on the release, " + who
		}
		d := c.add(path, "%s, because of %s", who, strings.Join(slicesx.Map(bad, zkmeta.FatalSetting.String), ", and of ")).
			evidence(path, config.Stat, "a value that running brokers only log")
		if !slices.ContainsFunc(bad, c.cluster.SurelyStops) {
			d.Severity = report.Warning
		}
		c.repairSettings(d, config, unquoted, bad)
	}
}

// configOf returns the znode of some fatal settings. If it has unquoted values, it has no payload.
func (f *facts) configOf(bad []zkmeta.FatalSetting) (config *zkmeta.Value[map[string]string], unquoted *zkmeta.UnquotedConfig) {
	for _, s := range bad {
		if u := s.Unquoted; u != nil {
			return &zkmeta.Value[map[string]string]{Stat: u.Stat}, u
		}
	}
	if name, ok := strings.CutPrefix(bad[0].Path, zkpaths.ConfigBrokers+"/"); ok {
		return f.cluster.BrokerConfigs[name], nil
	}
	return &f.cluster.Topic(topicOf(bad[0].Path)).Config, nil
}

func (c *check) repairSettings(d draft, config *zkmeta.Value[map[string]string], unquoted *zkmeta.UnquotedConfig, bad []zkmeta.FatalSetting) {
	const first = "before any broker is started or restarted, "
	if p := c.cluster.Problem(d.About); p != nil && p.Code != zkpaths.OK {
		how := "again, since ZooKeeper has failed to read the node"
		if p.Code == zkpaths.NoAuth {
			how = "with a login that may read the node"
		}
		d.remedy("", first+"run doctor "+how)
		return
	}
	if bad[0].OfName() {
		d.remedy("", first+"print the node and delete it; no broker has used its settings", c.command("zk", "get", d.About), c.delete(d.About, config.Stat))
		return
	}
	// Without the key, a topic gives up its remote records. It has none if no broker has tiered storage.
	if lacking := bad[len(bad)-1].Brokers; lacking != nil && len(kafka.Without(c.eligible.BrokerIDs(), lacking)) > 0 {
		if len(bad) == 1 {
			d.remedy("", first+"set up tiered storage in the server.properties of "+humanize.Brokers(lacking)+
				"; take out "+kafka.RemoteStorage+" instead only if no broker has tiered storage, since the topic would LOSE its remote records")
			return
		}
		bad = bad[:len(bad)-1] // the next run reports it alone
	}
	byHand := func(more string) {
		d.remedy("", first+`print the payload, correct it, and write it back with "zk set"`+more+NotAppliedCaution(d.About),
			c.command("zk", "get", "--raw", d.About), editByHand(d.About))
	}
	// No command is safe for an unquoted value. Whether brokers start on the corrected payload depends on its other keys
	// and on their server.properties, and they have applied none of it yet.
	if unquoted != nil && unquoted.Secret {
		byHand(mayHaveSecrets + needsQuotes)
		return
	}
	if unquoted != nil {
		byHand(needsQuotes)
		return
	}
	fixed, changes := corrected(config.Payload, bad)
	if mayLackSecret(fixed) {
		byHand(mayHaveSecrets)
		return
	}
	d.remedy("", first+humanize.Series(changes)+"; the other settings stay, and you can then set what was meant"+NotAppliedCaution(d.About),
		c.set(d.About, config.Stat, zkpaths.EncodeConfig(fixed)))
}

// Clauses of a repair by hand. Brokers exit over a byte rate of "1024.0" too.
const (
	mayHaveSecrets = "; it may have secrets"
	needsQuotes    = `; each setting needs a valid value in quotes, such as "1024" and not "1024.0"; doctor cannot check every value`
)

// NotAppliedCaution returns the last clause of a repair of a topic's or broker's configuration, or "" for another znode.
// One fatal setting or stray comma can hold back all settings of its znode, which then take effect with the repair.
func NotAppliedCaution(path string) string {
	if !strings.HasPrefix(path, zkpaths.ConfigTopics+"/") && !strings.HasPrefix(path, zkpaths.ConfigBrokers+"/") {
		return ""
	}
	return "; read all the znode's values first, since brokers may not have applied them yet: " +
		"a short retention or an unclean election can DELETE records"
}

// corrected returns a configuration without its bad strings, and the changes in words.
func corrected(config map[string]string, bad []zkmeta.FatalSetting) (fixed map[string]string, changes []string) {
	fixed = maps.Clone(config)
	for _, s := range bad {
		if keeping, affectsRecords := keepingRecords[s.Key]; affectsRecords {
			fixed[s.Key] = keeping
			changes = append(changes, "set "+s.Key+" to a value that keeps all records")
		} else {
			delete(fixed, s.Key)
			changes = append(changes, "take out "+s.Key)
		}
	}
	return fixed, changes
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
