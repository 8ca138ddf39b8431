package requestfault

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Namer returns the name of the topic with an id, or "".
type Namer func(kafka.TopicID) string

// Part is a row of a request that can fail while the others are served.
type Part struct {
	Topic     string // "" for any other row, such as a broker's configuration or an unknown topic id
	Partition int32  // or NoPartition

	// If the request lists groups or transactional ids, listed is set, and id is that of the row.
	listed bool
	id     string
}

// NoPartition is the Partition of a row that is about a whole topic, or about none.
const NoPartition = -1

func idPart(id string) Part { return Part{Partition: NoPartition, listed: true, id: id} }

// Parts returns the rows of a request, if its faults can be limited to some of them.
func Parts(req kmsg.Request, name Namer) (all []Part) {
	collect := func(p Part) bool {
		all = append(all, p)
		return true
	}
	offsets, ok := req.(*kmsg.OffsetFetchRequest)
	if !ok || offsets.Version < 8 {
		only(req, name, collect)
		return all
	}
	for _, g := range offsets.Groups {
		before, row := len(all), idPart(g.Group)
		for _, t := range g.Topics {
			filterTopic(reflect.ValueOf(t), name, func(p Part) bool {
				p.listed, p.id = true, g.Group
				return collect(p)
			})
		}
		if len(all) == before {
			collect(row)
		}
	}
	return all
}

// only returns a copy of req with the parts for which keep is true, and whether there are any.
// It is not for the OffsetFetch that lists groups, whose rows are nested.
func only(req kmsg.Request, name Namer, keep func(Part) bool) (part kmsg.Request, found bool) {
	part = kmsg.RequestForKey(req.Key())
	fields := reflect.ValueOf(part).Elem()
	fields.Set(reflect.ValueOf(req).Elem())
	if ids := listedIDs(part); ids != nil {
		*ids = slices.DeleteFunc(slices.Clone(*ids), func(id string) bool { return !keep(idPart(id)) })
		return part, len(*ids) > 0
	}
	if !slices.Contains(byTopic, kmsg.Key(req.Key())) {
		return part, false
	}
	for _, field := range []string{"Topics", "TopicNames", "Resources"} {
		rows := fields.FieldByName(field)
		if !rows.IsValid() {
			continue
		}
		kept := reflect.MakeSlice(rows.Type(), 0, 0) // not nil, which in many requests means all
		for _, row := range rows.Seq2() {
			if row, ok := filterTopic(row, name, keep); ok {
				kept, found = reflect.Append(kept, row), true
			}
		}
		rows.Set(kept)
	}
	return part, found
}

// filterTopic returns a topic's row with the parts for which keep is true, and whether there are any.
func filterTopic(row reflect.Value, name Namer, keep func(Part) bool) (reflect.Value, bool) {
	topic, partitions := topicOf(row, name), partitionsOf(row)
	if !partitions.IsValid() || partitions.Len() == 0 {
		return row, keep(Part{Topic: topic, Partition: NoPartition})
	}
	kept := reflect.Zero(partitions.Type())
	for _, p := range partitions.Seq2() {
		if keep(Part{Topic: topic, Partition: numberOf(p)}) {
			kept = reflect.Append(kept, p)
		}
	}
	filtered := reflect.New(row.Type()).Elem()
	filtered.Set(row)
	partitionsOf(filtered).Set(kept)
	return filtered, kept.Len() > 0
}

// partitionsOf returns the partitions in a topic's row, or the zero Value.
func partitionsOf(row reflect.Value) reflect.Value {
	if row.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	return row.FieldByName("Partitions")
}

func numberOf(partition reflect.Value) int32 {
	if partition.Kind() == reflect.Struct {
		partition = partition.FieldByName("Partition")
	}
	return int32(partition.Int())
}

func topicOf(row reflect.Value, name Namer) string {
	if row.Kind() == reflect.String {
		return row.String()
	}
	if kind := row.FieldByName("ResourceType"); kind.IsValid() {
		if kind.Interface() != kmsg.ConfigResourceTypeTopic {
			return ""
		}
		return row.FieldByName("ResourceName").String()
	}
	if topic := reflect.Indirect(row.FieldByName("Topic")); topic.IsValid() && topic.String() != "" {
		return topic.String()
	}
	if id := row.FieldByName("TopicID"); id.IsValid() && !id.IsZero() {
		return name(id.Interface().([16]byte))
	}
	return ""
}

// listedIDs returns the field in which a request lists groups or transactional ids, or nil.
func listedIDs(req kmsg.Request) *[]string {
	switch req := req.(type) {
	case *kmsg.FindCoordinatorRequest:
		if req.Version >= 4 {
			return &req.CoordinatorKeys
		}
	case *kmsg.DescribeGroupsRequest:
		return &req.Groups
	case *kmsg.DeleteGroupsRequest:
		return &req.Groups
	case *kmsg.ConsumerGroupDescribeRequest:
		return &req.Groups
	case *kmsg.DescribeTransactionsRequest:
		return &req.TransactionalIDs
	}
	return nil
}

// idsOf returns the groups and the transactional ids that a request names.
func idsOf(req kmsg.Request) (groups, transactional []string) {
	var listed []string
	if ids := listedIDs(req); ids != nil {
		listed = *ids
	}
	switch req := req.(type) {
	case *kmsg.FindCoordinatorRequest:
		if req.Version < 4 {
			listed = []string{req.CoordinatorKey}
		}
		if req.CoordinatorType == 1 {
			return nil, listed
		}
	case *kmsg.DescribeTransactionsRequest:
		return nil, listed
	case *kmsg.OffsetFetchRequest:
		for _, g := range req.Groups {
			listed = append(listed, g.Group)
		}
	}
	text := func(fields ...string) (values []string) {
		for _, field := range fields {
			if v := reflect.Indirect(reflect.ValueOf(req).Elem().FieldByName(field)); v.IsValid() {
				values = append(values, v.String())
			}
		}
		return values
	}
	return slices.Concat(listed, text("Group")), text("TransactionalID", "TransactionID")
}

// WantsAllTopics reports whether a Metadata request asks for every topic.
func WantsAllTopics(req *kmsg.MetadataRequest) bool {
	return req.Topics == nil || req.Version == 0 && len(req.Topics) == 0
}
