package endpoint

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Authorized operations as bit sets. Without an authorizer, all are allowed.
const (
	topicOperations   = 1<<3 | 1<<4 | 1<<5 | 1<<6 | 1<<7 | 1<<8 | 1<<10 | 1<<11 // read … describe, describe and alter configs
	clusterOperations = 1<<5 | 1<<7 | 1<<8 | 1<<9 | 1<<10 | 1<<11 | 1<<12       // create, alter, describe, cluster action, configs, idempotent write
)

// internalTopics are those that brokers create for themselves.
var internalTopics = []string{kafka.OffsetsTopic, kafka.TransactionTopic}

// nodes are the brokers that advertise this listener.
type nodes struct {
	listed map[kafka.BrokerID]kafka.Endpoint
	alive  map[kafka.BrokerID]bool
}

func nodesOf(c events.Cluster, listener string) nodes {
	n := nodes{listed: map[kafka.BrokerID]kafka.Endpoint{}, alive: map[kafka.BrokerID]bool{}}
	for _, b := range c.Brokers {
		n.alive[b.ID] = true
		if ep, ok := b.Endpoint(listener); ok {
			n.listed[b.ID] = ep
		}
	}
	return n
}

// controller returns the controller's id only if it is in the broker list. An unlisted id makes
// clients wait until they time out.
func (n nodes) controller(c events.Cluster) int32 {
	if _, ok := n.listed[c.Controller]; ok {
		return int32(c.Controller)
	}
	return int32(kafka.NoController)
}

func (e *Endpoint) metadata(ctx context.Context, req *kmsg.MetadataRequest) (kmsg.Response, error) {
	leftToBrokers := e.relay != nil && e.authorizer != nil // e.auto then only selects the error for a missing topic
	if e.auto == nil || leftToBrokers || req.Version >= 4 && !req.AllowAutoTopicCreation {
		return e.answerMetadata(ctx, req, e.look)
	}
	return e.answerMetadata(ctx, req, func(ctx context.Context, refs []events.TopicRef, all bool) (events.Cluster, error) {
		c, err := e.look(ctx, refs, all)
		if err == nil && !all && len(c.Topics) == len(refs) { // a standby knows no topics
			err = e.createMissing(ctx, refs, c.Topics)
		}
		return c, err
	})
}

// answerMetadata is AnswerMetadata without the topic ids that the brokers lack. A client's fetches by such an id would
// fail. Java drops the id at the next answer without one, but franz-go keeps it. Only the answer loses the ids, since
// requests by id and DeleteTopics need them.
func (e *Endpoint) answerMetadata(ctx context.Context, req *kmsg.MetadataRequest, look Look) (kmsg.Response, error) {
	answer, err := AnswerMetadata(ctx, req, e.listener, look)
	resp, ok := answer.(*kmsg.MetadataResponse)
	if !ok || e.brokersLackTopicIDs == nil || !e.brokersLackTopicIDs() {
		return answer, err
	}
	asked := map[kafka.TopicID]bool{} // a client finds these rows by their ids
	for _, t := range req.Topics {
		asked[t.TopicID] = true
	}
	for i, t := range resp.Topics {
		if !asked[t.TopicID] {
			resp.Topics[i].TopicID = kafka.TopicID{}
		}
	}
	return resp, nil
}

// maxCreated limits the topics that one Metadata request creates. Clients retry for the rest.
const maxCreated = 100

// createMissing creates the named topics that do not exist, since a client may never ask another
// node. Each gets a retriable error, or the reason why it was not created
// (spec/admin-api.md §8).
func (e *Endpoint) createMissing(ctx context.Context, refs []events.TopicRef, topics []events.TopicDescription) error {
	missing := map[string]*events.TopicDescription{}
	var wanted []events.NewTopic
	for i := range topics {
		t, name := &topics[i], refs[i].Name
		if t.Error != kafka.UnknownTopicOrPartition || name == "" {
			continue
		}
		lacksTemplate := name == kafka.TransactionTopic && e.internal[name] == nil
		repeated := missing[name] != nil
		if lacksTemplate || repeated || len(wanted) == maxCreated {
			continue
		}
		missing[name] = t
		topic := *e.auto
		if template := e.internal[name]; template != nil {
			topic = *template
		}
		topic.Name = name
		wanted = append(wanted, topic)
	}
	if len(wanted) == 0 {
		return nil
	}
	e.awaitDefaults(ctx, 0, wanted)
	rows, err := ask(ctx, e, e.clients, func(reply func([]events.NewTopicResult)) events.Event {
		return events.CreateTopics{Topics: wanted, Reply: reply}
	})
	for i := range rows[:min(len(rows), len(wanted))] {
		t := missing[wanted[i].Name]
		if rows[i].Error == kafka.NoError {
			billOf(ctx).MutateUnasked(int(rows[i].Partitions))
		}
		if t.Error = rows[i].Error; t.Error == kafka.NoError || t.Error == kafka.TopicAlreadyExists {
			t.Error = kafka.LeaderNotAvailable
		}
	}
	return err
}

