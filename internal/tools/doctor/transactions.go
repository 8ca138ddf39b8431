package doctor

import (
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func findHangingTransactions(c *check) {
	for _, b := range c.asked() {
		for _, t := range b.Transactions.Value {
			if !c.holds(t.String(), t.FirstOffset) {
				continue
			}
			d := c.add(t.String(), "producer %d has a transaction open, so read_committed consumers and compaction stop at offset %d; ", t.Producer, t.FirstOffset)
			abort := fmt.Sprintf(`"kafka-transactions.sh --bootstrap-server %s abort --topic %s --partition %d --start-offset %d"; consumers then skip its records in this partition`,
				b.Address, t.Topic, t.Partition, t.FirstOffset)
			switch t.Evidence {
			case brokermeta.Orphaned:
				d.Says += "no coordinator has it, so it never ends"
				d.remedy("", "abort it with Kafka's "+abort)
			case brokermeta.Overdue:
				d.Says += fmt.Sprintf("its coordinator began it for %q more than transaction.max.timeout.ms (%v) ago", t.ID, t.Limit)
				d.remedy("", fmt.Sprintf("do not abort it, since it may be committed in other partitions; get all its partitions and those of %s a leader and enough in-sync replicas; "+
					"if it stays open, restart its coordinator, %s", kafka.TransactionTopic, humanize.Broker(t.Coordinator)), restart(t.Coordinator)...)
			default:
				d.Severity = report.Warning
				d.Says += fmt.Sprintf("its last timestamp is older than transaction.max.timeout.ms (%v), but the producer chose that, and the coordinators could not confirm it", t.Limit)
				d.remedy("", "see whether the offset stays the same for that long, while every partition of "+kafka.TransactionTopic+" has a leader; if so, abort it with Kafka's "+abort)
			}
		}
	}
}

// transactionGaps names the brokers that could not tell their open transactions.
func (f *facts) transactionGaps() (gaps []report.Gap) {
	failed := slicesx.Filter(f.asked(), func(b brokermeta.Broker) bool { return b.Transactions.Err != nil })
	for _, alike := range groups(failed, func(b brokermeta.Broker) string { return b.Transactions.Err.Error() }) {
		err, brokers := alike[0].Transactions.Err, slicesx.Map(alike, func(b brokermeta.Broker) kafka.BrokerID { return b.ID })
		gap := report.Gap{What: fmt.Sprintf("hanging transactions on %s (%v)", humanize.Brokers(brokers), err)}
		if errors.Is(err, brokermeta.ErrNotAuthorized) {
			gap.How = "give --command-config with a principal that has this right"
		}
		gaps = append(gaps, gap)
	}
	return gaps
}
