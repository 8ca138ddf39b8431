package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// ByRequest acts by requests to brokers and the controller (spec/admin-api.md).
type ByRequest struct {
	Client       Client
	Timeout      time.Duration
	validateOnly bool
	DirPlan      DirPlan
	Startup      *StartupWait // nil does not wait
	informant    requester    // the node to ask for metadata; nil is any
}

// requester is a client, which finds the right broker, or one broker.
type requester interface {
	Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
}

// ask sends one request.
func ask[R kmsg.Response](ctx context.Context, client requester, req kmsg.Request) (R, error) {
	var none R
	answer, err := client.Request(ctx, req)
	if err != nil {
		return none, err
	}
	r, ok := answer.(R)
	if !ok {
		return none, fmt.Errorf("%s was answered by a %T", kmsg.NameForKey(req.Key()), answer)
	}
	return r, nil
}

// responseError returns nil for error code 0, and otherwise the code with the broker's message.
func responseError(code int16, message *string) error {
	e := kafka.ErrorCode(code)
	if e == kafka.NoError {
		return nil
	}
	if message != nil && *message != "" {
		return fmt.Errorf("%w: %s", e, *message)
	}
	return e
}

func (a ByRequest) millis() int32 { return int32(min(a.Timeout.Milliseconds(), 1<<30)) }

// CheckWritable makes sure that a broker answers, so that a wrong address is not
// reported as a change with an unknown outcome.
func (a ByRequest) CheckWritable(ctx context.Context) error {
	_, err := a.nodes(ctx)
	return err
}

func (a ByRequest) DryRun() Admin {
	a.validateOnly = true
	return a
}

// nodes returns metadata without topics. ControllerID is -1 unless the
// controller is among the nodes.
func (a ByRequest) nodes(ctx context.Context) (*kmsg.MetadataResponse, error) {
	resp, err := a.metadata(ctx, nil, false)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == resp.ControllerID }) {
		resp.ControllerID = -1
	}
	return resp, nil
}

// controller returns the node to ask about configurations of topics. Any broker
// of Kafka would do, but a controller may serve requests that old brokers lack.
func (a ByRequest) controller(ctx context.Context) (requester, error) {
	resp, err := a.nodes(ctx)
	if err != nil {
		return nil, err
	}
	if resp.ControllerID < 0 {
		return a.Client, nil
	}
	return a.Client.Broker(int(resp.ControllerID)), nil
}

// atController returns an admin that takes its metadata from the controller, if there is one. A
// broker that has lost touch with the controller still answers, with old ISRs.
func (a ByRequest) atController(ctx context.Context) (_ ByRequest, err error) {
	a.informant, err = a.controller(ctx)
	return a, err
}

func apiVersions(ctx context.Context, node requester) (*kmsg.ApiVersionsResponse, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "zkcontroller", "unknown" // Kafka refuses empty ones
	return ask[*kmsg.ApiVersionsResponse](ctx, node, req)
}

// offers reports whether a node serves a kind of request.
func offers(ctx context.Context, node requester, key kmsg.Key) (bool, error) {
	resp, err := apiVersions(ctx, node)
	if err != nil {
		return false, err
	}
	served := slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == int16(key) })
	return served, answerError(resp, resp.ErrorCode, nil)
}

func (a ByRequest) Brokers(ctx context.Context) ([]placement.BrokerRack, error) {
	resp, err := a.nodes(ctx)
	if err != nil {
		return nil, err
	}
	var brokers []placement.BrokerRack
	for _, b := range resp.Brokers {
		brokers = append(brokers, rackOf(b))
	}
	slices.SortFunc(brokers, func(a, b placement.BrokerRack) int { return cmp.Compare(a.ID, b.ID) })
	return brokers, nil
}

func rackOf(b kmsg.MetadataResponseBroker) placement.BrokerRack {
	r := placement.BrokerRack{ID: kafka.BrokerID(b.NodeID)}
	if b.Rack != nil {
		r.Rack, r.HasRack = *b.Rack, true
	}
	return r
}

func (a ByRequest) ListTopics(ctx context.Context) ([]Topic, error) {
	return a.DescribeTopics(ctx, nil, true)
}

