package requestfault

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Namer returns the name of the topic with an id, or "".
type Namer func(kafka.TopicID) string

// Topics returns the topics that a request names, if its faults can be limited to one. Any other
// row, such as a broker's configuration or an unknown id, yields "".
func Topics(req kmsg.Request, name Namer) []string {
	var topics []string
	for _, rows := range topicRows(req) {
		for i := range rows.Len() {
			topics = append(topics, topicOf(rows.Index(i), name))
		}
	}
	return topics
}

// topicRows returns the slices of a request that have a row for each topic.
func topicRows(req kmsg.Request) []reflect.Value {
	if !slices.Contains(byTopic, kmsg.Key(req.Key())) {
		return nil
	}
	var all []reflect.Value
	for _, field := range []string{"Topics", "TopicNames", "Resources"} {
		if rows := reflect.ValueOf(req).Elem().FieldByName(field); rows.IsValid() {
			all = append(all, rows)
		}
	}
	if req, ok := req.(*kmsg.OffsetFetchRequest); ok {
		for i := range req.Groups {
			all = append(all, reflect.ValueOf(&req.Groups[i].Topics).Elem())
		}
	}
	return all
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

// only returns a copy of req with the topics for which keep is true, and whether there are any.
// It is not for OffsetFetch, whose rows are nested.
func only(req kmsg.Request, name Namer, keep func(topic string) bool) (part kmsg.Request, found bool) {
	part = kmsg.RequestForKey(req.Key())
	reflect.ValueOf(part).Elem().Set(reflect.ValueOf(req).Elem())
	for _, rows := range topicRows(part) {
		kept := reflect.MakeSlice(rows.Type(), 0, 0) // not nil, which in many requests means all
		for i := range rows.Len() {
			if keep(topicOf(rows.Index(i), name)) {
				kept, found = reflect.Append(kept, rows.Index(i)), true
			}
		}
		rows.Set(kept)
	}
	return part, found
}

// WantsAllTopics reports whether a Metadata request asks for every topic.
func WantsAllTopics(req *kmsg.MetadataRequest) bool {
	return req.Topics == nil || req.Version == 0 && len(req.Topics) == 0
}
