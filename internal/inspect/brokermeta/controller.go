package brokermeta

import (
	"context"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// controllerLacks returns the listeners of b on which clients do not find a controller that is no broker. No znode
// has such a controller's listeners. A broker lists it on those that it has, and it can name the rest itself.
// The result is empty if it is found on none: it then serves no clients by design, or nothing is known.
func (q *inquiry) controllerLacks(ctx context.Context, b *Broker) (lacks []string) {
	holder := q.zk.Controller
	find := func(id kafka.BrokerID) int {
		return slices.IndexFunc(q.zk.Brokers, func(r zkmeta.Broker) bool { return r.ID == id })
	}
	i, id := find(b.ID), holder.Payload.Broker
	if !q.Probe || holder.Status != zkmeta.Present || holder.Payload.KRaftEpoch != zkpaths.NoKRaftEpoch ||
		find(id) >= 0 || i < 0 || len(q.zk.Brokers[i].Payload.Endpoints) < 2 {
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
	ctx, cancel := context.WithTimeout(ctx, q.Timeout/4)
	defer cancel()
	if conn, b := q.greet(ctx, address); b.Err == nil {
		defer conn.Close()
		f(ctx, conn, b)
	}
}
