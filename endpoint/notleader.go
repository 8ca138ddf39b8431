package endpoint

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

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
	resp := req.ResponseKind()
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		if req.Acks == 0 {
			return nil, errUnanswered // the client learns of it from the closed connection
		}
	case *kmsg.LeaveGroupRequest: // at the top level, even if it has members
		resp.(*kmsg.LeaveGroupResponse).ErrorCode = int16(code)
		return resp, nil
	case *kmsg.OffsetDeleteRequest:
		resp.(*kmsg.OffsetDeleteResponse).ErrorCode = int16(code)
		return resp, nil
	case *kmsg.DescribeTransactionsRequest:
		out := resp.(*kmsg.DescribeTransactionsResponse)
		for _, id := range req.TransactionalIDs {
			row := kmsg.NewDescribeTransactionsResponseTransactionState()
			row.TransactionalID, row.ErrorCode = id, int16(code)
			out.TransactionStates = append(out.TransactionStates, row)
		}
		return out, nil
	case *kmsg.OffsetFetchRequest: // per group, except in the oldest versions
		if req.Version < 2 {
			break
		}
		out := resp.(*kmsg.OffsetFetchResponse)
		if req.Version < 8 {
			out.ErrorCode = int16(code)
		}
		for _, g := range req.Groups {
			row := kmsg.NewOffsetFetchResponseGroup()
			row.Group, row.ErrorCode = g.Group, int16(code)
			out.Groups = append(out.Groups, row)
		}
		return out, nil
	}
	mirror(reflect.ValueOf(req).Elem(), reflect.ValueOf(resp).Elem(), code)
	return resp, nil
}

// keyFields are the fields by which a client matches the rows of a response.
var keyFields = []string{"Topic", "TopicID", "Partition", "Group", "MemberID", "TransactionalID"}

// mirror copies the request's rows into the response and sets code on the innermost ones. Rows
// and key fields have the same names in both.
func mirror(asked, answer reflect.Value, code kafka.ErrorCode) {
	inner := false
	for i := range answer.NumField() {
		name := answer.Type().Field(i).Name
		from, to := asked.FieldByName(name), answer.Field(i)
		switch {
		case !from.IsValid():
		case from.Type() == to.Type() && slices.Contains(keyFields, name):
			to.Set(from)
		case from.Kind() == reflect.Slice && to.Kind() == reflect.Slice && to.Type().Elem().Kind() == reflect.Struct:
			inner = true
			for k := range from.Len() {
				row := reflect.New(to.Type().Elem())
				if d, ok := row.Interface().(interface{ Default() }); ok {
					d.Default()
				}
				if from.Index(k).Kind() == reflect.Struct {
					mirror(from.Index(k), row.Elem(), code)
				} else {
					named(from.Index(k), row.Elem(), code)
				}
				to.Set(reflect.Append(to, row.Elem()))
			}
		}
	}
	if f := answer.FieldByName("ErrorCode"); f.IsValid() && !inner {
		f.SetInt(int64(code))
	}
}

// named fills a row for which the request has only a name or a number.
func named(name, row reflect.Value, code kafka.ErrorCode) {
	row.FieldByName("ErrorCode").SetInt(int64(code))
	for i := range row.NumField() {
		if f := row.Type().Field(i); f.Type == name.Type() && f.Name != "ErrorCode" {
			row.Field(i).Set(name)
			return
		}
	}
}