var errNoBrokerRegistered = errors.New("no broker is registered, but the former ones may still serve")

// look fails if the answer would tell a client that its brokers are gone, although they may only have lost ZooKeeper.
// The client would forget them. After a closed connection it keeps what it knows, and asks another node.
func (e *Endpoint) look(ctx context.Context, refs []events.TopicRef, all bool) (c events.Cluster, err error) {
	if all {
		c, err = e.describeAll(ctx)
	} else {
		c, err = e.describe(ctx, refs)
	}
	anyBroker := slices.ContainsFunc(c.Brokers, func(b kafka.Broker) bool { return b.ID != e.id })
	if err == nil && !anyBroker && e.formerMayServe != nil && e.formerMayServe(ctx) {
		return events.Cluster{}, errNoBrokerRegistered
	}
	return c, err
}

// Look returns what a node knows of the cluster and of the named topics, or of all.
type Look func(ctx context.Context, refs []events.TopicRef, all bool) (events.Cluster, error)

// AnswerMetadata answers Metadata for a listener (spec/admin-api.md §8). Creating topics is up
// to look. It fails only if look does.
func AnswerMetadata(ctx context.Context, req *kmsg.MetadataRequest, listener string, look Look) (kmsg.Response, error) {
	refs, all, why := metadataRefs(req)
	if why.Error != kafka.NoError {
		return refusedMetadata(req, why), nil
	}
	var asked []events.TopicRef
	for _, r := range refs { // invalid names are answered without a lookup
		if !r.ID.IsZero() || kafka.ValidTopicName(r.Name) == "" {
			asked = append(asked, r)
		}
	}
	c, err := look(ctx, asked, all)
	if err != nil {
		return nil, err
	}
	n := nodesOf(c, listener)
	resp := req.ResponseKind().(*kmsg.MetadataResponse)
	n.describe(req, c, resp)
	if all {
		for _, t := range c.Topics {
			if t.Error == kafka.NoError && len(t.Partitions) > 0 {
				resp.Topics = append(resp.Topics, n.topic(req, t))
			}
		}
		return resp, nil
	}
	found := make(map[events.TopicRef]events.TopicDescription, len(asked))
	if len(c.Topics) == len(asked) { // a standby returns none
		for i, t := range c.Topics {
			found[asked[i]] = t
		}
	}
	for _, r := range refs {
		resp.Topics = append(resp.Topics, n.namedTopic(req, r, found))
	}
	return resp, nil
}

// describe fills in the cluster's part of the response.
func (n nodes) describe(req *kmsg.MetadataRequest, c events.Cluster, resp *kmsg.MetadataResponse) {
	if c.ID != "" {
		resp.ClusterID = new(c.ID)
	}
	resp.ControllerID = n.controller(c)
	for _, b := range c.Brokers {
		if ep, ok := n.listed[b.ID]; ok {
			row := kmsg.NewMetadataResponseBroker()
			row.NodeID, row.Host, row.Port, row.Rack = int32(b.ID), ep.Host, ep.Port, rack(b)
			resp.Brokers = append(resp.Brokers, row)
		}
	}
	if req.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = clusterOperations
	}
}

// metadataRefs returns the requested topics without duplicates, or reports that all are requested.
func metadataRefs(req *kmsg.MetadataRequest) (refs []events.TopicRef, all bool, why events.RowError) {
	if req.Topics == nil || req.Version == 0 && len(req.Topics) == 0 {
		return nil, true, why
	}
	seen := map[events.TopicRef]bool{}
	for _, t := range req.Topics {
		ref := events.TopicRef{ID: t.TopicID}
		switch {
		case req.Version < 12 && !ref.ID.IsZero():
			return nil, false, apierror.Row(kafka.InvalidRequest, "topic ids need Metadata version 12")
		case req.Version < 12 && t.Topic == nil:
			return nil, false, apierror.Row(kafka.InvalidRequest, "a topic without a name needs Metadata version 12")
		case ref.ID.IsZero() && t.Topic != nil:
			ref.Name = *t.Topic
		}
		if !seen[ref] {
			seen[ref] = true
			refs = append(refs, ref)
		}
	}
	return refs, false, why
}

func refusedMetadata(req *kmsg.MetadataRequest, why events.RowError) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.MetadataResponse)
	resp.ControllerID = int32(kafka.NoController)
	for _, t := range req.Topics {
		row := kmsg.NewMetadataResponseTopic()
		row.ErrorCode, row.TopicID, row.Topic = int16(why.Error), t.TopicID, new("")
		if t.Topic != nil {
			row.Topic = t.Topic
		}
		resp.Topics = append(resp.Topics, row)
	}
	return resp
}

