package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// errMovesUnknown means that no node can be asked about reassignments.
var errMovesUnknown = errkind.Unreachable.Wrap(errors.New("the brokers know of no controller that answers requests about moves (Kafka 2.4 or later, or run --listener); use --zookeeper"))

func (a byRequest) ongoing(ctx context.Context) ([]ongoing, error) {
	nodes, err := a.nodes(ctx)
	if err != nil || nodes.ControllerID < 0 {
		return nil, cmp.Or(err, errMovesUnknown)
	}
	// An error is left to the request below, which follows a controller that moved.
	if ok, err := offers(ctx, a.client.Broker(int(nodes.ControllerID)), kmsg.ListPartitionReassignments); err == nil && !ok {
		return nil, errMovesUnknown
	}
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.TimeoutMillis = a.millis()
	resp, err := ask[*kmsg.ListPartitionReassignmentsResponse](ctx, a.client, req)
	if err != nil {
		return nil, err
	}
	var out []ongoing
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			out = append(out, ongoingOf(kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition},
				kafka.ReplicaAssignment{Replicas: ids(p.Replicas), Adding: ids(p.AddingReplicas), Removing: ids(p.RemovingReplicas)}))
		}
	}
	slices.SortFunc(out, func(a, b ongoing) int { return a.tp.Compare(b.tp) })
	return out, answerError(resp, resp.ErrorCode, resp.ErrorMessage)
}

// checkMoves requires --additional while any move is in progress, as Kafka's tool does.
func (a byRequest) checkMoves(ctx context.Context, _ []zkpaths.Reassignment, _ topicIndex, additional bool) error {
	if additional {
		return nil
	}
	moving, err := a.ongoing(ctx)
	if err != nil || len(moving) == 0 {
		return err
	}
	names := make([]string, len(moving))
	for i, o := range moving {
		names[i] = o.Partition
	}
	return errkind.Refused.Errorf("%s: moves are in progress; --additional starts more beside them", humanize.List(names))
}

func (a byRequest) startMoves(ctx context.Context, moves []zkpaths.Reassignment) ([]result, error) {
	return a.alterReassignments(ctx, moves, "started")
}

func (a byRequest) cancelMoves(ctx context.Context, moves []ongoing) ([]result, error) {
	cancels := make([]zkpaths.Reassignment, len(moves))
	for i, o := range moves {
		cancels[i].Partition = o.tp
	}
	return a.alterReassignments(ctx, cancels, "canceled")
}

// alterReassignments asks the controller; a move without replicas is a cancel.
func (a byRequest) alterReassignments(ctx context.Context, moves []zkpaths.Reassignment, done string) ([]result, error) {
	if a.validateOnly { // the request has no such field
		return allResults(partitionsOf(moves), done), nil
	}
	byTopic := map[string][]kmsg.AlterPartitionAssignmentsRequestTopicPartition{}
	for _, m := range moves {
		p := kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: m.Partition.Partition}
		if m.Replicas != nil {
			p.Replicas = numbers(m.Replicas)
		}
		byTopic[m.Partition.Topic] = append(byTopic[m.Partition.Topic], p)
	}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = a.millis()
	for _, name := range topicsOf(partitionsOf(moves)) {
		req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: name, Partitions: byTopic[name]})
	}
	resp, err := ask[*kmsg.AlterPartitionAssignmentsResponse](ctx, a.client, req)
	if err != nil {
		return nil, err
	}
	if err := answerError(resp, resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	var results []result
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			results = append(results, resultOf(tp.String(), done, answerError(resp, p.ErrorCode, p.ErrorMessage)))
		}
	}
	return results, nil
}

// elect leaves the decision to the controller, since the metadata behind e may be stale.
func (a byRequest) elect(ctx context.Context, e election) ([]result, error) {
	if a.validateOnly { // the request has no such field
		return e.expected, nil
	}
	resp, err := ask[*kmsg.ElectLeadersResponse](ctx, a.client, a.electionRequest(e))
	if err != nil {
		return nil, err
	}
	if err := answerError(resp, resp.ErrorCode, nil); err != nil {
		return nil, err
	}
	var results []result
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			results = append(results, electionResult(tp, "elected", answerError(resp, p.ErrorCode, p.ErrorMessage)))
		}
	}
	return results, nil
}

func (a byRequest) electionRequest(e election) *kmsg.ElectLeadersRequest {
	req := kmsg.NewPtrElectLeadersRequest()
	// Kafka can miss that the leaders have changed, and then reports success only when this time
	// is up. So it must end while we still wait.
	req.TimeoutMillis = a.millis() - a.millis()/10
	if e.unclean {
		req.ElectionType = 1
	}
	byTopic := map[string][]int32{}
	for _, tp := range e.named {
		byTopic[tp.Topic] = append(byTopic[tp.Topic], tp.Partition)
	}
	for _, name := range topicsOf(e.named) {
		req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: name, Partitions: byTopic[name]})
	}
	return req
}
