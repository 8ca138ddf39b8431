package brokerport

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/ports/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// configLayer is one source of configuration values (spec/admin-api.md §7.3).
type configLayer struct {
	source kmsg.ConfigSource
	set    map[string]string
}

// Shown answers DescribeConfigs for a broker or a dedicated controller, with defaults and the
// source of each value (spec/admin-api.md §7.3).
type Shown struct {
	ID       kafka.BrokerID
	Release  kafka.ProtocolVersion // determines which topic keys exist
	Version  kafka.ProtocolVersion // inter.broker.protocol.version
	Settings Settings              // the static configuration
	Log      logrus.FieldLogger    // its level is shown as that of the root logger
	// HasTopic reports whether a topic exists.
	HasTopic func(ctx context.Context, topic string) (bool, error)
	// Read returns the configurations in znodes. Missing ones are empty.
	Read func(ctx context.Context, paths ...string) ([]map[string]string, error)

	readBroker func(ctx context.Context, paths ...string) ([]map[string]string, error) // if set, it replaces Read for a broker's resource
	// parsesTopics makes a topic with an invalid stored value fail, as on Kafka's brokers. A controller shows the value.
	parsesTopics bool
}

func (l *Listener) shown() Shown {
	o := l.node.Options()
	return Shown{ID: l.node.ID(), Release: o.Release, Version: o.Version, Settings: l.settings, Log: l.log,
		Read: l.awaitConfigs, readBroker: l.brokerConfigsAtHand, parsesTopics: true,
		HasTopic: func(_ context.Context, topic string) (bool, error) { return l.node.Metadata().Topic(topic) != nil, nil }}
}

// layers returns the sources by precedence: this broker's znode, that of all brokers, the static configuration.
func (s Shown) layers(own, all map[string]string) []configLayer {
	return []configLayer{{kmsg.ConfigSourceDynamicBrokerConfig, own}, {kmsg.ConfigSourceDynamicDefaultBrokerConfig, all},
		{kmsg.ConfigSourceStaticBrokerConfig, s.Settings}}
}

func (l *Listener) describeConfigs(ctx context.Context, req *kmsg.DescribeConfigsRequest) (kmsg.Response, error) {
	return l.shown().Answer(ctx, req)
}

// Answer answers a request. It fails only when ctx ends.
func (s Shown) Answer(ctx context.Context, req *kmsg.DescribeConfigsRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
	for i := range req.Resources {
		r := &req.Resources[i]
		row := kmsg.NewDescribeConfigsResponseResource()
		row.ResourceType, row.ResourceName = r.ResourceType, r.ResourceName
		configs, err := s.resource(ctx, r)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			row.ErrorCode, row.ErrorMessage = apierror.Fields(err)
		}
		if len(r.ConfigNames) == 0 {
			row.Configs = slices.Grow(row.Configs, len(configs)) // tools ask for all topics at once
		}
		for _, c := range configs {
			if !req.IncludeSynonyms {
				c.ConfigSynonyms = nil
			}
			if len(r.ConfigNames) == 0 || slices.Contains(r.ConfigNames, c.Name) { // no names means all
				row.Configs = append(row.Configs, c)
			}
		}
		resp.Resources = append(resp.Resources, row)
	}
	return resp, nil
}

// resource returns all entries of a resource, in order. An error wraps the code to answer.
func (s Shown) resource(ctx context.Context, r *kmsg.DescribeConfigsRequestResource) ([]kmsg.DescribeConfigsResponseResourceConfig, error) {
	switch r.ResourceType {
	case kmsg.ConfigResourceTypeTopic:
		if why := kafka.ValidTopicName(r.ResourceName); why != "" {
			return nil, apierror.New(kafka.InvalidTopicException, "%s", why)
		}
		switch there, err := s.HasTopic(ctx, r.ResourceName); {
		case err != nil:
			return nil, err
		case !there:
			return nil, apierror.New(kafka.UnknownTopicOrPartition, "there is no topic %q", r.ResourceName)
		}
		sets, err := s.Read(ctx, zkpaths.BrokerConfigPath(s.ID), adminzk.AllBrokers, zkpaths.TopicConfigPath(r.ResourceName))
		if err != nil {
			return nil, err
		}
		if s.parsesTopics {
			if err := checkStoredTopic(sets[2], s.Release); err != nil {
				return nil, err
			}
		}
		return s.topic(sets[2], s.layers(sets[0], sets[1])), nil
	case kmsg.ConfigResourceTypeBrokerLogger:
		if err := checkBrokerName(s.ID, r.ResourceName); err != nil {
			return nil, err
		}
		return endpoint.DescribeLoggers(s.Log), nil
	case kmsg.ConfigResourceTypeBroker:
		read := s.Read
		if s.readBroker != nil {
			read = s.readBroker
		}
		if r.ResourceName == "" {
			sets, err := read(ctx, adminzk.AllBrokers)
			if err != nil {
				return nil, err
			}
			return defaultEntityConfigs(sets[0]), nil
		}
		if err := checkBrokerName(s.ID, r.ResourceName); err != nil {
			return nil, err
		}
		sets, err := read(ctx, zkpaths.BrokerConfigPath(s.ID), adminzk.AllBrokers)
		if err != nil {
			return nil, err
		}
		configs := brokerConfigs(s.layers(sets[0], sets[1]))
		if value, ok := s.Settings[configkeys.NoCandidate]; ok && slices.Contains(r.ConfigNames, configkeys.NoCandidate) {
			configs = append(configs, kmsg.DescribeConfigsResponseResourceConfig{Name: configkeys.NoCandidate, Value: &value, ReadOnly: true, Source: kmsg.ConfigSourceStaticBrokerConfig})
		}
		if value, ok := s.Settings[configkeys.GuardLostDisks]; ok {
			configs = append(configs, kmsg.DescribeConfigsResponseResourceConfig{Name: configkeys.GuardLostDisks, Value: &value, ReadOnly: true, Source: kmsg.ConfigSourceStaticBrokerConfig})
		}
		return configs, nil
	}
	return nil, apierror.New(kafka.InvalidRequest, "resources of type %d have no configuration here", r.ResourceType)
}

