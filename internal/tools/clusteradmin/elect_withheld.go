package clusteradmin

import (
	"context"
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// findWithheld returns a reason for each partition that no election can give a leader, because the guard against lost
// disks keeps its live replicas offline. The controller answers only that no replica is eligible.
func (a ByRequest) findWithheld(ctx context.Context, states map[kafka.TopicPartition]replicaState, logs func(kafka.BrokerID) brokermeta.Logs) map[kafka.TopicPartition]error {
	found := map[kafka.TopicPartition]error{}
	for tp, s := range states {
		if len(s.candidates) > 0 {
			continue
		}
		empty := slicesx.Filter(s.offline, func(id kafka.BrokerID) bool { return logs(id).Lacks(tp) })
		if len(empty) == 0 {
			continue
		}
		remedy := "run doctor, which says what the partition waits for"
		if down := kafka.Without(s.replicas, s.offline); len(down) > 0 {
			remedy = "start " + humanize.Brokers(down) + ", even if the records are lost there too, or run doctor for the other ways"
		}
		found[tp] = fmt.Errorf("the folder is missing on %s, and the guard against lost disks elects no empty replica while another may have records; %s",
			humanize.Brokers(empty), remedy)
	}
	if len(found) == 0 || a.lacksGuard(ctx) {
		return nil
	}
	return found
}

// lacksGuard reports whether the controller says that it has no guard. Its brokers are then emulated ones, which
// can have a failed replica without a failed log directory.
func (a ByRequest) lacksGuard(ctx context.Context) bool {
	nodes, err := a.nodes(ctx)
	if err != nil || nodes.ControllerID < 0 {
		return false
	}
	controller := entity{broker: kafka.BrokerID(nodes.ControllerID)}
	isGuard := func(_ entity, c configEntry) bool { return c.Name == configkeys.GuardLostDisks }
	settings, err := describeConfigs(ctx, a.Client.Broker(int(nodes.ControllerID)), []entity{controller}, nil, isGuard)
	return err == nil && len(settings[controller]) == 0
}

// explainWithheld replaces the controller's answer that no replica is eligible by the reason that findWithheld has found.
func explainWithheld(results, withheld []Result) []Result {
	reasons := map[string]Result{}
	for _, r := range withheld {
		reasons[r.Item] = r
	}
	for i, r := range results {
		if reason, ok := reasons[r.Item]; ok && errors.Is(r.err, kafka.EligibleLeadersNotAvailable) {
			results[i] = reason
		}
	}
	return results
}
