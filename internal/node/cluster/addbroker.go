package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// AddBroker starts one more broker, which is configured like the first but listens on free ports.
// A nil id means the one after the highest. It returns when the live brokers list the new one.
// The broker gets a share of memory of its own, beyond the cluster's limit.
func (c *Cluster) AddBroker(ctx context.Context, id *kafka.BrokerID, rack string) (brokernode.Member, error) {
	e, err := c.Brokers.Add(ctx, func(p brokernode.BrokerOptions) (brokernode.BrokerOptions, error) {
		return c.planAnother(p, id, rack)
	})
	if err != nil {
		return brokernode.Member{}, err
	}
	err = c.Poll(ctx, func() (bool, error) {
		s, why := e.Node.Standing()
		return s != brokers.Coming, why
	})
	if err != nil {
		return brokernode.Member{}, fmt.Errorf("start broker %d: %w", e.Node.ID(), err)
	}
	c.handover.AwaitReserveRelieved(ctx)
	c.awaitReactionBriefly(ctx, e, "start", 0)
	return e.Member(), nil
}

// planAnother adapts p to a new broker.
func (c *Cluster) planAnother(p brokernode.BrokerOptions, wanted *kafka.BrokerID, rack string) (brokernode.BrokerOptions, error) {
	ids := c.BrokerIDs()
	taken := func(id kafka.BrokerID) bool { return id == c.ControllerPeer() || c.CheckBrokers(id) == nil }
	id := slices.Max(ids)
	for taken(id) {
		id++
	}
	if wanted != nil {
		id = *wanted
	}
	racks := slicesx.Filter(slicesx.SortedSet(slicesx.Map(c.Members(), func(m brokernode.Member) string { return m.Rack })), func(r string) bool { return r != "" })
	switch {
	case id < 0 || taken(id):
		return p, errkind.NotNow("the id %d is not free: the cluster has %s, and %d stands for the controller; give another id, or none", id, humanize.Brokers(ids), c.ControllerPeer())
	case c.migration != nil:
		return p, errkind.NotNow("no broker can be added to a cluster that may migrate to KRaft; start it with more brokers")
	case rack != "" && len(racks) == 0:
		return p, errkind.NotFound("rack %q does not exist; the cluster was started without racks", rack)
	case rack == "" && len(racks) > 0: // no topic could be created any more
		return p, errkind.NotNow("the new broker needs a rack, as the others have one; give one of %s", humanize.List(racks))
	case rack != "" && !slices.Contains(racks, rack):
		return p, errkind.NotFound("rack %q does not exist; the cluster has %s", rack, humanize.List(racks))
	}
	p.Broker.ID, p.Broker.Rack, p.Broker.HasRack = id, rack, rack != ""
	if len(p.LogDirs) > 0 {
		p.LogDirs = []string{BrokerDir(filepath.Dir(p.LogDirs[0]), id)}
		logs := *p.Broker.Logs
		logs.Dirs = p.LogDirs
		p.Broker.Logs = &logs
	}
	return p, nil
}

// BrokerDir returns a broker's log directory within the data directory of its Cluster.
func BrokerDir(dataDir string, id kafka.BrokerID) string {
	return filepath.Join(dataDir, fmt.Sprintf("broker-%d", id))
}
