package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// resource returns the entity as requests name it.
func (e entity) resource() (kmsg.ConfigResourceType, string) {
	if e.topic != "" {
		return kmsg.ConfigResourceTypeTopic, e.topic
	}
	return kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(e.broker))
}

// hiddenValue stands for a value that is set but not shown. Brokers on ZooKeeper
// hide their throttle rates like passwords.
const hiddenValue = "(hidden)"

type configEntry = kmsg.DescribeConfigsResponseResourceConfig

// isOverride reports whether a key is set on the entity itself, not inherited.
func isOverride(e entity, c configEntry) bool {
	switch {
	case c.Source < 0: // version 0 has no source
		return !c.IsDefault
	case e.topic != "":
		return c.Source == kmsg.ConfigSourceDynamicTopicConfig
	}
	return c.Source == kmsg.ConfigSourceDynamicBrokerConfig
}

// describeConfigs returns the entries that keep selects among keys (nil is all),
// for entities of one kind. Those that it returns are good even along with an error.
func describeConfigs(ctx context.Context, node requester, entities []entity, keys []string, keep func(entity, configEntry) bool) (_ map[entity]map[string]string, failed error) {
	settings := map[entity]map[string]string{}
	chunks := slices.Collect(slices.Chunk(entities, descriptionsPerRequest))
	for len(chunks) > 0 {
		chunk := chunks[0]
		chunks = chunks[1:]
		req, byName := kmsg.NewPtrDescribeConfigsRequest(), map[string]entity{}
		for _, e := range chunk {
			kind, name := e.resource()
			byName[name] = e
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name, ConfigNames: keys})
		}
		resp, err := ask[*kmsg.DescribeConfigsResponse](ctx, node, req)
		if err != nil {
			return settings, fmt.Errorf("configuration of %s: %w", humanize.List(chunk), err)
		}
		if len(entities) > descriptionsPerRequest {
			ctxtime.Renew(ctx)
		}
		var again []entity
		for _, r := range resp.Resources {
			e := byName[r.ResourceName]
			err := answerError(resp, r.ErrorCode, r.ErrorMessage)
			// One setting that is too long for the protocol makes a broker fail every resource of the request.
			if errors.Is(err, kafka.UnknownServerError) && e.topic != "" {
				if len(chunk) > 1 {
					again = append(again, e)
					continue
				}
				err = fmt.Errorf("%w (if a setting, such as a throttle, has more than 32767 bytes, use --zookeeper)", err)
			}
			if err != nil {
				failed = cmp.Or(failed, fmt.Errorf("configuration of %s: %w", e, err))
				continue
			}
			settings[e] = map[string]string{}
			for _, c := range r.Configs {
				if keep(e, c) {
					settings[e][c.Name] = *cmp.Or(c.Value, new(hiddenValue))
				}
			}
		}
		chunks = slices.AppendSeq(chunks, slices.Chunk(again, (len(chunk)+1)/2))
	}
	return settings, failed
}

func alteration(e entity, set map[string]string, drop []string) (r kmsg.IncrementalAlterConfigsRequestResource) {
	r.ResourceType, r.ResourceName = e.resource()
	for key, value := range set {
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpSet, Value: &value})
	}
	for _, key := range drop {
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete})
	}
	return r
}

// alterConfigs returns the answer for each resource, by its name.
func (a ByRequest) alterConfigs(ctx context.Context, node requester, resources []kmsg.IncrementalAlterConfigsRequestResource) (map[string]error, error) {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources, req.ValidateOnly = resources, a.validateOnly
	resp, err := ask[*kmsg.IncrementalAlterConfigsResponse](ctx, node, req)
	if err != nil {
		return nil, err
	}
	if len(resp.Resources) != len(resources) {
		return nil, fmt.Errorf("the response has %d resources, the request %d", len(resp.Resources), len(resources))
	}
	refusals := map[string]error{}
	for _, r := range resp.Resources {
		refusals[r.ResourceName] = answerError(resp, r.ErrorCode, r.ErrorMessage)
	}
	return refusals, nil
}

// configuredBrokers leaves out brokers that are too old to be configured by request.
func (a ByRequest) configuredBrokers(ctx context.Context) (entities []entity, _ error) {
	brokers, err := a.Brokers(ctx)
	for _, b := range brokers {
		// editThrottles reports a broker that does not answer, and goes on.
		if ok, err := offers(ctx, a.Client.Broker(int(b.ID)), kmsg.IncrementalAlterConfigs); ok || err != nil {
			entities = append(entities, entity{broker: b.ID})
		}
	}
	return entities, err
}

