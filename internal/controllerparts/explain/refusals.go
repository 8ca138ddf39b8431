package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/logmsg"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Refusal reports that a broker refused a control request, or some of its partitions.
func (x *Explainer) Refusal(broker kafka.BrokerID, request string, code kafka.ErrorCode, tps []kafka.TopicPartition) {
	fields := logrus.Fields{"broker": broker, "error": code.String()}
	p := problem.Problem{Subject: request, Outcome: problem.Refused, Brokers: []kafka.BrokerID{broker},
		Reason: fmt.Sprintf("broker %d answers %s", broker, code), Remedy: x.remedyOf(code, len(tps) > 0)}
	if len(tps) > 0 {
		fields["partitions"] = humanize.List(tps)
		p.Subject, p.Path, p.Topic = "LeaderAndIsr for "+humanize.List(tps), zkpaths.TopicPath(tps[0].Topic), tps[0].Topic
	}
	x.problems.Report(problem.Failure(logmsg.BrokerRefused+request, fields), p)
}

// remedyOf advises nothing that destroys records: one broker's answer says nothing about the other replicas.
func (x *Explainer) remedyOf(code kafka.ErrorCode, ofPartitions bool) string {
	switch {
	case code == kafka.ClusterAuthorizationFailed:
		return fmt.Sprintf("this controller is %[1]s there: run kafka-acls --add --allow-principal '%[1]s' --operation ClusterAction --cluster, "+
			"or add it to the broker's super.users, and then replace this controller as docs/running.md says; "+
			"until then that broker serves no partition given to it",
			cmp.Or(x.principal, "User:ANONYMOUS"))
	case code == kafka.InconsistentTopicID:
		return "the broker has these partitions under another topic id. If other replicas serve them, its folders are left from an earlier topic: " +
			"stop it, move those folders out of its log directories, and start it. " +
			"If no replica does and the znode's topic_id was changed, put back the id from their partition.metadata and " + problem.ElectController
	case code == kafka.StaleControllerEpoch && ofPartitions:
		return "the broker knew these new partitions already. None if it leads or follows them; " +
			"otherwise it may have replicas of an earlier topic of this name: " +
			"stop it, move those folders out of its log directories, and start it"
	case code == kafka.StaleControllerEpoch:
		return "the broker has seen a newer controller; if there is none, restart the broker"
	case code == kafka.StaleBrokerEpoch:
		return "none if the broker has just registered again: it is sent everything again; otherwise restart it"
	}
	return "look for the reason in the broker's log, and restart the broker"
}

// RefusedPartitions reports the rows of an answer to LeaderAndIsr that nothing
// else handles, one line for each code. Brokers answer STALE_CONTROLLER_EPOCH to every
// leader epoch that they know already, so that code counts only for a first epoch. Package
// dispatch takes it out of the answer to a repeated request.
func (x *Explainer) RefusedPartitions(e events.LeaderAndISRResponse) {
	refused := map[kafka.ErrorCode][]kafka.TopicPartition{}
	for tp, code := range e.Errors {
		if code != kafka.NoError && code != kafka.KafkaStorageError && code != kafka.StaleControllerEpoch {
			refused[code] = append(refused[code], tp)
		}
	}
	if e.Request != nil && len(e.Errors) > 0 {
		for _, p := range e.Request.Partitions {
			if p.IsNew && p.LeaderEpoch == kafka.InitialLeaderEpoch && e.Errors[p.TopicPartition] == kafka.StaleControllerEpoch {
				refused[kafka.StaleControllerEpoch] = append(refused[kafka.StaleControllerEpoch], p.TopicPartition)
			}
		}
	}
	for _, code := range slices.Sorted(maps.Keys(refused)) {
		kafka.SortPartitions(refused[code])
		x.Refusal(e.Broker, "partitions of a LeaderAndIsr", code, refused[code])
	}
}

// FailedDeletions reports the replicas of queued topics that a broker could not delete.
func (x *Explainer) FailedDeletions(e events.StopReplicaResponse, failed []statemachine.Replica) {
	first := failed[0].TopicPartition
	code := e.Errors[first]
	fields := logrus.Fields{"broker": e.Broker, "error": code.String(), "replicas": len(failed)}
	x.problems.Report(problem.Failure("broker could not delete replicas; deletion waits for it", fields), problem.Problem{
		Subject: "StopReplica of " + humanize.Counted(len(failed), "replica") + ", such as " + first.String() + ",",
		Outcome: problem.Refused, Topic: first.Topic, Brokers: []kafka.BrokerID{e.Broker},
		Reason: fmt.Sprintf("broker %d answers %s", e.Broker, code), Remedy: x.remedyOf(code, false),
	})
}
