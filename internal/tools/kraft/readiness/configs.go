package readiness

import (
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/internaltopic"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/password"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	maxValue      = math.MaxInt16 // of a string in a metadata record
	maxRequest    = 1<<20 - 1     // ZooKeeper's default jute.maxbuffer
	multiOverhead = 500           // what KRaft adds to a payload, with room for its path
)

// config is a znode below /config. Its values are nil if it cannot be decoded.
type config struct {
	zkmeta.Znode
	values map[string]string
}

func (f *facts) configs(dirs ...string) (all []config) {
	for _, dir := range dirs {
		for _, z := range f.children(dir) {
			values, _ := zkpaths.DecodeConfig(z.Path, z.Data) // the error may quote a secret
			all = append(all, config{z, values})
		}
	}
	return all
}

// keys returns the sorted keys that match.
func (c config) keys(match func(key, value string) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.values)), func(key string) bool { return !match(key, c.values[key]) })
}

func shownKeys(keys []string) string { return humanize.List(slicesx.Map(keys, shown)) }

func findConfigMalformed(l *look) {
	l.needs(zkpaths.ConfigTopics, zkpaths.ConfigBrokers)
	for _, c := range l.configs(zkpaths.ConfigTopics, zkpaths.ConfigBrokers) {
		if c.values == nil {
			l.addMalformed(c)
		}
	}
}

func (l *look) addMalformed(c config) {
	d := l.addNode(c.Path, c.Stat, `a payload that is not of the form {"version":1,"config":{"key":"value"}}`, "its settings are lost, or "+diesInCopy)
	// doctor says how to repair a value without quotes. Its finding must stay if this one is ignored, since a migration restarts each broker.
	if d.Name != "" {
		d.Remedy = l.replaces(c.Path, "fatal-setting")
	}
	switch {
	case d.Remedy != nil:
	case zkmeta.HasUnquoted(c.Data): // ZooKeeper has lost data, or the damage is newer than doctor's check
		d.repair("", "ask doctor for the repair", l.command("doctor"))
	default:
		d.repairByHand(c.Path).repair("its settings are not needed", "empty it", l.set(c.Path, c.Stat, string(zkpaths.EncodeConfig(internaltopic.LeastConfig(c.Path)))))
	}
}

func findConfigOfNoBroker(l *look) {
	l.needs(zkpaths.ConfigBrokers)
	for _, z := range l.children(zkpaths.ConfigBrokers) {
		if _, err := strconv.ParseInt(path.Base(z.Path), 10, 32); err != nil && path.Base(z.Path) != zkpaths.DefaultEntity {
			l.replaces(z.Path, "fatal-setting")
			l.addNode(z.Path, z.Stat, "a name that is neither a broker id nor <default>", diesInCopy).
				repair("", "delete the node; no broker reads it", l.delete(z.Path, z.Stat))
		}
	}
}

func findConfigWithoutTopic(l *look) {
	if l.needs(zkpaths.ConfigTopics, zkpaths.BrokerTopics); slices.Contains(l.unreadable, zkpaths.BrokerTopics) {
		return
	}
	var paths []string
	for _, name := range l.c.Children[zkpaths.ConfigTopics] {
		if l.c.Topic(name) == nil && l.lasts(zkpaths.TopicConfigPath(name)) {
			paths = append(paths, zkpaths.TopicConfigPath(name))
		}
	}
	l.addAll(paths, "there is no such topic; the migration deletes the configuration").advise("you need its settings", `save them with "zk get"`)
}

func findValueTooLong(l *look) {
	l.needs(zkpaths.ConfigTopics, zkpaths.ConfigBrokers)
	for _, c := range l.configs(zkpaths.ConfigTopics, zkpaths.ConfigBrokers) {
		if t := l.c.Topic(path.Base(c.Path)); within(c.Path, zkpaths.ConfigTopics) && (t == nil || t.Deleting) {
			continue
		}
		keys := c.keys(func(key, value string) bool {
			if p, ok := password.Parse(value); ok && password.IsKey(key) { // the log gets it decrypted
				return p.Length() > maxValue
			}
			return len(value) > maxValue
		})
		if len(keys) > 0 {
			l.addNode(c.Path, c.Stat, fmt.Sprintf("over %d bytes in %s", maxValue, shownKeys(keys)), diesInCopy).
				removeKeys("remove the setting and notify the brokers", c, keys).
				advise("you need it", "set a shorter value instead; * throttles all replicas")
		}
	}
}

func findNearLimit(l *look) {
	l.needs(zkpaths.BrokerTopics, zkpaths.Config, zkpaths.ACLs, zkpaths.ExtendedACLs)
	check := func(path string, stat zkpaths.Stat, size int) {
		if size+multiOverhead > maxRequest {
			l.addNode(path, stat, fmt.Sprint(size, " bytes"), "KRaft's first write to it may exceed ZooKeeper's default limit, and then no change reaches ZooKeeper any more").
				advise("", fmt.Sprintf("make it smaller, or start all ZooKeeper servers with -Djute.maxbuffer=%d and add --ignore %s here", (size>>20+2)<<20, l.rule.name))
		}
	}
	for _, t := range l.topics {
		check(zkpaths.TopicPath(t.Name), t.Stat, int(t.Size))
	}
	for z := range l.raw.Below("/") {
		check(z.Path, z.Stat, len(z.Data))
	}
}