// checkStoredTopic returns an error if a release of Kafka cannot parse a topic's stored configuration. Kafka parses all
// of it, whichever keys the client has asked for.
func checkStoredTopic(set map[string]string, release kafka.ProtocolVersion) error {
	for _, key := range slices.Sorted(maps.Keys(set)) {
		if why, since := configkeys.CheckStoredTopicValue(key, set[key]); why != "" && release.AtLeast(since) {
			return apierror.New(kafka.UnknownServerError, "the topic's stored configuration %s is invalid: %s", key, why)
		}
	}
	return nil
}

// TopicDefaults returns the configuration of a topic without overrides.
func (s Shown) TopicDefaults(ctx context.Context) ([]kmsg.DescribeConfigsResponseResourceConfig, error) {
	sets, err := s.Read(ctx, zkpaths.BrokerConfigPath(s.ID), adminzk.AllBrokers)
	if err != nil {
		return nil, err
	}
	return s.topic(nil, s.layers(sets[0], sets[1])), nil
}

// checkBrokerName returns an error unless name is this broker's id.
func checkBrokerName(self kafka.BrokerID, name string) error {
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil {
		return apierror.New(kafka.InvalidRequest, "%q is not a broker id", name)
	}
	if kafka.BrokerID(id) != self {
		return apierror.New(kafka.InvalidRequest, "this is broker %d, which does not serve the configuration of broker %d; ask that broker", self, id)
	}
	return nil
}

// awaitConfigs reads for a topic. Its answer proves that the broker reaches ZooKeeper.
func (l *Listener) awaitConfigs(_ context.Context, paths ...string) (sets []map[string]string, err error) {
	err = l.awaitZooKeeper(func(ctx context.Context) error {
		sets, err = adminzk.Configs(ctx, l.store, paths...)
		return err
	})
	return sets, err
}

// brokerConfigsAtHand reads for the broker. Kafka answers from memory. We do so only when cut off,
// so that a client otherwise sees its change at once.
func (p *Port) brokerConfigsAtHand(ctx context.Context, paths ...string) (sets []map[string]string, err error) {
	ctx, cancel := context.WithTimeout(ctx, p.patience())
	defer cancel()
	err = p.withZooKeeper(ctx, func() error {
		sets, err = adminzk.Configs(ctx, p.store, paths...)
		return err
	})
	if cutOff := ctx.Err() != nil || errors.Is(err, zkpaths.ErrSessionExpired); err == nil || !cutOff {
		for i, set := range sets {
			p.lastConfigs.Store(paths[i], set)
		}
		return sets, err
	}
	sets = make([]map[string]string, len(paths))
	for i, path := range paths {
		last, _ := p.lastConfigs.Load(path)
		sets[i], _ = last.(map[string]string)
	}
	return sets, nil
}

