package requestfault

import (
	"maps"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// IsSessionError reports whether Kafka sends code at the top of a Fetch response, not for partitions.
func IsSessionError(code kafka.ErrorCode) bool {
	return code == apierror.FetchSessionIDNotFound || code == apierror.InvalidFetchSessionEpoch || code == apierror.FetchSessionTopicIDError
}

// isOffsetError reports whether Kafka sends code for the partitions of an OffsetFetch, not for its group.
func isOffsetError(code kafka.ErrorCode) bool {
	return code == apierror.UnstableOffsetCommit || code == kafka.UnknownTopicOrPartition || code == kafka.TopicAuthorizationFailed
}

// carries reports whether the response to a request has a place for an error. It may have no rows,
// or be of a version without the field.
func carries(a Arrival, code kafka.ErrorCode) bool {
	switch req := a.Request.(type) {
	case *kmsg.FetchRequest:
		if IsSessionError(code) {
			return req.Version >= 7
		}
		return len(a.Topics) > 0
	case *kmsg.MetadataRequest:
		return len(a.Topics) > 0
	case *kmsg.OffsetFetchRequest:
		if isOffsetError(code) {
			return len(a.Topics) > 0
		}
	}
	sent := a.Request.ResponseKind()
	return sent.ReadFrom(apierror.All(a.Request, events.RowError{Error: code}).AppendTo(nil)) == nil && hasError(reflect.ValueOf(sent).Elem())
}

func hasError(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Name == "ErrorCode" && !v.Field(i).IsZero() || hasError(v.Field(i)) {
				return true
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			if hasError(v.Index(i)) {
				return true
			}
		}
	}
	return false
}

// Fail puts the errors of o into the response to r, which is not a Fetch. It reports whether it has
// answered. If not, the caller must serve r, from which the failed topics have been removed.
func Fail(r *wire.Request, o Outcome, name Namer) (answered bool) {
	if len(o.behind) > 0 {
		failBehind(r, o.behind)
	}
	if !o.Fails() {
		return false
	}
	switch req := r.Kafka.(type) {
	case *kmsg.MetadataRequest:
		failMetadata(r, req, o, name)
		return false
	case *kmsg.OffsetFetchRequest:
		if o.Whole == kafka.NoError || isOffsetError(o.Whole) {
			r.Amend(func(resp kmsg.Response) { failOffsets(resp.(*kmsg.OffsetFetchResponse), o) })
			return false
		}
	}
	var resp kmsg.Response
	if o.Whole != kafka.NoError {
		resp = apierror.All(r.Kafka, events.RowError{Error: o.Whole})
	} else {
		var more bool
		switch resp, more = removeFailed(r, o, name); {
		case more && r.Key == int16(kmsg.AddPartitionsToTxn): // partitions are added all or none
			apierror.AppendRows(resp, apierror.Rows(r.Kafka, events.RowError{Error: kafka.OperationNotAttempted}))
		case more:
			r.Amend(func(served kmsg.Response) { apierror.AppendRows(served, resp) })
			return false
		}
	}
	if req, ok := r.Kafka.(*kmsg.ProduceRequest); ok && req.Acks == 0 {
		r.Hangup() // the only way to tell a producer that expects no answer
	} else {
		r.Reply(resp)
	}
	return true
}

// removeFailed takes the failed topics out of r. It returns their response, and whether others are left.
func removeFailed(r *wire.Request, o Outcome, name Namer) (failed kmsg.Response, more bool) {
	failed = r.Kafka.ResponseKind()
	codes := append(slices.Sorted(maps.Values(o.Topics)), o.Whole)
	for _, code := range slices.Compact(codes) {
		if code != kafka.NoError {
			part, _ := only(r.Kafka, name, func(topic string) bool { return o.ErrorOf(topic) == code })
			apierror.AppendRows(failed, apierror.Rows(part, events.RowError{Error: code}))
		}
	}
	r.Kafka, more = only(r.Kafka, name, func(topic string) bool { return o.ErrorOf(topic) == kafka.NoError })
	return failed, more
}

// failMetadata fails topics only. As in Kafka, the response still lists the brokers.
func failMetadata(r *wire.Request, req *kmsg.MetadataRequest, o Outcome, name Namer) {
	if WantsAllTopics(req) {
		r.Amend(func(resp kmsg.Response) {
			topics := resp.(*kmsg.MetadataResponse).Topics
			for i := range topics {
				if code := o.ErrorOf(topicOf(reflect.ValueOf(topics[i]), name)); code != kafka.NoError {
					topics[i].ErrorCode, topics[i].Partitions = int16(code), nil
				}
			}
		})
		return
	}
	failed, more := removeFailed(r, o, name) // so that they are not created either
	r.Amend(func(resp kmsg.Response) {
		if !more { // in version 0, a request without topics has asked for all
			resp.(*kmsg.MetadataResponse).Topics = nil
		}
		apierror.AppendRows(resp, failed)
	})
}

// failOffsets replaces the offsets of the failed topics.
func failOffsets(resp *kmsg.OffsetFetchResponse, o Outcome) {
	for _, t := range resp.Topics {
		for i, p := range t.Partitions {
			if code := o.ErrorOf(t.Topic); code != kafka.NoError {
				t.Partitions[i] = kmsg.OffsetFetchResponseTopicPartition{Partition: p.Partition, Offset: -1, LeaderEpoch: -1, Metadata: new(""), ErrorCode: int16(code)}
			}
		}
	}
	for _, g := range resp.Groups {
		for _, t := range g.Topics {
			for i, p := range t.Partitions {
				if code := o.ErrorOf(t.Topic); code != kafka.NoError {
					t.Partitions[i] = kmsg.OffsetFetchResponseGroupTopicPartition{Partition: p.Partition, Offset: -1, LeaderEpoch: -1, Metadata: new(""), ErrorCode: int16(code)}
				}
			}
		}
	}
}
