package apierror

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// NotController answers a request that only the active controller serves.
var NotController = Row(kafka.NotController, "this is not the active controller of the cluster")

// All returns the response that refuses a whole request, with the error in every place
// where Kafka sets it. An empty message is sent as null.
func All(req kmsg.Request, why events.RowError) kmsg.Response {
	resp := req.ResponseKind()
	switch req := req.(type) {
	case *kmsg.LeaveGroupRequest, *kmsg.OffsetDeleteRequest, *kmsg.AlterPartitionRequest, *kmsg.ListPartitionReassignmentsRequest:
		// These have the error at the top level only.
	case *kmsg.ElectLeadersRequest, *kmsg.AlterPartitionAssignmentsRequest:
		resp = Rows(req, why)
	case *kmsg.OffsetFetchRequest: // per group, except in the oldest versions
		if req.Version < 2 {
			return Rows(req, why)
		}
		if req.Version >= 8 {
			out := resp.(*kmsg.OffsetFetchResponse)
			for _, g := range req.Groups {
				out.Groups = append(out.Groups, failed(kmsg.OffsetFetchResponseGroup{Group: g.Group}, why))
			}
			return out
		}
	default:
		return Rows(req, why)
	}
	fail(reflect.ValueOf(resp).Elem(), why)
	return resp
}

// Rows returns a response with the error in the innermost row for each row of the request, or
// at the top level if the response has no such rows.
func Rows(req kmsg.Request, why events.RowError) kmsg.Response {
	resp := req.ResponseKind()
	switch out := resp.(type) {
	case *kmsg.DescribeACLsResponse, *kmsg.CreateACLsResponse, *kmsg.DeleteACLsResponse:
		return ACLs(req, why)
	case *kmsg.DescribeTransactionsResponse:
		for _, id := range req.(*kmsg.DescribeTransactionsRequest).TransactionalIDs {
			out.TransactionStates = append(out.TransactionStates, failed(kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: id}, why))
		}
	case *kmsg.WriteTxnMarkersResponse:
		mirror(reflect.ValueOf(req).Elem(), reflect.ValueOf(out).Elem(), why)
		for i, m := range req.(*kmsg.WriteTxnMarkersRequest).Markers {
			out.Markers[i].ProducerID = m.ProducerID
		}
	case *kmsg.FindCoordinatorResponse:
		*out = failed(*out, why) // sent below version 4
		for _, key := range req.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
			out.Coordinators = append(out.Coordinators, failed(kmsg.FindCoordinatorResponseCoordinator{Key: key}, why))
		}
	case *kmsg.DeleteTopicsResponse:
		mirror(reflect.ValueOf(req).Elem(), reflect.ValueOf(out).Elem(), why)
		for _, name := range req.(*kmsg.DeleteTopicsRequest).TopicNames { // below version 6
			out.Topics = append(out.Topics, failed(kmsg.DeleteTopicsResponseTopic{Topic: &name}, why))
		}
	case *kmsg.AlterReplicaLogDirsResponse: // the response does not name the directories
		for _, dir := range req.(*kmsg.AlterReplicaLogDirsRequest).Dirs {
			mirror(reflect.ValueOf(dir), reflect.ValueOf(out).Elem(), why)
		}
	case *kmsg.AlterClientQuotasResponse:
		for _, e := range req.(*kmsg.AlterClientQuotasRequest).Entries {
			var row kmsg.AlterClientQuotasResponseEntry
			for _, part := range e.Entity {
				row.Entity = append(row.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name})
			}
			out.Entries = append(out.Entries, failed(row, why))
		}
	case *kmsg.AlterUserSCRAMCredentialsResponse:
		for _, name := range alteredUsers(req.(*kmsg.AlterUserSCRAMCredentialsRequest)) {
			out.Results = append(out.Results, failed(kmsg.AlterUserSCRAMCredentialsResponseResult{User: name}, why))
		}
	default:
		mirror(reflect.ValueOf(req).Elem(), reflect.ValueOf(resp).Elem(), why)
	}
	return resp
}

// AppendRows appends the rows of more to those of resp, which has the same type.
func AppendRows(resp, more kmsg.Response) {
	to, from := reflect.ValueOf(resp).Elem(), reflect.ValueOf(more).Elem()
	for i := range to.NumField() {
		if f := to.Field(i); f.Kind() == reflect.Slice {
			f.Set(reflect.AppendSlice(f, from.Field(i)))
		}
	}
}

func alteredUsers(req *kmsg.AlterUserSCRAMCredentialsRequest) []string {
	var users []string
	for _, d := range req.Deletions {
		users = append(users, d.Name)
	}
	for _, u := range req.Upsertions {
		users = append(users, u.Name)
	}
	slices.Sort(users)
	return slices.Compact(users)
}

// Names of fields in kmsg. Those of rows and keys are the same in requests and responses.
var (
	rowFields = []string{"Topics", "Partitions", "Groups", "Resources", "Markers"}
	// keyFields are the fields by which a client matches the rows of a response.
	keyFields = []string{"Topic", "TopicID", "Partition", "Group", "MemberID", "TransactionalID", "ResourceType", "ResourceName"}
	// unknownFields are -1 next to an error.
	unknownFields = []string{"BaseOffset", "HighWatermark", "LowWatermark", "Offset", "NodeID", "Port", "ProducerEpoch"}
)

// mirror copies the request's rows into the response and sets the error on the innermost ones.
func mirror(asked, answer reflect.Value, why events.RowError) {
	inner := false
	for i := range answer.NumField() {
		name := answer.Type().Field(i).Name
		from, to := asked.FieldByName(name), answer.Field(i)
		switch {
		case !from.IsValid():
		case from.Type() == to.Type() && slices.Contains(keyFields, name):
			to.Set(from)
		case slices.Contains(rowFields, name):
			inner = true
			to.Grow(from.Len())
			for k := range from.Len() {
				to.SetLen(to.Len() + 1)
				row := to.Index(to.Len() - 1).Addr()
				if d, ok := row.Interface().(interface{ Default() }); ok {
					d.Default()
				}
				if from.Index(k).Kind() == reflect.Struct {
					mirror(from.Index(k), row.Elem(), why)
				} else {
					named(from.Index(k), row.Elem(), why)
				}
			}
		}
	}
	if !inner {
		fail(answer, why)
	}
}

// named fills a row for which the request has only a name or a number.
func named(name, row reflect.Value, why events.RowError) {
	fail(row, why)
	for i := range row.NumField() {
		if row.Field(i).Type() == name.Type() {
			row.Field(i).Set(name)
			return
		}
	}
}

// fail sets the error on a response or on one of its rows.
func fail(row reflect.Value, why events.RowError) {
	for i := range row.NumField() {
		switch name := row.Type().Field(i).Name; {
		case name == "ErrorCode":
			row.Field(i).SetInt(int64(why.Error))
		case name == "ErrorMessage" && why.Message != "":
			row.Field(i).Set(reflect.ValueOf(&why.Message))
		case name == "Metadata": // of a committed offset
			row.Field(i).Set(reflect.ValueOf(new("")))
		case slices.Contains(unknownFields, name):
			row.Field(i).SetInt(-1)
		}
	}
}

func failed[Row any](row Row, why events.RowError) Row {
	fail(reflect.ValueOf(&row).Elem(), why)
	return row
}
