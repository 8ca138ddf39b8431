package doctor

import (
	"fmt"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// demandsWholeMinISR reports whether a broker is known to be older than 3.7, which caps the minimum ISR at the
// number of replicas.
func demandsWholeMinISR(b *brokermeta.Broker) bool {
	known := b != nil && b.Err == nil && b.Release != kafka.ProtocolVersion{}
	return known && b.Release.Less(kafka.ProtocolVersion{Major: 3, Minor: 7})
}

// findMinISRAboveFactor is about topics that do not exist yet. min-isr-unreachable has the others.
func findMinISRAboveFactor(c *check) {
	if !c.comparable() || !c.hasTopics || !c.allRegistered() {
		return
	}
	if len(c.cluster.Topics) == 0 { // a cluster in use may give each topic a factor of its own
		c.checkMinISR("min.insync.replicas", "default.replication.factor", "new topics refuse writes with acks=all", report.Warning)
	}
	if c.cluster.Topic(kafka.OffsetsTopic) == nil {
		c.checkMinISR("min.insync.replicas", "offsets.topic.replication.factor", "consumer groups do not work", report.Warning)
	}
	if c.cluster.Topic(kafka.TransactionTopic) == nil {
		c.checkMinISR("transaction.state.log.min.isr", "transaction.state.log.replication.factor", "transactions do not work", report.Info)
	}
}

func (c *check) checkMinISR(minimumKey, factorKey, effect string, severity report.Severity) {
	var brokers ids
	var minimum, factor int
	for _, b := range c.asked() {
		m, _ := strconv.Atoi(b.Settings.Value[minimumKey].Value) // 0 if unknown
		f, err := strconv.Atoi(b.Settings.Value[factorKey].Value)
		if err == nil && m > f && demandsWholeMinISR(&b) {
			brokers = append(brokers, b.ID)
			minimum, factor = m, f
		}
	}
	if brokers == nil || !c.holds(factorKey, 0) {
		return
	}
	// More replicas keep the promise of the minimum, so it is lowered only for lack of brokers.
	setting := fmt.Sprintf("%s=%d", factorKey, minimum)
	if minimum > c.liveBrokers() {
		setting = fmt.Sprintf("%s=%d", minimumKey, factor)
	}
	d := c.add(factorKey, "it is %d, but %s is %d, so before Kafka 3.7 %s", factor, minimumKey, minimum, effect)
	d.Severity = severity
	d.remedy("", fmt.Sprintf("set %s on %s and %s", setting, humanize.Brokers(brokers), restartEach(brokers)), restart(brokers...)...)
}
