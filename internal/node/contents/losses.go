package contents

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// LossList is the answer of LostRecords.
type LossList struct {
	Losses []acked.Loss `json:"losses"`
}

// LostRecords returns [acked.Ledger.StrictLosses], and fails if it cannot check every acknowledged record. It first waits
// until each partition that has any has a leader that has shown its log, or cannot get one, and for the markers of
// decided transactions. A StateError comes with a list that may be wrong.
func (c *Contents) LostRecords(ctx context.Context) (list LossList, err error) {
	ledger := c.cluster.Notes.Ledger
	partitions := func() []kafka.TopicPartition { return c.withoutDeleted(ledger.Partitions()) }
	leaders, err := c.awaitLeaders(ctx, partitions, unmarked)
	if err != nil {
		return list, err
	}
	if list.Losses, err = ledger.StrictLosses(leaders.blocked()); err != nil {
		return list, errkind.NotNow("%v", err)
	}
	unchecked := leaders.missing()
	if unchecked == "" && c.cluster.Resumed {
		unchecked = "the cluster has started on the data of an earlier run, whose acknowledgments it does not know; use a new cluster"
	}
	if unchecked != "" {
		return list, errkind.NotNow("lost records cannot be ruled out: %s", unchecked)
	}
	return list, nil
}

// withoutDeleted checks each topic once, because a check reads the assignment of all its partitions.
func (c *Contents) withoutDeleted(tps []kafka.TopicPartition) []kafka.TopicPartition {
	deleted := map[string]bool{}
	for _, tp := range tps {
		if _, checked := deleted[tp.Topic]; !checked {
			deleted[tp.Topic] = c.beingDeleted(tp.Topic)
		}
	}
	return slices.DeleteFunc(tps, func(tp kafka.TopicPartition) bool { return deleted[tp.Topic] })
}

// beingDeleted reports whether a topic is gone, or its deletion has been asked for.
func (c *Contents) beingDeleted(topic string) bool {
	if !c.cluster.Exists(zkpaths.TopicPath(topic)) {
		return true
	}
	return c.cluster.DeletesTopics() && c.cluster.Exists(zkpaths.DeleteTopicPath(topic))
}
