package clusteradmin

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// AtMinISR reports whether the ISR has exactly min.insync.replicas members. As in Kafka's tool, members that are
// down count, and the partition need not have a leader.
// It needs AddMinISR, and then AddLeaderlessMinISR.
func (t Topic) AtMinISR(p Partition) (at, known bool) {
	minimum := t.MinISR(p)
	if t.Health(p).Leaderless {
		minimum = t.leaderlessMinISR
	}
	return minimum > 0 && len(p.ISR) == minimum, minimum > 0
}

// AddLeaderlessMinISR asks any broker for the minimum ISR of the topics in which a partition has no leader to ask.
// Through ZooKeeper, AddMinISR has found it already.
func AddLeaderlessMinISR(ctx context.Context, admin Reader, topics []Topic) error {
	a, ok := admin.(ByRequest)
	leaderless := slicesx.Filter(topics, func(t Topic) bool {
		return slices.ContainsFunc(t.Partitions, func(p Partition) bool { return t.Health(p).Leaderless })
	})
	if !ok || len(leaderless) == 0 {
		return nil
	}
	settings, err := describeConfigs(ctx, a.Client, topicEntities(leaderless), []string{MinISRKey}, func(entity, configEntry) bool { return true })
	for i, t := range topics {
		topics[i].leaderlessMinISR, _ = strconv.Atoi(strings.TrimSpace(settings[entity{topic: t.Name}][MinISRKey]))
	}
	return err
}
