package views

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// gap is a report.Gap whose first text has a place for the brokers.
type gap struct{ what, how string }

var (
	gapHidden = gap{"topics that ACLs may hide on %s", "give --command-config with a principal that may describe all topics"}
	gapRead   = gap{"the topic ids of logs that the client may not read on %s", "give --command-config with a principal that may read all topics"}
	gapEpochs = gap{"the leader epochs of %s, which Kafka tells from 2.1", ""}
	gapLogIDs = gap{"the topic ids in the logs of %s, which Kafka tells from 3.1", "give doctor an earlier snapshot with --baseline"}
	gapISR    = gap{"recent ISR changes in the metadata of %s, which may be announced late", "check again in two minutes"}
)

func (c *comparer) gap(g gap, id kafka.BrokerID) {
	if !slices.Contains(c.gaps[g], id) {
		c.gaps[g] = append(c.gaps[g], id)
	}
}

func (c *comparer) noteLimits(b *brokermeta.Broker) {
	v := &b.View.Value
	for g, applies := range map[gap]bool{gapHidden: v.Hidden, gapRead: v.Unreadable && !v.Hidden, gapEpochs: v.NoEpochs, gapLogIDs: v.NoLogIDs} {
		if applies {
			c.gap(g, b.ID)
		}
	}
}

func (c *comparer) listGaps() {
	if n := c.answers.NotReadTwice; n > 0 {
		c.Gaps = append(c.Gaps, report.Gap{What: "the end offsets of " + humanize.Counted(n, "busy partition") + ", since only a sample of those is compared"})
	}
	if n := c.answers.GroupsNotRead; n > 0 {
		c.Gaps = append(c.Gaps, report.Gap{What: "the committed offsets of " + humanize.Counted(n, "group") + ", since only a sample of each coordinator's is read"})
	}
	for _, g := range []gap{gapHidden, gapRead, gapEpochs, gapLogIDs, gapISR} {
		if ids := c.gaps[g]; ids != nil {
			c.Gaps = append(c.Gaps, report.Gap{What: fmt.Sprintf(g.what, humanize.Brokers(ids)), How: g.how})
		}
	}
}
