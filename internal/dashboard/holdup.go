package dashboard

import (
	"cmp"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Holdup counts the partitions whose high watermark waits for a follower that has fallen behind, but is still in the ISR.
type Holdup struct {
	partitions int
	withWrites int // those in which a write with acks=all waits
	by         []kafka.BrokerID
	first      kafka.TopicPartition
}

// Add counts a partition, if it has such followers.
func (h *Holdup) Add(tp kafka.TopicPartition, followers []kafka.BrokerID, writes int64) {
	if len(followers) == 0 {
		return
	}
	if h.partitions == 0 || cmp.Or(report.UsersFirst(tp.Topic, h.first.Topic), tp.Compare(h.first)) < 0 {
		h.first = tp
	}
	h.partitions++
	if writes > 0 {
		h.withWrites++
	}
	h.by = slicesx.SortedSet(append(h.by, followers...))
}

// amend adds a holdup to the headline. The znodes show none until the ISR has shrunk.
func (h Holdup) amend(health overview.Health) overview.Health {
	if h.partitions == 0 {
		return health
	}
	who := "writes to " + humanize.Counted(h.withWrites, "partition")
	if h.withWrites == 0 {
		who = "consumers of " + humanize.Counted(h.partitions, "partition")
	}
	says := fmt.Sprintf("%s wait for %s", who, timeline.BrokersText(h.by))
	if health.Level == "well" {
		return overview.Health{Level: "warning", Says: says}
	}
	health.Says += "; " + says
	return health
}
