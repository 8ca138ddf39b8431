package doctor

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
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

// valueKeepingRecords is keepingRecords for a key of a topic, or for the brokers' key that it inherits.
func valueKeepingRecords(key string) (value string, ok bool) {
	ofBrokers, _ := configkeys.Find(key)
	value, ok = keepingRecords[cmp.Or(ofBrokers.Topic, key)]
	return value, ok
}

// findFatalSetting judges the strings of topics and brokers. In other configurations, it sees only the values that are not strings.
func findFatalSetting(c *check) {
	for _, bad := range groups(slices.Concat(c.cluster.FatalSettings(), c.otherUnquoted), func(s zkmeta.FatalSetting) string { return s.Path }) {
		path := bad[0].Path
		if !c.holdsAt(path) {
			continue
		}
		config, unquoted := c.configOf(bad)
		who := "no Kafka broker will start again"
		if id, ok := zkpaths.ParseBrokerID(strings.TrimPrefix(path, zkpaths.ConfigBrokers+"/")); ok && unquoted == nil {
			who = humanize.Broker(id) + " will not start again"
		}
		if !slices.ContainsFunc(bad, c.cluster.SurelyStops) {
			who = "depending on the release, " + who
		}
		d := c.add(path, "%s, because of %s", who, strings.Join(slicesx.Map(bad, zkmeta.FatalSetting.String), ", and of ")).
			evidence(path, config.Stat, "a value that running brokers only log")
		if !slices.ContainsFunc(bad, c.cluster.SurelyStops) {
			d.Severity = report.Warning
		}
		c.repairSettings(d, config, bad)
	}
}

// configOf returns the znode of some fatal settings. If it has unquoted values, the payload has only its strings.
func (f *facts) configOf(bad []zkmeta.FatalSetting) (config *zkmeta.Value[map[string]string], unquoted *zkmeta.UnquotedConfig) {
	for _, s := range bad {
		if u := s.Unquoted; u != nil {
			return &zkmeta.Value[map[string]string]{Payload: u.Strings, Stat: u.Stat}, u
		}
	}
	if name, ok := strings.CutPrefix(bad[0].Path, zkpaths.ConfigBrokers+"/"); ok {
		return f.cluster.BrokerConfigs[name], nil
	}
	return &f.cluster.Topic(topicOf(bad[0].Path)).Config, nil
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
	if bad[0].OfName() {
		d.remedy("", first+"print the node and delete it; no broker has used its settings", c.command("zk", "get", d.About), c.delete(d.About, config.Stat))
		return
	}
	fixed, changes := corrected(config.Payload, bad)
	hasSecret := slices.ContainsFunc(bad, func(s zkmeta.FatalSetting) bool { return s.Unquoted != nil && s.Unquoted.Secret })
	if hasSecret || mayLackSecret(fixed) {
		d.remedy("", first+`print the payload, correct it, and write it back with "zk set"; it may have secrets`+quotesCaution(bad),
			c.command("zk", "get", "--raw", d.About))
		return
	}
	d.remedy("", first+humanize.Series(changes)+"; the other settings stay, and you can then set what was meant",
		c.set(d.About, config.Stat, zkpaths.EncodeConfig(fixed)))
}

// corrected returns a configuration without its fatal settings, and the changes in words.
// No broker has applied an unquoted value yet, so quotes around a short retention would delete records.
func corrected(config map[string]string, bad []zkmeta.FatalSetting) (fixed map[string]string, changes []string) {
	fixed = map[string]string{}
	maps.Copy(fixed, config)
	for _, s := range bad {
		switch keeping, affectsRecords := valueKeepingRecords(s.Key); {
		case affectsRecords:
			fixed[s.Key] = keeping
			changes = append(changes, "set "+s.Key+" to a value that keeps all records")
		case s.Unquoted != nil && s.Unquoted.CuredByQuotes(s.Key):
			fixed[s.Key] = s.Unquoted.Unquoted[s.Key]
			changes = append(changes, "put the value of "+s.Key+" in quotes")
		default:
			delete(fixed, s.Key)
			changes = append(changes, "take out "+s.Key)
		}
	}
	return fixed, changes
}

// quotesCaution returns a clause for a repair by hand, whose reader would otherwise put quotes around any retention.
func quotesCaution(bad []zkmeta.FatalSetting) string {
	var keys []string
	for _, s := range bad {
		if _, affectsRecords := valueKeepingRecords(s.Key); affectsRecords && s.Unquoted != nil {
			keys = append(keys, s.Key)
		}
	}
	if keys == nil {
		return ""
	}
	return "; quotes around the value of " + humanize.Series(keys) + " can DELETE records, since no broker has applied that value yet"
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