// editThrottles asks each broker about itself, and one node about all topics.
func (a ByRequest) editThrottles(ctx context.Context, entities []entity, edit editFunc) (done []configEdit, failed error) {
	controller, err := a.controller(ctx)
	if err != nil {
		return nil, err
	}
	var topics []entity
	for _, e := range entities {
		if e.topic != "" {
			topics = append(topics, e)
			continue
		}
		edits, err := a.editThrottlesAt(ctx, a.Client.Broker(int(e.broker)), []entity{e}, edit)
		done, failed = append(done, edits...), errors.Join(failed, err)
	}
	var refused error // the first stands for all
	for batch := range Batches(ctx, topics, changesPerRequest) {
		edits, err := a.editThrottlesAt(ctx, controller, batch, edit)
		done = append(done, edits...)
		if OutcomeUnknown(ctx, err) {
			return done, errors.Join(failed, refused, err)
		}
		refused = cmp.Or(refused, err)
	}
	return done, errors.Join(failed, refused)
}

func (a ByRequest) editThrottlesAt(ctx context.Context, node requester, entities []entity, edit editFunc) (done []configEdit, _ error) {
	settings, failed := describeConfigs(ctx, node, entities, throttleKeys, isOverride)
	var edits []configEdit
	var resources []kmsg.IncrementalAlterConfigsRequestResource
	for _, e := range entities {
		before, read := settings[e]
		if !read { // edit would take it for an entity without settings
			continue
		}
		c, changed := edit.try(e, e.String(), before)
		if !changed {
			continue
		}
		set := maps.Clone(c.after)
		maps.DeleteFunc(set, func(key, value string) bool { return before[key] == value })
		drop := slices.DeleteFunc(slices.Sorted(maps.Keys(before)), func(key string) bool { _, stays := c.after[key]; return stays })
		edits, resources = append(edits, c), append(resources, alteration(e, set, drop))
	}
	if edits == nil {
		return nil, failed
	}
	refusals, err := a.alterConfigs(ctx, node, resources)
	if err != nil {
		return nil, fmt.Errorf("throttles of %s: %w", humanize.List(entities), err)
	}
	for i, c := range edits {
		if err := refusals[resources[i].ResourceName]; err != nil {
			failed = cmp.Or(failed, fmt.Errorf("throttles of %s: %w", c.entity, err))
		} else {
			done = append(done, c)
		}
	}
	if !a.validateOnly {
		awaitEdits(ctx, node, done)
	}
	return done, failed
}

// awaitEdits gives a node a moment to show the edits. A broker applies them only after it has
// answered, and an edit that was based on the old settings would leave a throttle behind.
func awaitEdits(ctx context.Context, node requester, edits []configEdit) {
	entities := slicesx.Map(edits, func(c configEdit) entity { return c.entity })
	same := func(shown, want string) bool { return shown == want || shown == hiddenValue }
	for pause := 5 * time.Millisecond; pause < time.Second; pause *= 2 {
		settings, err := describeConfigs(ctx, node, entities, throttleKeys, isOverride)
		pending := slices.ContainsFunc(edits, func(c configEdit) bool { return !maps.EqualFunc(settings[c.entity], c.after, same) })
		if err != nil || !pending || ctxtime.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// AddMinISR asks every leader, since the default comes from its own file.
func (a ByRequest) AddMinISR(ctx context.Context, topics []Topic) error {
	return a.askLeaders(ctx, topics, func(Topic) bool { return true })
}

// askLeaders adds the minimum ISR and the observers of the topics that pick selects.
func (a ByRequest) askLeaders(ctx context.Context, topics []Topic, pick func(Topic) bool) error {
	byLeader, byName := map[kafka.BrokerID][]entity{}, map[string]*Topic{}
	for i := range topics {
		if t := &topics[i]; pick(*t) {
			byName[t.Name], t.minISR = t, map[kafka.BrokerID]int{}
			for _, leader := range t.leaders() {
				byLeader[leader] = append(byLeader[leader], entity{topic: t.Name})
			}
		}
	}
	keys, inherited := []string{MinISRKey, zkmeta.PlacementKey}, func(entity, configEntry) bool { return true }
	for leader, entities := range byLeader {
		settings, err := describeConfigs(ctx, a.Client.Broker(int(leader)), entities, keys, inherited)
		if errkind.Of(err) == errkind.Unreachable { // the leader has just died
			settings, err = describeConfigs(ctx, a.Client, entities, keys, inherited)
		}
		if err != nil {
			return err
		}
		for _, e := range entities {
			t := byName[e.topic]
			t.minISR[leader], _ = strconv.Atoi(strings.TrimSpace(settings[e][MinISRKey]))
			t.observers = zkmeta.HasObservers(settings[e])
		}
	}
	return nil
}
