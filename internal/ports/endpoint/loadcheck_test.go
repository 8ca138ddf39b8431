package endpoint

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestTopicsThatABrokerCannotLoadAreRefused(t *testing.T) {
	topic := func(name string, format *string) kmsg.CreateTopicsRequestTopic {
		return kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "message.format.version", Value: format}}}
	}
	loadable, tooNew := new("2.8"), new("3.0")
	topics := []kmsg.CreateTopicsRequestTopic{topic("null", nil), topic("bad", tooNew), topic("good", loadable), topic("worse", tooNew),
		topic("orders", tooNew), topic(metadataTopic, nil)}
	want := []kafka.ErrorCode{kafka.InvalidConfig, kafka.InvalidConfig, kafka.NoError, kafka.InvalidConfig, kafka.TopicAlreadyExists, kafka.InvalidRequest}

	for _, validateOnly := range []bool{false, true} {
		_, loop := small(t, nil)
		hooks, checks := &Hooks{}, 0
		hooks.LoadCheck = func(context.Context) func(map[string]string) string {
			checks++
			return func(configs map[string]string) string {
				if configs["message.format.version"] == *tooNew {
					return "100% too new"
				}
				return ""
			}
		}
		e := newEndpoint(Options{ID: selfID, Listener: "PLAINTEXT", Loop: loop, Configs: newSmallConfigs(), Hooks: hooks})
		resp, err := e.answer(t.Context(), &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, Topics: topics, ValidateOnly: validateOnly})
		if err != nil {
			t.Fatal(err)
		}
		rows := resp.(*kmsg.CreateTopicsResponse).Topics
		got := each(rows, func(r kmsg.CreateTopicsResponseTopic) kafka.ErrorCode { return kafka.ErrorCode(r.ErrorCode) })
		if !slices.Equal(got, want) || checks != 1 {
			t.Fatalf("got %v with %d checks, want %v with one", got, checks, want)
		}
		if why := *rows[1].ErrorMessage; why != "100% too new" {
			t.Errorf("the reason is %q", why)
		}
		loop.do(func() {
			if loop.topics["bad"] != nil || (loop.topics["good"] == nil) != validateOnly {
				t.Errorf("validate only %t: the topics are %v", validateOnly, loop.topics)
			}
		})
	}
}

func TestChangesThatABrokerCannotLoadAreRefused(t *testing.T) {
	_, loop := small(t, nil)
	hooks := &Hooks{LoadCheck: func(context.Context) func(map[string]string) string {
		return func(configs map[string]string) string {
			return map[string]string{"3.0": "too new"}[configs["message.format.version"]]
		}
	}}
	e := newEndpoint(Options{ID: selfID, Listener: "PLAINTEXT", Loop: loop, Configs: newSmallConfigs(), Hooks: hooks})
	for format, want := range map[string]kafka.ErrorCode{"3.0": kafka.InvalidConfig, "2.8": kafka.NoError} {
		req := kmsg.NewPtrAlterConfigsRequest()
		req.Resources = []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders",
			Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "message.format.version", Value: &format}}}}
		if got := kafka.ErrorCode(answer[*kmsg.AlterConfigsResponse](t, e, req).Resources[0].ErrorCode); got != want {
			t.Errorf("%s: got %v, want %v", format, got, want)
		}
	}
}
