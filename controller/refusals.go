package controller

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/brief"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// refused reports that a broker refused a control request, or some of its partitions.
func (c *Controller) refused(broker kafka.BrokerID, request string, code kafka.ErrorCode, tps []kafka.TopicPartition) {
	log := c.log.WithField("broker", broker).WithField("error", code.String()).WithField("remedy", remedyOf(code, len(tps) > 0))
	if len(tps) > 0 {
		log = log.WithField("partitions", brief.List(tps))
	}
	log.Error("broker refused " + request)
}

func remedyOf(code kafka.ErrorCode, ofPartitions bool) string {
	switch {
	case code == kafka.ClusterAuthorizationFailed:
		return "on a PLAINTEXT listener this controller is User:ANONYMOUS: allow it ClusterAction on Cluster, or add it to the broker's super.users; until then that broker serves no partition given to it"
	case code == kafka.InconsistentTopicID, code == kafka.StaleControllerEpoch && ofPartitions:
		return "the broker still has replicas of an earlier topic of this name, whose znodes were removed by hand: delete the topic with topics delete, then create it again"
	case code == kafka.StaleControllerEpoch:
		return "the broker has heard of a newer controller; if there is none, restart the broker"
	case code == kafka.StaleBrokerEpoch:
		return "none if the broker has just registered again: it is sent everything anew; otherwise restart it"
	}
	return "look for the reason in the broker's log, and restart the broker"
}

// reportRefusedPartitions reports the rows of an answer to LeaderAndIsr that nothing
// else handles, one line for each code. Brokers answer STALE_CONTROLLER_EPOCH to every
// leader epoch that they know already, so that code counts only for a first epoch.
func (c *Controller) reportRefusedPartitions(e events.LeaderAndISRResponse) {
	if e.Request == nil || len(e.Errors) == 0 {
		return
	}
	refused := map[kafka.ErrorCode][]kafka.TopicPartition{}
	for _, p := range e.Request.Partitions {
		code := e.Errors[p.TopicPartition]
		repeated := code == kafka.StaleControllerEpoch && (!p.IsNew || p.LeaderEpoch != kafka.InitialLeaderEpoch)
		if code != kafka.NoError && code != kafka.KafkaStorageError && !repeated {
			refused[code] = append(refused[code], p.TopicPartition)
		}
	}
	for _, code := range slices.Sorted(maps.Keys(refused)) {
		c.refused(e.Broker, "partitions of a LeaderAndIsr", code, refused[code])
	}
}
