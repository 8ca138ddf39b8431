package samereply

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Question is a request to send at every supported version from From to To.
type Question struct {
	Name     string
	From, To int16 // a To of 0 means the newest
	Build    func() kmsg.Request
}

const (
	groupKind = 0
	txnKind   = 1
	exact     = 0
	byDefault = 1
	anything  = 2
)

// Questions returns read-only or idempotent requests. The topic must exist and be the only
// non-internal one.
func Questions(topic string) []Question {
	all := clusterQuestions(topic)
	all = append(all, configQuestions(topic)...)
	all = append(all, securityQuestions()...)
	return append(all, coordinatorQuestions()...)
}

func clusterQuestions(topic string) []Question {
	metadata := func(auto bool, names ...string) func() kmsg.Request {
		return func() kmsg.Request {
			req := kmsg.NewPtrMetadataRequest()
			req.AllowAutoTopicCreation, req.IncludeClusterAuthorizedOperations, req.IncludeTopicAuthorizedOperations = auto, true, true
			req.Topics = []kmsg.MetadataRequestTopic{}
			for _, n := range names {
				t := kmsg.NewMetadataRequestTopic()
				t.Topic = &n
				req.Topics = append(req.Topics, t)
			}
			return req
		}
	}
	return []Question{
		{Name: "metadata of a topic", Build: metadata(false, topic)},
		{Name: "metadata of no topic", From: 1, Build: metadata(false)},
		{Name: "metadata of a topic that is not there", From: 4, Build: metadata(false, "no-such-topic")},
		{Name: "metadata of an illegal name", Build: metadata(true, "a/b")},
		{Name: "metadata by an unknown id", From: 12, Build: func() kmsg.Request {
			req := kmsg.NewPtrMetadataRequest()
			t := kmsg.NewMetadataRequestTopic()
			t.TopicID = [16]byte{1, 2, 3}
			req.Topics = append(req.Topics, t)
			return req
		}},
		{Name: "the cluster", Build: func() kmsg.Request {
			req := kmsg.NewPtrDescribeClusterRequest()
			req.IncludeClusterAuthorizedOperations = true
			return req
		}},
		{Name: "the cluster's controllers", From: 1, Build: func() kmsg.Request {
			req := kmsg.NewPtrDescribeClusterRequest()
			req.EndpointType = 2
			return req
		}},
	}
}

func configQuestions(topic string) []Question {
	describe := func(kind kmsg.ConfigResourceType, name string, keys []string) func() kmsg.Request {
		return func() kmsg.Request {
			req := kmsg.NewPtrDescribeConfigsRequest()
			req.IncludeSynonyms = true
			r := kmsg.NewDescribeConfigsRequestResource()
			r.ResourceType, r.ResourceName, r.ConfigNames = kind, name, keys
			req.Resources = append(req.Resources, r)
			return req
		}
	}
	change := func(kind kmsg.ConfigResourceType, name, key, value string) func() kmsg.Request {
		return func() kmsg.Request {
			req := kmsg.NewPtrIncrementalAlterConfigsRequest()
			req.ValidateOnly = true
			r := kmsg.NewIncrementalAlterConfigsRequestResource()
			r.ResourceType, r.ResourceName = kind, name
			c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
			c.Name, c.Value = key, &value
			r.Configs = append(r.Configs, c)
			req.Resources = append(req.Resources, r)
			return req
		}
	}
	const (
		ofTopic, ofBroker = kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker
		retention         = "retention.ms"
	)
	return []Question{
		{Name: "configuration of a topic", Build: describe(ofTopic, topic, nil)},
		{Name: "configuration of a topic, with no names", Build: describe(ofTopic, topic, []string{})},
		{Name: "one key of a topic", Build: describe(ofTopic, topic, []string{retention, "no.such.key"})},
		{Name: "configuration of a topic that is not there", Build: describe(ofTopic, "no-such-topic", nil)},
		{Name: "configuration of an illegal name", Build: describe(ofTopic, "a/b", nil)},
		{Name: "what all brokers have", Build: describe(ofBroker, "", nil)},
		{Name: "configuration of another broker", Build: describe(ofBroker, "77", nil)},
		{Name: "configuration of a broker without a number", Build: describe(ofBroker, "one", nil)},
		{Name: "a topic may be changed", Build: change(ofTopic, topic, retention, "60000")},
		{Name: "a topic may not be changed to that", Build: change(ofTopic, topic, retention, "-5")},
		{Name: "a key that topics do not have", Build: change(ofTopic, topic, "no.such.key", "1")},
		{Name: "a topic that is not there cannot be changed", Build: change(ofTopic, "no-such-topic", retention, "60000")},
		{Name: "all brokers may be changed", Build: change(ofBroker, "", "log.retention.ms", "60000")},
		{Name: "a key that only real brokers take", Build: change(ofBroker, "", "log.cleaner.threads", "2")},
		{Name: "another broker cannot be changed", Build: change(ofBroker, "77", "log.retention.ms", "60000")},
	}
}

func coordinatorQuestions() []Question {
	find := func(kind int8, keys ...string) func() kmsg.Request {
		return func() kmsg.Request {
			req := kmsg.NewPtrFindCoordinatorRequest()
			req.CoordinatorType, req.CoordinatorKey, req.CoordinatorKeys = kind, keys[0], keys
			return req
		}
	}
	return []Question{
		{Name: "a group's coordinator", Build: find(groupKind, "readers")},
		{Name: "two groups' coordinators", From: 4, Build: find(groupKind, "readers", "writers")},
		{Name: "a transaction's coordinator", From: 1, Build: find(txnKind, "payments")},
		{Name: "the coordinator of nothing known", From: 1, Build: find(9, "x")},
	}
}
