package brokerport

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// These are the refusals that no retry overcomes; see package refusal. Injected errors do not come here.

// warnOnce reports why a client is refused, and what to change. It does not block.
func (p *Port) warnOnce(clientID, format string, args ...any) {
	sentence := p.refusals.Add(p.node.ID(), clientID, fmt.Sprintf(format, args...))
	if sentence == "" {
		return
	}
	log := p.log
	if p.refusals.Note != nil {
		log = log.WithField(logging.OutcomeField, "refused")
	}
	log.Warn(sentence)
}

func (p *Port) explainJoin(clientID string, req *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse, hasConsumers bool) {
	var why string
	switch o := p.node.Options().Groups; kafka.ErrorCode(resp.ErrorCode) {
	case apierror.InvalidSessionTimeout:
		why = fmt.Sprintf("its session.timeout.ms of %d is outside %d to %d; change it, or the brokers' group.min.session.timeout.ms or group.max.session.timeout.ms",
			req.SessionTimeoutMillis, o.MinSessionTimeout.Milliseconds(), o.MaxSessionTimeout.Milliseconds())
	case apierror.InconsistentGroupProtocol:
		why = "it has no protocol in common with the members; give all the same partition.assignment.strategy, or use another group.id"
		if hasConsumers {
			why = mixedGroup("consumer")
		}
	case apierror.GroupMaxSizeReached:
		why = fmt.Sprintf("the group is full with %s; raise the brokers' group.max.size", humanize.Counted(o.MaxSize, "member"))
	default:
		return
	}
	p.warnOnce(clientID, "cannot join group %.255q: %s", req.Group, why)
}

func (p *Port) explainHeartbeat(clientID string, req *kmsg.ConsumerGroupHeartbeatRequest, resp *kmsg.ConsumerGroupHeartbeatResponse) {
	if resp.ErrorCode == 0 || req.MemberEpoch != consumergroup.JoinEpoch { // a member that the group has forgotten joins again
		return
	}
	var why string
	switch config := p.consumerProtocol(); kafka.ErrorCode(resp.ErrorCode) {
	case apierror.GroupIDNotFound:
		why = mixedGroup("classic")
	case apierror.GroupMaxSizeReached:
		why = fmt.Sprintf("the group is full with %s; raise the brokers' group.consumer.max.size", humanize.Counted(config.MaxSize, "member"))
	case apierror.UnsupportedAssignor:
		why = fmt.Sprintf("its group.remote.assignor is %.255q, but the brokers' group.consumer.assignors has only %s; change one of them",
			*req.ServerAssignor, humanize.Series(config.Assignors))
	default:
		return
	}
	p.warnOnce(clientID, "cannot join group %.255q: %s", req.Group, why)
}

func mixedGroup(protocolInUse string) string {
	return "the members use group.protocol=" + protocolInUse + ", and here a group cannot have live members of both protocols; " +
		"give all the same group.protocol, stop the others first, or use another group.id"
}

func (p *Port) explainInit(clientID string, req *kmsg.InitProducerIDRequest, resp *kmsg.InitProducerIDResponse) {
	if kafka.ErrorCode(resp.ErrorCode) == apierror.InvalidTransactionTimeout {
		p.warnOnce(clientID, "cannot use transactions: its transaction.timeout.ms of %d is outside 1 to %d; change it, or the brokers' transaction.max.timeout.ms",
			req.TransactionTimeoutMillis, p.settings.number("transaction.max.timeout.ms"))
	}
}

// explainProduce needs the rows with their results.
func (p *Port) explainProduce(clientID string, rows []producedRow) {
	for _, row := range rows {
		if row.result.Error != kafka.NotEnoughReplicas || row.reason == "" { // without a reason, the ISR may yet grow
			continue
		}
		if state := p.partitionOf(row.partition); state != nil && len(state.Replicas) < p.node.TopicConfig(row.partition.Topic).MinISR {
			p.warnOnce(clientID, "cannot write to %s: %s", row.partition.Topic, row.reason)
		}
	}
}

// explainTooFewBrokers is for a topic whose creation has failed with INVALID_REPLICATION_FACTOR.
func (p *Port) explainTooFewBrokers(clientID, topic string, factor int16) {
	key := "default.replication.factor"
	switch topic {
	case groups.Topic:
		key = "offsets.topic.replication.factor"
	case kafka.TransactionTopic:
		key = "transaction.state.log.replication.factor"
	}
	p.warnOnce(clientID, "needs the topic %s, which cannot be created with fewer than %s; start them, or lower the brokers' %s",
		topic, humanize.Counted(int(factor), "live broker"), key)
}
