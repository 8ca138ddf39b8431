package brokerport

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// initProducerID assigns an id to an idempotent producer, and leaves a transactional one to its coordinator.
func (l *Listener) initProducerID(ctx context.Context, clientID string, req *kmsg.InitProducerIDRequest) (kmsg.Response, error) {
	if req.TransactionalID != nil {
		return l.initTransactions(ctx, clientID, req)
	}
	id, code := l.nextProducerID(ctx)
	if code != kafka.NoError {
		return refusedInit(req, code), ctx.Err()
	}
	resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
	resp.ProducerID, resp.ProducerEpoch = id, 0
	return resp, nil
}

// nextProducerID returns an unused id, or a code after which producers retry.
func (p *Port) nextProducerID(ctx context.Context) (int64, kafka.ErrorCode) {
	if p.settings.bool(configkeys.Unkind) && p.refusesWithoutBlock() && !p.producers.asked.Swap(true) {
		return -1, kafka.CoordinatorLoadInProgress
	}
	id, err := p.producers.NextID(ctx)
	if err == nil {
		return id, kafka.NoError
	}
	if ctx.Err() == nil {
		p.log.WithField("error", err).Warn("cannot allocate a producer id; the producer will retry")
	}
	return -1, kafka.CoordinatorLoadInProgress
}

// refusesWithoutBlock reports whether the emulated release refuses the request that makes it ask the
// controller for its first block. Earlier ones wait for the block.
func (p *Port) refusesWithoutBlock() bool {
	o := p.node.Options()
	return o.Release.AtLeast(kafka.ProtocolVersion{Major: 3, Minor: 6}) && o.Version.AtLeast(kafka.V3_0IV0)
}

func refusedInit(req *kmsg.InitProducerIDRequest, code kafka.ErrorCode) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
	resp.ProducerID, resp.ProducerEpoch, resp.ErrorCode = -1, -1, int16(code)
	return resp
}

// ProducerIDs assigns ids to idempotent producers from reserved blocks (spec/controller.md §7.17).
type ProducerIDs struct {
	block func(ctx context.Context) (zkpaths.ProducerBlock, error)
	lock  chan struct{} // a mutex that honors contexts, since its holder may wait for a block
	rest  zkpaths.ProducerBlock
	asked atomic.Bool // for an id, with zkc.unkind
}

// NewProducerIDs returns a ProducerIDs that calls block, which is required, to reserve each block.
func NewProducerIDs(block func(ctx context.Context) (zkpaths.ProducerBlock, error)) *ProducerIDs {
	return &ProducerIDs{block: block, lock: make(chan struct{}, 1), rest: zkpaths.ProducerBlock{Start: 0, End: -1}}
}

// NextID returns an id that is unique in the cluster. It fails if ctx ends or no block can be reserved.
func (g *ProducerIDs) NextID(ctx context.Context) (int64, error) {
	select {
	case g.lock <- struct{}{}:
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	defer func() { <-g.lock }()
	if g.rest.Start > g.rest.End {
		block, err := g.block(ctx)
		if err != nil {
			return 0, err
		}
		g.rest = block
	}
	g.rest.Start++
	return g.rest.Start - 1, nil
}

// producerBlock reserves a block: through the controller from 3.0-IV0 on, otherwise in ZooKeeper.
func (p *Port) producerBlock(ctx context.Context) (block zkpaths.ProducerBlock, err error) {
	if p.toController != nil && p.node.Options().Version.AtLeast(kafka.V3_0IV0) {
		return p.allocatedBlock(ctx)
	}
	err = p.withZooKeeper(ctx, func() error {
		block, err = adminzk.TakeProducerIDs(ctx, p.store, p.node.ID())
		return err
	})
	return block, err
}

func (p *Port) allocatedBlock(ctx context.Context) (zkpaths.ProducerBlock, error) {
	none := zkpaths.ProducerBlock{}
	controller, resp, err := p.allocate(ctx)
	if err != nil {
		return none, err
	}
	got, ok := resp.(*kmsg.AllocateProducerIDsResponse)
	switch {
	case !ok:
		return none, fmt.Errorf("AllocateProducerIds was answered by a %T", resp)
	case got.ErrorCode != 0:
		return none, fmt.Errorf("controller %d refused to allocate producer ids: %w", controller, kafka.ErrorCode(got.ErrorCode))
	case got.ProducerIDStart < 0 || got.ProducerIDLen <= 0:
		return none, fmt.Errorf("controller %d returned an invalid block of %d producer ids starting at %d", controller, got.ProducerIDLen, got.ProducerIDStart)
	}
	return zkpaths.ProducerBlock{Broker: p.node.ID(), Start: got.ProducerIDStart, End: got.ProducerIDStart + int64(got.ProducerIDLen) - 1}, nil
}

// allocate sends AllocateProducerIds to the controller, and returns its id and its response.
func (p *Port) allocate(ctx context.Context) (id kafka.BrokerID, resp kmsg.Response, err error) {
	req := kmsg.NewPtrAllocateProducerIDsRequest()
	req.BrokerID = int32(p.node.ID())
	id, controller, ok := p.node.Metadata().Controller()
	switch {
	case p.underKRaft():
		req.BrokerEpoch = p.quorum.Epoch()
		resp, err = p.quorum.Ask(ctx, req, 0, 0)
	case !ok:
		err = fmt.Errorf("ask for producer ids: the controller (%d) is not known here", id)
	default:
		if req.BrokerEpoch, err = p.brokerEpoch(ctx); err == nil {
			resp, err = p.toController.Ask(ctx, controller, req, 0, 0)
		}
	}
	return id, resp, err
}

// brokerEpoch reads the czxid of this broker's registration.
func (p *Port) brokerEpoch(ctx context.Context) (epoch int64, err error) {
	path := zkpaths.BrokerPath(p.node.ID())
	err = p.withZooKeeper(ctx, func() error {
		nodes, err := p.store.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: path}})
		if err != nil {
			return err
		}
		epoch = nodes[0].Stat.Czxid
		return nodes[0].Error(path)
	})
	if err != nil {
		return 0, fmt.Errorf("ask for producer ids: read the broker epoch: %w", err)
	}
	return epoch, nil
}
