package endpoint

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// describeConfigs answers DescribeConfigs (spec/admin-api.md §7.3). Without Hooks.Shown it
// returns only what is set in ZooKeeper, and the one default that kafka-topics needs.
func (e *Endpoint) describeConfigs(ctx context.Context, req *kmsg.DescribeConfigsRequest) (kmsg.Response, error) {
	if e.shown != nil {
		return e.shown(ctx, req)
	}
	resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
	for _, r := range req.Resources {
		out := kmsg.NewDescribeConfigsResponseResource()
		out.ResourceType, out.ResourceName = r.ResourceType, r.ResourceName
		set, source, err := e.resourceConfigs(ctx, r)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		out.ErrorCode, out.ErrorMessage = apierror.Fields(err)
		for _, name := range slices.Sorted(maps.Keys(set)) {
			if wantsConfig(r, name) {
				out.Configs = append(out.Configs, configEntry(req, name, set[name], source))
			}
		}
		if _, ok := set[minISR]; !ok && err == nil && r.ResourceType == kmsg.ConfigResourceTypeTopic && wantsConfig(r, minISR) {
			out.Configs = append(out.Configs, configEntry(req, minISR, "1", kmsg.ConfigSourceDefaultConfig))
		}
		resp.Resources = append(resp.Resources, out)
	}
	return resp, nil
}

// minISR is what kafka-topics --describe compares the ISR with.
const minISR = "min.insync.replicas"

func wantsConfig(r kmsg.DescribeConfigsRequestResource, name string) bool {
	return len(r.ConfigNames) == 0 || slices.Contains(r.ConfigNames, name)
}

// resourceConfigs returns the keys set on a resource, and their source. An error wraps the code to answer.
func (e *Endpoint) resourceConfigs(ctx context.Context, r kmsg.DescribeConfigsRequestResource) (map[string]string, kmsg.ConfigSource, error) {
	switch r.ResourceType {
	case kmsg.ConfigResourceTypeTopic:
		if why := kafka.ValidTopicName(r.ResourceName); why != "" {
			return nil, 0, apierror.New(kafka.InvalidTopicException, "%s", why)
		}
		if err := e.reads.enter(ctx); err != nil {
			return nil, 0, err
		}
		defer e.reads.leave()
		set, err := e.configs.Topic(ctx, r.ResourceName)
		return set, kmsg.ConfigSourceDynamicTopicConfig, err
	case kmsg.ConfigResourceTypeBroker:
		if r.ResourceName == "" {
			if err := e.reads.enter(ctx); err != nil {
				return nil, 0, err
			}
			defer e.reads.leave()
			set, err := e.configs.BrokerDefaults(ctx)
			return set, kmsg.ConfigSourceDynamicDefaultBrokerConfig, err
		}
		return nil, 0, e.ownBroker(r.ResourceName)
	}
	return nil, 0, apierror.New(kafka.InvalidRequest, "resources of type %d have no configuration here", r.ResourceType)
}

// ownBroker returns an error unless name is this node's id.
func (e *Endpoint) ownBroker(name string) error {
	if name == strconv.Itoa(int(e.id)) {
		return nil
	}
	return apierror.New(kafka.InvalidRequest, "this is node %d, which does not serve the configuration of broker %q; ask that broker", e.id, name)
}

func configEntry(req *kmsg.DescribeConfigsRequest, name, value string, source kmsg.ConfigSource) kmsg.DescribeConfigsResponseResourceConfig {
	c := kmsg.NewDescribeConfigsResponseResourceConfig()
	value = kafka.UnderstoodTopicConfig(name, value) // other tools may not have normalized it
	c.Name, c.Value, c.Source, c.ConfigType = name, new(value), source, configType(name)
	c.IsDefault = source == kmsg.ConfigSourceDefaultConfig
	if req.IncludeSynonyms {
		s := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
		s.Name, s.Value, s.Source = name, new(value), source
		c.ConfigSynonyms = append(c.ConfigSynonyms, s)
	}
	return c
}

// configType returns the protocol's type of a topic key, or 0 if the key is unknown.
func configType(name string) kmsg.ConfigType {
	c, _ := kafka.TopicConfigFor(name)
	return kmsg.ConfigType(c.Type)
}
