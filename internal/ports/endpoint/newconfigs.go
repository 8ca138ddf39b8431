package endpoint

import (
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

type describedConfigs = []kmsg.DescribeConfigsResponseResourceConfig

// addConfigs adds each new topic's full configuration to the response (KIP-525). Inherited
// values come from a broker that knows the topic, or else from this node's defaults.
func (e *Endpoint) addConfigs(ctx context.Context, req *kmsg.CreateTopicsRequest, results []events.NewTopicResult, resp *kmsg.CreateTopicsResponse) {
	if req.Version < 5 || e.topicDefaults == nil {
		return
	}
	alike := map[string][]int{} // rows with the same overrides share one description
	var samples []string
	for i, r := range results {
		if r.Error != kafka.NoError {
			continue
		}
		key := fmt.Sprintf("%q", r.Configs)
		if alike[key] = append(alike[key], i); len(alike[key]) == 1 && !req.ValidateOnly {
			samples = append(samples, req.Topics[i].Topic)
		}
	}
	atBroker := e.configsAtBroker(ctx, samples)
	defaults := sync.OnceValues(func() (describedConfigs, error) { return e.topicDefaults(ctx) })
	for _, rows := range alike {
		inherited, ok := atBroker[req.Topics[rows[0]].Topic]
		var err error
		if !ok {
			inherited, err = defaults()
		}
		configs := withOverrides(inherited, results[rows[0]].Configs)
		for _, i := range rows {
			resp.Topics[i].Configs, resp.Topics[i].ConfigErrorCode = configs, int16(apierror.RowOf(err).Error)
		}
	}
}

// configsAtBroker returns the configurations of those topics that a broker describes in time.
func (e *Endpoint) configsAtBroker(ctx context.Context, topics []string) map[string]describedConfigs {
	if e.relay == nil || len(topics) == 0 {
		return nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Version = 1 // the first with sources
	for _, t := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t})
	}
	answer, _ := e.pass(ctx, relayedRequest{req: req, optional: true}) // a failure does not affect the creation
	found := map[string]describedConfigs{}
	if resp, ok := answer.(*kmsg.DescribeConfigsResponse); ok {
		for _, r := range resp.Resources {
			if r.ErrorCode == 0 {
				found[r.ResourceName] = r.Configs
			}
		}
	}
	return found
}

// withOverrides returns a topic's configuration as CreateTopics has it; it is never nil.
func withOverrides(inherited describedConfigs, overrides map[string]string) []kmsg.CreateTopicsResponseTopicConfig {
	out := make([]kmsg.CreateTopicsResponseTopicConfig, 0, len(inherited))
	for _, c := range inherited {
		if value, ok := overrides[c.Name]; ok {
			c.Value, c.Source = &value, kmsg.ConfigSourceDynamicTopicConfig
		}
		out = append(out, kmsg.CreateTopicsResponseTopicConfig{Name: c.Name, Value: c.Value, ReadOnly: c.ReadOnly, Source: int8(c.Source), IsSensitive: c.IsSensitive})
	}
	return out
}
