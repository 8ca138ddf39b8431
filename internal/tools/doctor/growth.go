package doctor

import (
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const growthRecipe = `"If an internal topic has grown" in docs/diagnose.md`

// findInternalTopicGrown warns of a loss that the next restart brings. A broker finds a group or a transactional id
// by its hash modulo the number of partitions, and reads that number only when it starts.
//
// Only the baseline proves a growth. A number that differs from the brokers' setting is harmless, and a partition
// whose state is younger than the others may just have got its first leader late.
func findInternalTopicGrown(c *check) {
	for _, t := range c.internalTopics() {
		old := c.formerTopic(t.Name)
		if old == nil || len(t.Partitions) <= len(old.Partitions) {
			continue
		}
		unaware := c.registeredBeforeGrowth(t)
		if len(unaware) == 0 || !c.holds(t.Name, 0, t.Name) {
			continue
		}
		state, rescue := "committed offsets", "save the groups' offsets"
		if t.Name == kafka.TransactionTopic {
			state, rescue = "open transactions", "let the producers end their transactions"
		}
		c.add(t.Name, "it has grown from %d to %d partitions; after a restart, %s will look for %s in the wrong partitions",
			len(old.Partitions), len(t.Partitions), humanize.Brokers(unaware), state).
			remedy("", "restart no running broker yet; to "+rescue+" first, follow "+growthRecipe)
	}
}

// registeredBeforeGrowth returns the brokers that are older than the last partition of t. It misses a broker that has
// registered again without a restart.
func (c *check) registeredBeforeGrowth(t *zkmeta.Topic) (older ids) {
	if !c.hasStats || t.Stat.Mzxid == t.Stat.Czxid { // a znode that never changed was created with all its partitions
		return nil
	}
	grown := t.Stat.Mzxid
	if state := t.Partitions[len(t.Partitions)-1].State; state.Status == zkmeta.Present {
		grown = min(grown, state.Stat.Czxid) // a later reassignment writes the topic's znode too
	}
	for _, b := range c.cluster.Brokers {
		hasReplicas := c.brokers[b.ID] != nil && c.brokers[b.ID].firstTopic != nil // "run --register" has none, and needs no restart
		if hasReplicas && b.Status == zkmeta.Present && b.Stat.Czxid < grown {
			older = append(older, b.ID)
		}
	}
	return older
}