// topic returns the entries of a topic with the overrides in set.
func (s Shown) topic(set map[string]string, layers []configLayer) []kmsg.DescribeConfigsResponseResourceConfig {
	var out []kmsg.DescribeConfigsResponseResourceConfig
	for _, name := range configkeys.OfTopics(s.Release) {
		known, _ := kafka.TopicConfigFor(name)
		c := kmsg.NewDescribeConfigsResponseResourceConfig()
		c.Name, c.ConfigType, c.Source, c.IsDefault = name, kmsg.ConfigType(known.Type), kmsg.ConfigSourceDefaultConfig, true
		value := known.Default
		if name == "message.format.version" && s.Version.Less(kafka.ProtocolVersion{Major: 3, IV: 1}) {
			value = s.Version.String()
		}
		if key, ok := configkeys.InheritedBy(name); ok {
			c.ConfigSynonyms = synonyms(key.Name, layers)
			if len(c.ConfigSynonyms) > 0 && c.ConfigSynonyms[0].Source != kmsg.ConfigSourceDefaultConfig {
				value = *c.ConfigSynonyms[0].Value
			} else if v, ok := s.Settings.inMilliseconds(key.Name); ok { // in a larger unit
				value = v
			}
		}
		if own, ok := set[name]; ok {
			value = kafka.UnderstoodTopicConfig(name, own) // other tools may not have normalized it
			own := synonymOf(name, value, kmsg.ConfigSourceDynamicTopicConfig)
			c.ConfigSynonyms = slices.Insert(c.ConfigSynonyms, 0, own)
		}
		if len(c.ConfigSynonyms) > 0 {
			c.Source = c.ConfigSynonyms[0].Source
			c.IsDefault = c.Source == kmsg.ConfigSourceDefaultConfig
		}
		c.Value = new(known.Type.Understood(value)) // other tools store it as it was typed
		out = append(out, c)
	}
	return out
}

type synonym = kmsg.DescribeConfigsResponseResourceConfigConfigSynonym

func synonymOf(name, value string, source kmsg.ConfigSource) synonym {
	s := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
	s.Name, s.Value, s.Source = name, &value, source
	return s
}

// synonyms returns all values of a broker key by precedence. As in Kafka 3.9, a setting in a
// larger unit is listed only after one in milliseconds.
func synonyms(key string, layers []configLayer) []synonym {
	names := []string{key}
	if prefix, general := configkeys.Split(key); prefix != "" {
		names = append(names, general)
	}
	for _, c := range configkeys.Coarser(key) {
		names = append(names, c.Name)
	}
	var out []synonym
	add := func(name, value string, source kmsg.ConfigSource) {
		out = append(out, synonymOf(name, strings.TrimSpace(value), source))
	}
	for _, layer := range layers {
		for _, name := range names {
			if value, ok := layer.set[name]; ok {
				add(name, value, layer.source)
			}
		}
	}
	for _, name := range names {
		if known, ok := configkeys.OfKafka(name); ok && !known.Is(configkeys.NoDefault) && !known.Is(configkeys.Throttle) {
			add(name, known.Default, kmsg.ConfigSourceDefaultConfig)
		}
	}
	first := slices.IndexFunc(out, func(s synonym) bool { return s.Name == key })
	if first < 0 {
		return nil
	}
	return out[first:]
}

// brokerConfigs returns the keys that the broker acts on and any others that are set. Unknown
// keys are treated as sensitive.
func brokerConfigs(layers []configLayer) []kmsg.DescribeConfigsResponseResourceConfig {
	names := map[string]bool{}
	for k := range configkeys.All() {
		names[k.Name] = k.Is(configkeys.Listed) && !k.Is(configkeys.Throttle)
	}
	for _, layer := range layers {
		for name := range layer.set {
			names[name] = true
		}
	}
	var out []kmsg.DescribeConfigsResponseResourceConfig
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if names[name] {
			out = append(out, brokerConfig(name, layers))
		}
	}
	return out
}

func brokerConfig(name string, layers []configLayer) kmsg.DescribeConfigsResponseResourceConfig {
	prefix, key := configkeys.Split(name)
	known, ok := configkeys.OfKafka(key)
	c := kmsg.NewDescribeConfigsResponseResourceConfig()
	describedAsWritable := known.Is(configkeys.Listed|configkeys.Dynamic) || known.Is(configkeys.Fixed)
	c.Name, c.ConfigType, c.ReadOnly = name, kmsg.ConfigType(known.Type), prefix != "" || !describedAsWritable
	c.IsSensitive = !ok || known.Type == 0 || known.Secret()
	c.Source, c.IsDefault = kmsg.ConfigSourceDefaultConfig, true
	c.ConfigSynonyms = synonyms(name, layers)
	if len(c.ConfigSynonyms) > 0 {
		first := c.ConfigSynonyms[0]
		c.Value, c.Source, c.IsDefault = new(known.Type.Understood(*first.Value)), first.Source, first.Source == kmsg.ConfigSourceDefaultConfig
	}
	if c.IsSensitive {
		c.Value = nil
		for i := range c.ConfigSynonyms {
			c.ConfigSynonyms[i].Value = nil
		}
	}
	return c
}

// defaultEntityConfigs returns only the keys that are set for all brokers.
func defaultEntityConfigs(set map[string]string) []kmsg.DescribeConfigsResponseResourceConfig {
	var out []kmsg.DescribeConfigsResponseResourceConfig
	for _, name := range slices.Sorted(maps.Keys(set)) {
		c := brokerConfig(name, []configLayer{{kmsg.ConfigSourceDynamicDefaultBrokerConfig, set}})
		out = append(out, c)
	}
	return out
}
