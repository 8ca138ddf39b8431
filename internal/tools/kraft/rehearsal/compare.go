package rehearsal

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/metadatalog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// compare compares the copy before the migration, the log, and the copy now.
func (t *Trial) compare(ctx context.Context) (string, error) {
	log, err := t.readLog(ctx, t.zk.offset())
	if err != nil {
		return "", err
	}
	if log.CopyOffset >= 0 { // later records may rightly elect leaders
		if log, err = t.readLog(ctx, log.CopyOffset); err != nil {
			return "", err
		}
	}
	records := 0
	for kind, n := range log.Copied {
		t.report.Records[kind] = n
		records += n
	}
	if err := t.differ("the metadata log differs from what ZooKeeper held", metadatalog.Compare("before, log", t.before, log.Image)); err != nil {
		return "", err
	}
	if err := t.compareWithLog(ctx); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s copied; the log and the znodes before and after are equal", humanize.Counted(records, "record")), t.awaitRequests(ctx)
}

func (t *Trial) readLog(ctx context.Context, upTo int64) (*metadatalog.Log, error) {
	log, err := metadatalog.Read(ctx, t.kraft.MetadataDir(), upTo)
	if err == nil && len(log.Unknown) > 0 {
		return nil, &setback{name: "unknown-record", exit: report.Incomplete, unfinished: true, brief: "the log cannot be compared",
			says: "the metadata log has records that Kafka 3.9.1 does not write: " + humanize.List(log.Unknown), remedy: "rehearse with Apache Kafka 3.9.1"}
	}
	return log, err
}

// compareWithLog compares the copy with the log up to the offset in /migration.
func (t *Trial) compareWithLog(ctx context.Context) error {
	const looks = 5 // a record's znodes are written before its offset
	for look := 1; ; look++ {
		tree := t.zk.tree()
		z, _ := tree.Get(zkpaths.Migration)
		state, err := zkpaths.DecodeMigration(z.Data)
		if err != nil {
			return err
		}
		log, err := t.readLog(ctx, state.MetadataOffset)
		if err != nil {
			return err
		}
		image, err := metadatalog.FromTree(ctx, tree)
		if err != nil {
			return err
		}
		if found := metadatalog.Compare("log, after", log.Image, image); len(found) == 0 || look == looks {
			return t.differ("ZooKeeper differs from the metadata log", found)
		}
		if err := t.awaitNextOffset(ctx); err != nil {
			return err
		}
	}
}

// differ records differences, and returns an error if there are any.
func (t *Trial) differ(says string, found []metadatalog.Difference) error {
	if len(found) == 0 {
		return nil
	}
	t.report.Differences = append(t.report.Differences, found...)
	s := &setback{name: differs, brief: humanize.Counted(len(found), "difference"), says: says,
		remedy: "look at these znodes with zk get, write them again with Kafka's tools, and rehearse again"}
	for _, d := range found {
		s.clues = append(s.clues, d.String())
	}
	return s
}

// awaitRequests waits until every broker has been told the metadata and its partitions.
func (t *Trial) awaitRequests(ctx context.Context) error {
	hasReplica := map[kafka.BrokerID]bool{}
	for _, topic := range t.cluster.Topics {
		for _, p := range topic.Partitions {
			for _, id := range p.Replicas {
				hasReplica[id] = hasReplica[id] || !topic.Deleting
			}
		}
	}
	return t.awaitWrite(ctx, "send the metadata to every broker", func() bool {
		got := t.sink.received()
		for _, b := range t.cluster.Brokers {
			if got[b.ID]["UpdateMetadata"].Count == 0 || hasReplica[b.ID] && got[b.ID]["LeaderAndIsr"].Count == 0 {
				return false
			}
		}
		return true
	})
}

// unsettled returns the partitions that any new controller has reason to change.
func (t *Trial) unsettled() map[string]bool {
	all := map[string]bool{}
	for _, move := range t.cluster.Reassignments.Payload {
		all[move.Partition.String()] = true
	}
	for _, tp := range t.cluster.Elections.Payload {
		all[tp.String()] = true
	}
	absent := func(id kafka.BrokerID) bool { return t.cluster.Broker(id) == nil }
	for _, topic := range t.cluster.Topics {
		for _, p := range topic.Partitions {
			if len(p.Adding)+len(p.Removing) > 0 || absent(p.Leader()) || slices.ContainsFunc(p.State.Payload.ISR, absent) {
				all[kafka.TopicPartition{Topic: topic.Name, Partition: p.Partition}.String()] = true
			}
		}
	}
	return all
}
