package doctor

import (
	"cmp"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// internalFactor is the replication factor that Kafka gives its own topics by default.
const internalFactor = 3

// dependents says who cannot work without each of Kafka's own topics.
var dependents = map[string]string{kafka.OffsetsTopic: "consumer groups", kafka.TransactionTopic: "transactional producers"}

func (f *facts) internalTopics() []*zkmeta.Topic {
	return slicesx.Filter(f.topics, func(t *zkmeta.Topic) bool { return dependents[t.Name] != "" })
}

// findInternalTopicReplicas looks for a partition that takes no commit once one of its brokers stops.
func findInternalTopicReplicas(c *check) {
	want := min(internalFactor, c.liveBrokers())
	for _, t := range c.internalTopics() {
		if least, _ := c.factors(t); least == 0 || least >= want {
			continue
		}
		for p := range c.settled(t) {
			if n := len(p.Replicas); n < want && n <= max(1, c.minISR(p)) && c.holds(t.Name, 0, t.Name) {
				has := humanize.Counted(n, "replica")
				if n > 1 {
					has += " and min.insync.replicas=" + humanize.Number(c.minISR(p))
				}
				_, most := c.factors(t)
				c.setFactor(c.add(t.Name, "%s has %s, so each broker that stops halts its share of all %s", p, has, dependents[t.Name]), "", max(want, most))
				break
			}
		}
	}
}

func findInternalNotCompacted(c *check) {
	const key = "cleanup.policy"
	for _, t := range c.internalTopics() {
		// Any broker may lead it, so a value that only one has does not count.
		policy := inforce.Settings{Cluster: c.cluster}.OfTopic(t, kafka.NoLeader, key).Known()
		known, _ := kafka.TopicConfigFor(key)
		path := zkpaths.TopicConfigPath(t.Name)
		read := t.Config.Status == zkmeta.Present || t.Config.Status == zkmeta.Missing
		if !read || known.Check(policy) != "" || slices.Contains(known.Items(policy), "compact") || !c.holdsAt(path) {
			continue
		}
		d := c.add(path, "%s is not compacted (%s: %s), so it grows until retention deletes state that %s still need", t.Name, key, cmp.Or(policy, "not set"), dependents[t.Name])
		fixed := map[string]string{}
		maps.Copy(fixed, t.Config.Payload)
		fixed[key] = "compact"
		if mayLackSecret(fixed) {
			d.remedy("", "set "+key+"=compact with kafka-configs.sh")
			continue
		}
		write := c.set(path, t.Config.Stat, zkpaths.EncodeConfig(fixed))
		if t.Config.Status == zkmeta.Missing {
			write = c.command("zk", "create", path, string(zkpaths.EncodeConfig(fixed)))
		}
		notification := zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: "topics/" + t.Name})
		d.remedy("", "compact it, as Kafka does, and notify the brokers; the other settings stay", write,
			c.command("zk", "create", "--sequential", zkpaths.ConfigChangePrefix, string(notification)))
	}
}
