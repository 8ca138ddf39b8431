package requestfault

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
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
		return len(a.Parts) > 0
	case *kmsg.MetadataRequest:
		return len(a.Parts) > 0
	case *kmsg.OffsetFetchRequest:
		if isOffsetError(code) {
			return slices.ContainsFunc(a.Parts, func(p Part) bool { return p.Topic != "" })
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
// answered. If not, the caller must serve r, from which the failed parts have been removed.
func Fail(r *wire.Request, o Outcome, name Namer) (answered bool) {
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
			merge(resp, apierror.Rows(r.Kafka, events.RowError{Error: kafka.OperationNotAttempted}), name)
		case more:
			r.Amend(func(served kmsg.Response) { merge(served, resp, name) })
			return false
		}
	}
	if expectsNoAnswer(r.Kafka) {
		r.Hangup() // the only way to tell a producer that expects no answer
	} else {
		r.Reply(resp)
	}
	return true
}

func expectsNoAnswer(req kmsg.Request) bool {
	produce, ok := req.(*kmsg.ProduceRequest)
	return ok && produce.Acks == 0
}

// removeFailed takes the failed parts out of r. It returns their response, and whether others are left.
func removeFailed(r *wire.Request, o Outcome, name Namer) (failed kmsg.Response, more bool) {
	failed = r.Kafka.ResponseKind()
	for _, code := range slicesx.SortedSet(slicesx.Map(Parts(r.Kafka, name), o.ErrorOf)) {
		if code != kafka.NoError {
			part, _ := only(r.Kafka, name, func(p Part) bool { return o.ErrorOf(p) == code })
			merge(failed, apierror.Rows(part, events.RowError{Error: code}), name)
		}
	}
	r.Kafka, more = only(r.Kafka, name, func(p Part) bool { return o.ErrorOf(p) == kafka.NoError })
	return failed, more
}

// merge adds the rows of more to resp. A topic gets only one row, since some clients keep only the last.
func merge(resp, more kmsg.Response, name Namer) {
	apierror.AppendRows(resp, more)
	topics := reflect.ValueOf(resp).Elem().FieldByName("Topics")
	if !topics.IsValid() || topics.Len() == 0 || !partitionsOf(topics.Index(0)).IsValid() {
		return
	}
	merged, at := reflect.MakeSlice(topics.Type(), 0, topics.Len()), map[string]int{}
	for _, row := range topics.Seq2() {
		topic := topicOf(row, name)
		if i, ok := at[topic]; ok && topic != "" {
			partitions := partitionsOf(merged.Index(i))
			partitions.Set(reflect.AppendSlice(partitions, partitionsOf(row)))
			continue
		}
		at[topic] = merged.Len()
		merged = reflect.Append(merged, row)
	}
	topics.Set(merged)
}

// failMetadata fails topics and partitions only. As in Kafka, the response still lists the brokers.
func failMetadata(r *wire.Request, req *kmsg.MetadataRequest, o Outcome, name Namer) {
	r.Amend(func(resp kmsg.Response) {
		topics := resp.(*kmsg.MetadataResponse).Topics
		for i := range topics {
			t := &topics[i]
			topic := topicOf(reflect.ValueOf(*t), name)
			if code := o.ErrorOf(Part{Topic: topic, Partition: NoPartition}); code != kafka.NoError {
				t.ErrorCode, t.Partitions = int16(code), nil
			}
			for j := range t.Partitions {
				failPartition(&t.Partitions[j], o.ErrorOf(Part{Topic: topic, Partition: t.Partitions[j].Partition}))
			}
		}
	})
	if WantsAllTopics(req) {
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

func failPartition(p *kmsg.MetadataResponseTopicPartition, code kafka.ErrorCode) {
	if code != kafka.NoError {
		p.ErrorCode = int16(code)
	}
	if code == kafka.LeaderNotAvailable { // clients go by the leader, not by the error
		p.Leader = int32(kafka.NoLeader)
	}
}

// failOffsets replaces the offsets of the failed partitions, and those of the failed groups.
func failOffsets(resp *kmsg.OffsetFetchResponse, o Outcome) {
	for _, t := range resp.Topics {
		for i, p := range t.Partitions {
			if code := o.ErrorOf(Part{Topic: t.Topic, Partition: p.Partition}); code != kafka.NoError {
				t.Partitions[i] = kmsg.OffsetFetchResponseTopicPartition{Partition: p.Partition, Offset: -1, LeaderEpoch: -1, Metadata: new(""), ErrorCode: int16(code)}
			}
		}
	}
	for n, g := range resp.Groups {
		ofGroup := o.ErrorOf(idPart(g.Group))
		wholeGroup := ofGroup != kafka.NoError && !isOffsetError(ofGroup)
		for _, t := range g.Topics {
			for i, p := range t.Partitions {
				code := o.ErrorOf(Part{t.Topic, p.Partition, true, g.Group})
				wholeGroup = wholeGroup && code == ofGroup // an older fault may have taken the partition
				if code != kafka.NoError {
					t.Partitions[i] = kmsg.OffsetFetchResponseGroupTopicPartition{Partition: p.Partition, Offset: -1, LeaderEpoch: -1, Metadata: new(""), ErrorCode: int16(code)}
				}
			}
		}
		if wholeGroup {
			resp.Groups[n] = kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: int16(ofGroup)}
		}
	}
}
