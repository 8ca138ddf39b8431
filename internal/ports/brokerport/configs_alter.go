package brokerport

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/ports/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Any broker changes the configuration of topics, of all brokers, and its own (spec/admin-api.md §7.1, §7.2).

func (l *Listener) incrementalAlterConfigs(ctx context.Context, req *kmsg.IncrementalAlterConfigsRequest) (kmsg.Response, error) {
	return endpoint.AnswerIncrementalAlterConfigs(ctx, req, l.alter)
}

func (l *Listener) alterConfigs(ctx context.Context, req *kmsg.AlterConfigsRequest) (kmsg.Response, error) {
	return endpoint.AnswerAlterConfigs(ctx, req, l.alter)
}

// alter implements endpoint.Alter. The changes that need ZooKeeper go there together.
func (p *Port) alter(ctx context.Context, changes []endpoint.ConfigChange, validateOnly bool) []error {
	errs := make([]error, len(changes))
	var edits []adminzk.Edit
	var at []int // indexes into errs
	for i, c := range changes {
		var edit *adminzk.Edit
		if edit, errs[i] = p.beginChange(c, validateOnly); edit != nil {
			edits, at = append(edits, *edit), append(at, i)
		}
	}
	if len(edits) == 0 {
		return errs
	}
	err := p.withZooKeeper(ctx, func() error {
		for i, err := range adminzk.AlterEach(ctx, p.store, edits) {
			errs[at[i]] = err
		}
		return nil
	})
	if err != nil {
		for _, i := range at {
			errs[i] = err
		}
	}
	return errs
}

// beginChange returns the edit of a resource that ZooKeeper stores. It settles any other change itself.
func (p *Port) beginChange(c endpoint.ConfigChange, validateOnly bool) (*adminzk.Edit, error) {
	var edit adminzk.Edit
	known := p.brokerKeys()
	switch {
	case c.Type == kmsg.ConfigResourceTypeTopic:
		if err := endpoint.CheckTopicResource(c.Name); err != nil {
			return nil, err
		}
		if p.node.Metadata().Topic(c.Name) == nil {
			return nil, apierror.New(kafka.UnknownTopicOrPartition, "there is no topic %q", c.Name)
		}
		edit.Path, edit.Topic, known = zkpaths.TopicConfigPath(c.Name), c.Name, p.topicKeys()
	case c.Type == kmsg.ConfigResourceTypeBroker && c.Name == "":
		edit.Path = adminzk.AllBrokers
	case c.Type == kmsg.ConfigResourceTypeBroker:
		if err := checkBrokerName(p.node.ID(), c.Name); err != nil {
			return nil, err
		}
		edit.Path = zkpaths.BrokerConfigPath(p.node.ID())
	case c.Type == kmsg.ConfigResourceTypeBrokerLogger:
		if err := checkBrokerName(p.node.ID(), c.Name); err != nil {
			return nil, err
		}
		return nil, c.ApplyToLogger(p.log, validateOnly)
	default:
		return nil, apierror.New(kafka.InvalidRequest, "resources of type %d have no configuration that can be changed here", c.Type)
	}
	edit.Change = func(before map[string]string) (map[string]string, error) { return c.Apply(before, known) }
	if validateOnly {
		edit = edit.ValidateOnly()
	}
	return &edit, nil
}

// topicKeys returns the topic keys of the broker's release.
func (p *Port) topicKeys() endpoint.ConfigKeys {
	all, names := endpoint.TopicKeys(), configkeys.OfTopics(p.node.Options().Release)
	find, check := all.Find, all.Check
	all.Find = func(name string) (string, bool, bool) {
		def, list, known := find(name)
		return def, list, known && slices.Contains(names, name)
	}
	all.Check = func(set map[string]string) events.RowError {
		for _, name := range slices.Sorted(maps.Keys(set)) {
			if !slices.Contains(names, name) {
				return events.RowError{Error: kafka.InvalidConfig, Message: fmt.Sprintf("there is no topic configuration %q here", name)}
			}
		}
		return check(set)
	}
	return all
}

// brokerKeys returns the keys accepted for one broker or all. Keys unknown to Kafka are stored,
// since they may belong to a plug-in. Dynamic keys without effect here are refused.
func (p *Port) brokerKeys() endpoint.ConfigKeys {
	return brokerConfigKeys(p.settings.text, checkBrokerKey)
}

// KeysOfAllBrokers returns the keys that a controller accepts for all brokers. Those
// may be real ones, so keys without effect on emulated brokers are accepted too.
// Security keys are not: Kafka changes them for one broker only.
func KeysOfAllBrokers() endpoint.ConfigKeys {
	defaultOf := func(name string) string {
		known, _ := configkeys.OfKafka(name)
		return known.Default
	}
	return brokerConfigKeys(defaultOf, func(name, value string) string {
		if known, _ := configkeys.OfKafka(name); known.Is(configkeys.Dynamic) && !known.Is(configkeys.Listed) && !known.Security() {
			return ""
		}
		return checkBrokerKey(name, value)
	})
}

func brokerConfigKeys(defaultOf func(name string) string, check func(name, value string) string) endpoint.ConfigKeys {
	return endpoint.ConfigKeys{
		Find: func(name string) (string, bool, bool) {
			known, ok := configkeys.OfKafka(name)
			return defaultOf(name), known.Type == kafka.ListConfig, ok
		},
		Check: func(set map[string]string) events.RowError {
			for _, name := range slices.Sorted(maps.Keys(set)) {
				if why := check(name, set[name]); why != "" {
					return events.RowError{Error: kafka.InvalidRequest, Message: why}
				}
			}
			return events.RowError{}
		},
		BadOperation: kafka.InvalidRequest,
	}
}

// checkBrokerKey returns why a key cannot be set to value at run time, or "".
func checkBrokerKey(name, value string) string {
	known, ok := configkeys.OfKafka(name)
	switch {
	case configkeys.ReadAtStart(name):
		return fmt.Sprintf("configuration %s is read when the broker starts; change the broker's file and restart it", name)
	case known.By == 0 && known.Is(configkeys.Dynamic) && !known.Is(configkeys.Listed), strings.HasPrefix(name, configkeys.ListenerPrefix):
		return fmt.Sprintf("configuration %s has no effect on an emulated broker, so it cannot be changed", name)
	case !ok:
		return ""
	case !known.Is(configkeys.Listed | configkeys.Dynamic):
		return fmt.Sprintf("configuration %s cannot be changed at run time", name)
	}
	if why := known.Check(value); why != "" {
		return fmt.Sprintf("configuration %s: %s", name, why)
	}
	return ""
}