// metadata asks any broker. If that one knows no brokers, for example because it refuses
// the controller, the client returns to the bootstrap servers, and each gets a try.
func (a ByRequest) metadata(ctx context.Context, names []string, all bool) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	if !all {
		req.Topics = []kmsg.MetadataRequestTopic{}
		for _, name := range names {
			row := kmsg.NewMetadataRequestTopic()
			row.Topic = &name
			req.Topics = append(req.Topics, row)
		}
	}
	if a.informant != nil {
		return ask[*kmsg.MetadataResponse](ctx, a.informant, req)
	}
	for retries := len(a.Client.SeedBrokers()); ; retries-- {
		resp, err := ask[*kmsg.MetadataResponse](ctx, a.Client, req)
		if err != nil || len(resp.Brokers) > 0 || retries == 0 {
			return resp, err
		}
	}
}

// DescribeTopics asks any broker. Topics that never had a live replica are not in its metadata.
func (a ByRequest) DescribeTopics(ctx context.Context, names []string, all bool) ([]Topic, error) {
	resp, err := a.startedMetadata(ctx, names, all)
	if err != nil {
		return nil, err
	}
	if len(resp.Brokers) == 0 { // a broker that has just started must not pass for a cluster without topics
		return nil, fmt.Errorf("the broker cannot list topics: %w", brokermeta.ErrNoMetadata)
	}
	return topicsIn(resp)
}

// topicsIn returns the topics of a response by name, and an error if ACLs hide one of them.
func topicsIn(resp *kmsg.MetadataResponse) (topics []Topic, denied error) {
	var known surroundings
	if len(resp.Brokers) > 0 { // or else the broker has no metadata
		known.down = health.AllBut(slicesx.Map(resp.Brokers, func(b kmsg.MetadataResponseBroker) kafka.BrokerID { return kafka.BrokerID(b.NodeID) }))
	}
	for _, row := range resp.Topics {
		if kafka.ErrorCode(row.ErrorCode) == kafka.UnknownTopicOrPartition || row.Topic == nil {
			continue
		}
		t := Topic{Name: *row.Topic, Partitions: []Partition{}, surroundings: known}
		if id := kafka.TopicID(row.TopicID); !id.IsZero() {
			t.ID = id.String()
		}
		if err := answerError(resp, row.ErrorCode, nil); NotAuthorized(err) {
			t.denied = fmt.Errorf("topic %s: %w", t.Name, err)
			denied = cmp.Or(denied, t.denied)
		}
		if err := responseError(row.ErrorCode, nil); err != nil {
			t.Error = err.Error()
		}
		for _, p := range row.Partitions {
			t.Partitions = append(t.Partitions, Partition{Partition: p.Partition, Leader: kafka.BrokerID(p.Leader),
				Replicas: ids(p.Replicas), ISR: ids(p.ISR), Offline: ids(p.OfflineReplicas), Epoch: p.LeaderEpoch})
		}
		slices.SortFunc(t.Partitions, func(a, b Partition) int { return cmp.Compare(a.Partition, b.Partition) })
		topics = append(topics, t)
	}
	slices.SortFunc(topics, func(a, b Topic) int { return strings.Compare(a.Name, b.Name) })
	return topics, denied
}

// AddDetails adds as much as it can, also when it returns an error.
func (a ByRequest) AddDetails(ctx context.Context, topics []Topic) error {
	ctx, cancel := ctxtime.WithRenewableTimeout(ctx, a.Timeout/2, nil) // a dead controller must not use up the time
	defer cancel()
	node, err := a.controller(ctx)
	if err != nil {
		return err
	}
	settings, configErr := describeConfigs(ctx, node, topicEntities(topics), nil, isOverride)
	for i, t := range topics {
		topics[i].Config = settings[entity{topic: t.Name}]
		topics[i].observers = zkmeta.HasObservers(topics[i].Config)
	}
	moves, err := a.ListMoves(ctx)
	markMoves(topics, moves)
	if errors.Is(err, errMovesUnknown) {
		err = nil
	}
	return cmp.Or(configErr, err, a.askLeaders(ctx, topics, func(t Topic) bool { return t.observers }))
}

func numbers(ids []kafka.BrokerID) []int32 { return slicesx.Convert[int32](ids) }

func ids(numbers []int32) []kafka.BrokerID { return slicesx.Convert[kafka.BrokerID](numbers) }
