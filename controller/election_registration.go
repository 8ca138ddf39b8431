package controller

import (
	"bytes"
	"context"

	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// register creates /brokers/ids/ID, where brokers up to 2.8 look the controller up for a controlled shutdown
// (spec/control-plane.md §3.5). Any other controller would take the znode for a broker, so it lasts only as long as
// the term.
func (c *Controller) register(ctx context.Context) error {
	if !c.opts.Register || c.opts.Self == nil {
		return nil
	}
	version := 4
	if c.opts.Version.Less(kafka.V0_10_0IV1) {
		version = 2 // 0.9 refuses later ones
	}
	path := zkpaths.BrokerPath(c.opts.ID)
	old, err := c.readOne(ctx, zkpaths.GetData, path, false)
	if err != nil {
		return err
	}
	var writes []zkpaths.Write
	if decide.IsControllerRegistration(old.Data) { // of an earlier session, which a takeover has cut short
		writes = append(writes, zkpaths.Write{Op: zkpaths.Delete, Path: path, Version: old.Stat.Version})
	}
	c.candidacy.registration = decide.ControllerRegistration(zkpaths.Registration{Broker: *c.opts.Self, Version: version,
		JMXPort: -1, Timestamp: c.wallClock().UnixMilli()})
	writes = append(writes, zkpaths.Write{Op: zkpaths.CreateEphemeral, Path: path, Data: c.candidacy.registration})
	out, err := c.store.Write(ctx, c.state.EpochVersion, writes)
	if err != nil {
		return err
	}
	c.rec.writes(writes, out)
	return out[len(out)-1].Error(path)
}

// unregister deletes the znode of register, if it is still there.
func (c *Controller) unregister(ctx context.Context) error {
	if c.candidacy.registration == nil {
		return nil
	}
	path := zkpaths.BrokerPath(c.opts.ID)
	n, err := c.readOne(ctx, zkpaths.GetData, path, false)
	if err != nil {
		return err
	}
	if bytes.Equal(n.Data, c.candidacy.registration) {
		w := []zkpaths.Write{{Op: zkpaths.Delete, Path: path, Version: n.Stat.Version}}
		out, err := c.store.Write(ctx, zkpaths.Unfenced, w) // the fence may be a successor's by now
		if err != nil {
			return err
		}
		c.rec.writes(w, out)
		if !out[0].OK() && out[0].Code != zkpaths.NoNode {
			return out[0].Error(path)
		}
	}
	c.candidacy.registration = nil
	return nil
}
