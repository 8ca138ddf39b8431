package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// errWouldFillDisk has the name of the rehearsal's finding.
var errWouldFillDisk = errkind.Refused.Wrap(errors.New("refused: the plan would fill a disk (would-fill-disk)"))

// logDirsTimeout is the most that a silent broker delays a command, whose time limit is given.
func logDirsTimeout(limit time.Duration) time.Duration { return min(limit/4, 3*time.Second) }

// CheckSpace refuses moves that cannot fit on a broker's disks. It reads the partitions from admin, and
// the disks from brokers. Brokers that do not answer are no reason to refuse.
func CheckSpace(ctx context.Context, admin Admin, brokers ByRequest, moves []zkpaths.Reassignment) error {
	c, err := ReadCluster(ctx, admin, TopicsOf(PartitionsOf(moves)))
	if err != nil || len(copyingBrokers(c, moves)) == 0 {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, logDirsTimeout(brokers.Timeout))
	defer cancel()
	answers, _ := brokers.logDirs(ctx)
	shortages, _ := answers.Shortages(c, [][]zkpaths.Reassignment{moves}, nil)
	if i := slices.IndexFunc(shortages, func(s brokermeta.Shortage) bool { return s.Certain }); i >= 0 {
		return fmt.Errorf("%w: %v", errWouldFillDisk, shortages[i])
	}
	return nil
}

// refuseShortages returns an error that lists the shortages that are certain, if there are any.
func refuseShortages(shortages []brokermeta.Shortage) error {
	var lines []string
	for _, s := range shortages {
		if s.Certain {
			lines = append(lines, report.Printable("  "+s.String()))
		}
	}
	if lines == nil {
		return nil
	}
	return report.WithLines(errWouldFillDisk, append(lines, "if there will be room in time, --force starts the plan anyway")...)
}

// copyingBrokers returns the brokers whose disks decide whether moves fit: those that get a replica, and the
// leaders, which know its size. A dead or hung broker that only loses replicas is not among them.
func copyingBrokers(c *zkmeta.Cluster, moves []zkpaths.Reassignment) (ids []kafka.BrokerID) {
	for _, m := range moves {
		p := c.Partition(m.Partition)
		if p == nil {
			continue
		}
		if added := kafka.Without(m.Replicas, p.Original()); len(added) > 0 {
			ids = append(append(ids, added...), p.Leader())
		}
	}
	return slicesx.Distinct(ids)
}

// logDirsOf asks some brokers for their log directories. It leaves out those that it cannot ask.
func (a ByZnode) logDirsOf(ctx context.Context, ids []kafka.BrokerID) *brokermeta.Cluster {
	if len(ids) == 0 {
		return nil
	}
	c, err := zkmeta.ReadWithoutTopics(ctx, a.Store)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, logDirsTimeout(a.Timeout))
	defer cancel()
	return a.ask(ctx, c, slicesx.Filter(running(c), func(b zkmeta.Broker) bool { return slices.Contains(ids, b.ID) }), brokermeta.LogDirs)
}