// namedTopic returns the row for one requested topic.
func (n nodes) namedTopic(req *kmsg.MetadataRequest, r events.TopicRef, found map[events.TopicRef]events.TopicDescription) kmsg.MetadataResponseTopic {
	t, ok := found[r]
	switch {
	case r.ID.IsZero() && kafka.ValidTopicName(r.Name) != "":
		t = events.TopicDescription{Error: kafka.InvalidTopicException, Name: r.Name}
	case !ok: // a standby does not know; the client should retry
		t = events.TopicDescription{Error: kafka.LeaderNotAvailable, Name: r.Name, ID: r.ID}
	case t.Error == kafka.NoError && len(t.Partitions) == 0:
		t = events.TopicDescription{Error: kafka.UnknownTopicOrPartition}
	}
	if t.Error == kafka.NoError {
		return n.topic(req, t)
	}
	if !r.ID.IsZero() && t.Error == kafka.UnknownTopicOrPartition {
		t.Error = kafka.UnknownTopicID
	}
	row := kmsg.NewMetadataResponseTopic()
	row.ErrorCode, row.TopicID = int16(t.Error), r.ID
	if r.ID.IsZero() {
		row.Topic, row.IsInternal = new(r.Name), slices.Contains(internalTopics, r.Name)
		if req.IncludeTopicAuthorizedOperations { // even for a missing topic
			row.AuthorizedOperations = topicOperations
		}
	}
	return row
}

func (n nodes) topic(req *kmsg.MetadataRequest, t events.TopicDescription) kmsg.MetadataResponseTopic {
	row := kmsg.NewMetadataResponseTopic()
	row.Topic, row.TopicID, row.IsInternal = new(t.Name), t.ID, slices.Contains(internalTopics, t.Name)
	if req.IncludeTopicAuthorizedOperations {
		row.AuthorizedOperations = topicOperations
	}
	for _, p := range t.Partitions {
		row.Partitions = append(row.Partitions, n.partition(req.Version, p))
	}
	return row
}

func (n nodes) partition(version int16, p control.PartitionState) kmsg.MetadataResponseTopicPartition {
	row := kmsg.NewMetadataResponseTopicPartition()
	row.Partition, row.Leader, row.LeaderEpoch = p.Partition, int32(p.Leader), p.LeaderEpoch
	replicas, isr := p.Replicas, p.ISR
	if version == 0 { // old clients fail on ids that are not in the broker list
		replicas, isr = n.reachable(replicas), n.reachable(isr)
	}
	row.Replicas, row.ISR = rawIDs(replicas), rawIDs(isr)
	for _, id := range p.Replicas {
		if _, ok := n.listed[id]; !ok || slices.Contains(p.Offline, id) {
			row.OfflineReplicas = append(row.OfflineReplicas, int32(id))
		}
	}
	_, led := n.listed[p.Leader]
	switch {
	case led && (len(replicas) < len(p.Replicas) || len(isr) < len(p.ISR)):
		row.ErrorCode = int16(kafka.ReplicaNotAvailable)
	case !led:
		row.Leader, row.ErrorCode = int32(kafka.NoLeader), int16(kafka.LeaderNotAvailable)
		if n.alive[p.Leader] && version >= 6 {
			row.ErrorCode = int16(kafka.ListenerNotFound)
		}
	}
	return row
}

func (n nodes) reachable(ids []kafka.BrokerID) []kafka.BrokerID {
	var out []kafka.BrokerID
	for _, id := range ids {
		if _, ok := n.listed[id]; ok {
			out = append(out, id)
		}
	}
	return out
}

func rack(b kafka.Broker) *string {
	if !b.HasRack {
		return nil
	}
	return new(b.Rack)
}

func (e *Endpoint) describeCluster(ctx context.Context, req *kmsg.DescribeClusterRequest) (kmsg.Response, error) {
	return AnswerDescribeCluster(ctx, req, e.listener, e.look)
}

// AnswerDescribeCluster answers DescribeCluster for a listener (spec/admin-api.md §8). It fails only if look does.
func AnswerDescribeCluster(ctx context.Context, req *kmsg.DescribeClusterRequest, listener string, look Look) (kmsg.Response, error) {
	const brokerEndpoints = 1
	resp := req.ResponseKind().(*kmsg.DescribeClusterResponse)
	resp.EndpointType, resp.ControllerID = brokerEndpoints, int32(kafka.NoController)
	if req.Version >= 1 && req.EndpointType != brokerEndpoints {
		resp.ErrorCode = int16(kafka.MismatchedEndpointType)
		resp.ErrorMessage = new("this port serves brokers' endpoints (type 1) only")
		return resp, nil
	}
	c, err := look(ctx, nil, false)
	if err != nil {
		return nil, err
	}
	n := nodesOf(c, listener)
	resp.ClusterID, resp.ControllerID = c.ID, n.controller(c)
	for _, b := range c.Brokers {
		if ep, ok := n.listed[b.ID]; ok {
			row := kmsg.NewDescribeClusterResponseBroker()
			row.NodeID, row.Host, row.Port, row.Rack = int32(b.ID), ep.Host, ep.Port, rack(b)
			resp.Brokers = append(resp.Brokers, row)
		}
	}
	if req.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = clusterOperations
	}
	return resp, nil
}
