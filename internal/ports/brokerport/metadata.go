package brokerport

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/ports/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/ports/readers"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// metadata answers at once, unless it has to create topics.
func (l *Listener) metadata(ctx context.Context, r *wire.Request) error {
	req, ok := r.Kafka.(*kmsg.MetadataRequest)
	if !ok {
		return fmt.Errorf("request %T under key %d", r.Kafka, r.Key)
	}
	create := l.toCreate(req)
	l.noteMissingTopics(r.ClientID, req, create)
	if len(create) == 0 {
		return quick(func(l *Listener, ctx context.Context, req *kmsg.MetadataRequest) (kmsg.Response, error) {
			return endpoint.AnswerMetadata(ctx, req, l.name, l.cachedCluster)
		})(l, ctx, r)
	}
	return slow(func(l *Listener, ctx context.Context, req *kmsg.MetadataRequest) (kmsg.Response, error) {
		codes := map[string]kafka.ErrorCode{}
		for _, name := range create {
			codes[name] = l.createTopic(ctx, name, asker{kmsg.Metadata, r.ClientID}, r)
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
		}
		return endpoint.AnswerMetadata(ctx, req, l.name, func(ctx context.Context, refs []events.TopicRef, all bool) (events.Cluster, error) {
			c, err := l.cachedCluster(ctx, refs, all)
			for i := range c.Topics {
				code, triedToCreate := codes[c.Topics[i].Name]
				if !triedToCreate {
					continue
				}
				// The controller may have been so fast that the topic is known by now, which it never is in Kafka.
				if c.Topics[i].Error == kafka.UnknownTopicOrPartition || l.settings.bool(configkeys.Unkind) {
					c.Topics[i] = events.TopicDescription{Name: c.Topics[i].Name, Error: code}
				}
			}
			return c, err
		})
	})(l, ctx, r)
}

// maxCreated limits the topics that one Metadata request creates. Clients retry for the rest.
const maxCreated = 100

// toCreate returns the requested topics that do not exist and may be created (spec/admin-api.md §8).
func (l *Listener) toCreate(req *kmsg.MetadataRequest) []string {
	clientAllows := req.Version < 4 || req.AllowAutoTopicCreation
	if l.store == nil || l.node.Options().Logs == nil || !clientAllows || !l.settings.bool("auto.create.topics.enable") {
		return nil
	}
	var names []string
	for _, t := range req.Topics {
		if t.Topic == nil || t.TopicID != [16]byte{} || kafka.ValidTopicName(*t.Topic) != "" || l.node.Metadata().Topic(*t.Topic) != nil ||
			slices.Contains(names, *t.Topic) {
			continue
		}
		if names = append(names, *t.Topic); len(names) == maxCreated {
			break
		}
	}
	return names
}

// noteMissingTopics notes the requested topics that neither exist nor are going to be created.
func (l *Listener) noteMissingTopics(clientID string, req *kmsg.MetadataRequest, create []string) {
	if l.readers == nil {
		return
	}
	for _, t := range req.Topics {
		missing := t.Topic != nil && l.node.Metadata().Topic(*t.Topic) == nil
		if missing && kafka.ValidTopicName(*t.Topic) == "" && !slices.Contains(create, *t.Topic) {
			l.readers.Missed(readers.Miss{ClientID: clientID, Topic: *t.Topic})
		}
	}
}

func (l *Listener) describeCluster(ctx context.Context, req *kmsg.DescribeClusterRequest) (kmsg.Response, error) {
	return endpoint.AnswerDescribeCluster(ctx, req, l.name, l.cachedCluster)
}

// cachedCluster is an endpoint.Look that reads the metadata cache.
func (p *Port) cachedCluster(ctx context.Context, refs []events.TopicRef, all bool) (events.Cluster, error) {
	return Cluster(p.node.Metadata(), p.clusterID(ctx), refs, all), nil
}

// Cluster describes the cluster from a broker's metadata cache, with the named topics or all.
func Cluster(cache *brokers.MetadataCache, id string, refs []events.TopicRef, all bool) events.Cluster {
	c := events.Cluster{ID: id, Brokers: cache.Brokers()}
	c.Controller, _, _ = cache.Controller()
	if cache.KRaft() { // clients cannot reach it, and every broker forwards
		c.Controller = kafka.NoController
		if len(c.Brokers) > 0 {
			c.Controller = c.Brokers[rand.IntN(len(c.Brokers))].ID
		}
	}
	if all {
		for _, t := range cache.Topics() {
			c.Topics = append(c.Topics, described(t))
		}
	}
	for _, r := range refs {
		if t := cachedTopic(cache, r); t == nil {
			c.Topics = append(c.Topics, events.TopicDescription{Error: kafka.UnknownTopicOrPartition, Name: r.Name, ID: r.ID})
		} else {
			c.Topics = append(c.Topics, described(t))
		}
	}
	return c
}

func cachedTopic(cache *brokers.MetadataCache, ref events.TopicRef) *brokers.TopicMetadata {
	if !ref.ID.IsZero() {
		return cache.TopicByID(ref.ID)
	}
	return cache.Topic(ref.Name)
}

func described(t *brokers.TopicMetadata) events.TopicDescription {
	d := events.TopicDescription{Name: t.Name, ID: t.ID, Partitions: make([]control.PartitionState, len(t.Partitions))}
	for i, p := range t.Partitions {
		d.Partitions[i] = *p
	}
	return d
}

// partitionOf returns a partition's state from the metadata cache, or nil.
func (p *Port) partitionOf(tp kafka.TopicPartition) *control.PartitionState {
	t := p.node.Metadata().Topic(tp.Topic)
	if t == nil {
		return nil
	}
	return findPartition(t, tp.Partition)
}

func findPartition(t *brokers.TopicMetadata, n int32) *control.PartitionState {
	if n >= 0 && int(n) < len(t.Partitions) && t.Partitions[n].Partition == n { // gaps are rare
		return t.Partitions[n]
	}
	for _, p := range t.Partitions {
		if p.Partition == n {
			return p
		}
	}
	return nil
}
