package brokermeta

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func (q *inquiry) find(id kafka.BrokerID) int {
	return slices.IndexFunc(q.zk.Brokers, func(r zkmeta.Broker) bool { return r.ID == id })
}

// probesController reports whether the controller is no broker, and may be contacted.
func (q *inquiry) probesController() bool {
	holder := q.zk.Controller
	return q.Probe && holder.Status == zkmeta.Present && holder.Payload.KRaftEpoch == zkpaths.NoKRaftEpoch && q.find(holder.Payload.Broker) < 0
}

// checkController returns Cluster.ControllerErr for the address that b lists. A failed login or a late answer
// does not show who is there, and is no error. If the controller answers, it sets guards.
func (q *inquiry) checkController(ctx context.Context, b *Broker, guards *Answer[bool]) error {
	id := q.zk.Controller.Payload.Broker
	i := slices.IndexFunc(b.Peers, func(p Peer) bool { return p.ID == id })
	if !q.probesController() || i < 0 {
		return nil
	}
	address := b.Peers[i].Address
	for _, r := range q.zk.Brokers {
		if slices.ContainsFunc(r.Payload.Endpoints, func(e kafka.Endpoint) bool { return strings.EqualFold(hostPort(e.Host, e.Port), address) }) {
			return failure{ErrOtherBroker, fmt.Errorf("broker %d has registered %s", r.ID, address)}
		}
	}
	if err := q.reach(ctx, address); err != nil {
		if !slices.Contains(b.Peers, Peer{b.ID, b.Address}) {
			return nil // a bootstrap server led to b, so the published addresses may all be out of reach
		}
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, q.Timeout/4)
	defer cancel()
	conn, there := q.greet(ctx, address)
	if there.Err == nil {
		defer conn.Close()
		var settings map[string]Setting
		settings, there.Err = conn.settings(ctx, id)
		_, on := settings[configkeys.GuardLostDisks]
		*guards = answer(on, there.Err)
	}
	if errors.Is(there.Err, ErrOtherBroker) || errors.Is(there.Err, ErrOtherCluster) {
		return there.Err
	}
	return nil
}

// controllerLacks returns the listeners of b on which clients do not find a controller that is no broker. No znode
// has such a controller's listeners. A broker lists it on those that it has, and it can name the rest itself.
// The result is empty if it is found on none: it then serves no clients by design, or nothing is known.
func (q *inquiry) controllerLacks(ctx context.Context, b *Broker) (lacks []string) {
	i, id := q.find(b.ID), q.zk.Controller.Payload.Broker
	if !q.probesController() || i < 0 || len(q.zk.Brokers[i].Payload.Endpoints) < 2 {
		return nil
	}
	var address string
	var unseen []string
	for _, e := range q.zk.Brokers[i].Payload.Endpoints {
		var peers []Peer
		if e.Protocol == q.Config.Protocol {
			q.visit(ctx, hostPort(e.Host, e.Port), func(_ context.Context, _ connection, there Broker) { peers = there.Peers })
		}
		switch at := slices.IndexFunc(peers, func(p Peer) bool { return p.ID == id }); {
		case at >= 0:
			address = peers[at].Address
		case peers != nil:
			lacks = append(lacks, e.Listener)
		default:
			unseen = append(unseen, e.Listener)
		}
	}
	if address == "" {
		return nil
	}
	if unseen == nil {
		return lacks
	}
	q.visit(ctx, address, func(ctx context.Context, conn connection, c Broker) {
		c.Settings = answer(conn.settings(ctx, id))
		own := c.Listeners()
		for _, name := range unseen {
			has := slices.ContainsFunc(own, func(l string) bool { return strings.HasPrefix(strings.ToUpper(l), strings.ToUpper(name)+"://") })
			if !has && len(own) > 0 && c.Settings.Value["listeners"].Source == FromFile {
				lacks = append(lacks, name)
			}
		}
	})
	return lacks
}

// visit calls f if a node of the cluster answers at the address. Some listeners cannot be reached from here, so it
// waits only briefly.
func (q *inquiry) visit(ctx context.Context, address string, f func(context.Context, connection, Broker)) {
	if q.dropped[address] != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, q.Timeout/4)
	defer cancel()
	if conn, b := q.greet(ctx, address); b.Err == nil {
		defer conn.Close()
		f(ctx, conn, b)
	}
}
