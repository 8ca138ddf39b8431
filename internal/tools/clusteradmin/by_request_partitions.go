package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// errMovesUnknown means that no node can be asked about reassignments.
var errMovesUnknown = errkind.Unreachable.Wrap(errors.New("the brokers know of no controller that answers requests about reassignments (Kafka 2.4 or later, or run --listener); use --zookeeper"))

// errOldController is errMovesUnknown from a controller that is known, but does not serve those requests.
var errOldController = fmt.Errorf("%w", errMovesUnknown)

func (a ByRequest) ListMoves(ctx context.Context) ([]Move, error) { return a.movesAmong(ctx, nil) }

func (a ByRequest) movesAmong(ctx context.Context, partitions []kafka.TopicPartition) ([]Move, error) {
	nodes, err := a.nodes(ctx)
	if err != nil || nodes.ControllerID < 0 {
		return nil, cmp.Or(err, errMovesUnknown)
	}
	// An error is left to the request below, which follows a controller that moved.
	if ok, err := offers(ctx, a.Client.Broker(int(nodes.ControllerID)), kmsg.ListPartitionReassignments); err == nil && !ok {
		return nil, errOldController
	}
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.TimeoutMillis = a.millis()
	for name, numbers := range byTopic(partitions) { // none means all
		req.Topics = append(req.Topics, kmsg.ListPartitionReassignmentsRequestTopic{Topic: name, Partitions: numbers})
	}
	resp, err := ask[*kmsg.ListPartitionReassignmentsResponse](ctx, a.Client, req)
	if err != nil {
		return nil, err
	}
	var out []Move
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			out = append(out, moveOf(kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition},
				kafka.ReplicaAssignment{Replicas: ids(p.Replicas), Adding: ids(p.AddingReplicas), Removing: ids(p.RemovingReplicas)}))
		}
	}
	slices.SortFunc(out, func(a, b Move) int { return a.topicPartition.Compare(b.topicPartition) })
	return out, answerError(resp, resp.ErrorCode, resp.ErrorMessage)
}

// describeCurrent is DescribeTopics, but through brokers it asks the controller. Any other broker may
// lag, and show the replicas from before a reassignment that has ended.
func describeCurrent(ctx context.Context, admin Reader, names []string, all bool) ([]Topic, error) {
	a, ok := admin.(ByRequest)
	if !ok {
		return admin.DescribeTopics(ctx, names, all)
	}
	controller, err := a.atController(ctx)
	if err != nil {
		return nil, err
	}
	topics, err := controller.DescribeTopics(ctx, names, all)
	if errkind.Of(err) == errkind.Unreachable && ctx.Err() == nil { // it has just died
		return a.DescribeTopics(ctx, names, all)
	}
	return topics, err
}

// CheckMoves requires --additional while any move is in progress, as Kafka's tool does.
func (a ByRequest) CheckMoves(ctx context.Context, _ []zkpaths.Reassignment, _ TopicIndex, additional bool) error {
	if additional {
		return nil
	}
	moving, err := a.ListMoves(ctx)
	if err != nil || len(moving) == 0 {
		return err
	}
	names := make([]string, len(moving))
	for i, o := range moving {
		names[i] = o.Partition
	}
	return errkind.Refused.Errorf("%s: reassignments are in progress; --additional starts more beside them", humanize.List(names))
}

func (a ByRequest) StartMoves(ctx context.Context, moves []zkpaths.Reassignment) ([]Result, error) {
	return a.alterReassignments(ctx, moves, "started")
}

func (a ByRequest) CancelMoves(ctx context.Context, moves []Move) ([]Result, error) {
	return a.alterReassignments(ctx, cancellations(moves), "canceled")
}

