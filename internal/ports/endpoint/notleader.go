package endpoint

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// These requests are for partition leaders and coordinators. The controller offers and refuses
// them, because a node without them is considered too old by tools that list groups on every
// node, and by Java producers before 2.8.

// elsewhere returns those requests with the highest versions of Kafka 3.9.1.
func elsewhere() []api {
	var all []api
	for code, rows := range map[kafka.ErrorCode][]api{
		kafka.NotLeaderOrFollower: {{key: kmsg.Produce, max: 11}, {key: kmsg.Fetch, max: 17}, {key: kmsg.ListOffsets, max: 9}, {key: kmsg.DeleteRecords, max: 2},
			{key: kmsg.OffsetForLeaderEpoch, max: 4}, {key: kmsg.DescribeProducers}},
		kafka.NotCoordinator: {{key: kmsg.OffsetCommit, max: 9}, {key: kmsg.OffsetFetch, max: 9}, {key: kmsg.JoinGroup, max: 9}, {key: kmsg.Heartbeat, max: 4},
			{key: kmsg.LeaveGroup, max: 5}, {key: kmsg.SyncGroup, max: 5}, {key: kmsg.DescribeGroups, max: 5}, {key: kmsg.DeleteGroups, max: 2}, {key: kmsg.OffsetDelete},
			{key: kmsg.AddPartitionsToTxn, max: 3}, {key: kmsg.AddOffsetsToTxn, max: 4}, {key: kmsg.EndTxn, max: 4}, {key: kmsg.TxnOffsetCommit, max: 4},
			{key: kmsg.DescribeTransactions}},
	} {
		for _, a := range rows {
			a.handle = func(_ *Endpoint, _ context.Context, req kmsg.Request) (kmsg.Response, error) {
				return refuseAll(req, code)
			}
			all = append(all, a)
		}
	}
	return all
}

var errUnanswered = errors.New("records were sent to a node that leads no partitions, with acks=0")

// refuseAll returns a response with code in every place where Kafka sets it.
func refuseAll(req kmsg.Request, code kafka.ErrorCode) (kmsg.Response, error) {
	if produce, ok := req.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
		return nil, errUnanswered // the client learns of it from the closed connection
	}
	return apierror.All(req, events.RowError{Error: code}), nil
}
