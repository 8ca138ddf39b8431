package adminport

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Changed is the answer to a cluster.Change.
type Changed struct {
	Broker  *kafka.BrokerID `json:"broker,omitempty"`
	Op      string          `json:"op"`
	Address string          `json:"address,omitempty"`
}

// change serves the operations of POST /fixture/faults that act on the whole cluster.
func (f fixture) change(ctx context.Context, body object) (any, error) {
	var c cluster.Change
	if err := body.decode(&c); err != nil {
		return nil, err
	}
	if err := c.Check(func(field string) string { return field }); err != nil {
		return nil, refusal{err, http.StatusBadRequest}
	}
	ctx, cancel := context.WithTimeout(ctx, fixtureTimeout)
	defer cancel()
	answer := Changed{Broker: c.Broker, Op: c.Op}
	started := func(m cluster.Member, err error) error {
		if err != nil {
			return err
		}
		answer.Broker, answer.Address = &m.ID, m.Address
		return f.AwaitReaction(ctx, brokers.FaultRequest{Broker: m.ID, Op: "start"}, 0)
	}
	var err error
	switch c.Op {
	case cluster.OpChangeAddress:
		err = started(f.ChangeAddress(ctx, *c.Broker))
	case cluster.OpAddBroker:
		err = started(f.AddBroker(ctx, c.Broker, c.Rack))
	case cluster.OpMoveLeader:
		err = f.moveLeaders(ctx, c)
	case cluster.OpDeleteTopic:
		err = f.DeleteTopic(ctx, c.Topic)
	case cluster.OpHeal:
		err = f.Faults().Heal(ctx)
	}
	switch code, refused := errors.AsType[kafka.ErrorCode](err); {
	case errors.Is(err, context.DeadlineExceeded) || code == kafka.RequestTimedOut:
		return nil, refuse(http.StatusGatewayTimeout, "%s: the cluster has not finished after %v; the change may still take effect", c.Op, fixtureTimeout)
	case refused:
		return nil, refusal{err, http.StatusConflict}
	}
	return answer, err
}

// moveLeaders moves none if one of the partitions does not exist.
func (f fixture) moveLeaders(ctx context.Context, c cluster.Change) error {
	tps, err := f.existing(c.Partitions)
	for i := 0; err == nil && i < len(tps); i++ {
		err = f.MoveLeader(ctx, tps[i], *c.Broker)
	}
	return err
}

// ClusterBody is the answer of GET /fixture/cluster.
type ClusterBody struct {
	Controller       kafka.BrokerID   `json:"controller"`
	BootstrapServers string           `json:"bootstrap_servers"`
	Brokers          []cluster.Member `json:"brokers"`
}

func (f fixture) shape(r *http.Request) (any, error) {
	ctx, cancel := context.WithTimeout(r.Context(), cluster.StuckTimeout)
	defer cancel()
	controller, _ := f.ActiveController(ctx) // the addresses are of use without one
	return ClusterBody{controller, strings.Join(f.Bootstrap(), ","), f.Members()}, nil
}