// alterReassignments asks the controller; a move without replicas is a cancel.
func (a ByRequest) alterReassignments(ctx context.Context, moves []zkpaths.Reassignment, done string) ([]Result, error) {
	if _, err := guardMoves(ctx, a, moves); err != nil {
		return nil, err
	}
	if a.validateOnly { // the request has no such field
		return allResults(PartitionsOf(moves), done), nil
	}
	var results []Result
	for batch := range Batches(ctx, moves, changesPerRequest) {
		if len(results) > 0 { // a broker may have died during the earlier batches
			if _, err := guardMoves(ctx, a, batch); err != nil {
				return results, stoppedAfter(results, moves, err)
			}
		}
		more, err := a.sendReassignments(ctx, batch, done)
		if err != nil {
			return results, stoppedAfter(results, moves, err)
		}
		results = append(results, more...)
	}
	return results, nil
}

// stoppedAfter adds to err how far the moves have come, if any has a result.
func stoppedAfter(results []Result, moves []zkpaths.Reassignment, err error) error {
	if len(results) == 0 {
		return err
	}
	err = fmt.Errorf("stopped after %d of %d partitions: %w", len(results), len(moves), err)
	if Failures(results) == len(results) {
		return err
	}
	return partlyDone(err)
}

// partlyDone gives the kind Partial to an error that follows work that was done. An error
// that leaves the outcome unknown keeps its kind, for which callers leave the throttles.
func partlyDone(err error) error {
	if errkind.Of(err) == errkind.Unreachable || errors.Is(err, context.Canceled) {
		return err
	}
	return errkind.Partial.Wrap(err)
}

func (a ByRequest) sendReassignments(ctx context.Context, moves []zkpaths.Reassignment, done string) ([]Result, error) {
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
	for _, name := range TopicsOf(PartitionsOf(moves)) {
		req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: name, Partitions: byTopic[name]})
	}
	resp, doubt, err := askToChange[*kmsg.AlterPartitionAssignmentsResponse](ctx, a, req)
	if err != nil {
		return nil, err
	}
	if err := answerError(resp, resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	var results []Result
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			results = append(results, ResultOf(tp.String(), done, doubt(answerError(resp, p.ErrorCode, p.ErrorMessage))))
		}
	}
	return results, nil
}

// Elect leaves the decision to the controller, since the metadata behind e may be stale.
func (a ByRequest) Elect(ctx context.Context, e Election) ([]Result, error) {
	if _, err := a.guardElection(ctx, e); err != nil {
		return nil, err
	}
	if a.validateOnly { // the request has no such field
		return e.expected, nil
	}
	resp, err := ask[*kmsg.ElectLeadersResponse](ctx, a.Client, a.electionRequest(e))
	if err != nil {
		return nil, err
	}
	if err := answerError(resp, resp.ErrorCode, nil); err != nil {
		return nil, err
	}
	var results []Result
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			results = append(results, electionResult(tp, "elected", answerError(resp, p.ErrorCode, p.ErrorMessage)))
		}
	}
	return results, nil
}

// ElectNeeded is like Elect, but only for the partitions that were predicted to need it. With Elect,
// a request for all partitions also affects those that have lost their leader since.
func (a ByRequest) ElectNeeded(ctx context.Context, e Election) ([]Result, error) {
	if len(e.Needed) == 0 {
		return nil, nil // a request without partitions would be for all of them
	}
	e.named = e.Needed
	return a.Elect(ctx, e)
}

func (a ByRequest) electionRequest(e Election) *kmsg.ElectLeadersRequest {
	req := kmsg.NewPtrElectLeadersRequest()
	// Kafka can miss that the leaders have changed, and then reports success only when this time
	// is up. So it must end while we still wait.
	req.TimeoutMillis = a.millis() - a.millis()/10
	if e.unclean {
		req.ElectionType = 1
	}
	numbers := byTopic(e.named)
	for _, name := range TopicsOf(e.named) {
		req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: name, Partitions: numbers[name]})
	}
	return req
}

// byTopic returns the numbers of the partitions of each topic.
func byTopic(partitions []kafka.TopicPartition) map[string][]int32 {
	numbers := map[string][]int32{}
	for _, tp := range partitions {
		numbers[tp.Topic] = append(numbers[tp.Topic], tp.Partition)
	}
	return numbers
}
