package elector

import (
	"bytes"
	"context"

	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Register creates /brokers/ids/ID, where brokers up to 2.8 look the controller up for a controlled shutdown
// (spec/control-plane.md §3.5). Any other controller would take the znode for a broker, so it lasts only as long as
// the term.
func (e *Elector) Register(ctx context.Context) error {
	if !e.Settings.Register || e.Settings.Self == nil {
		return nil
	}
	version := 4
	if e.Settings.Version.Less(kafka.V0_10_0IV1) {
		version = 2 // 0.9 refuses later ones
	}
	path := zkpaths.BrokerPath(e.Settings.ID)
	old, err := e.ZKClient.ReadOne(ctx, zkpaths.GetData, path)
	if err != nil {
		return err
	}
	var writes []zkpaths.Write
	if registration.IsControllerRegistration(old.Data) { // of an earlier session, which a takeover has cut short
		writes = append(writes, zkpaths.Write{Op: zkpaths.Delete, Path: path, Version: old.Stat.Version})
	}
	e.Candidacy.registration = registration.ControllerRegistration(zkpaths.Registration{Broker: *e.Settings.Self, Version: version,
		JMXPort: -1, Timestamp: e.Settings.WallClock().UnixMilli()})
	writes = append(writes, zkpaths.Write{Op: zkpaths.CreateEphemeral, Path: path, Data: e.Candidacy.registration})
	out, err := e.ZKClient.WriteWithFence(ctx, e.State.EpochVersion, writes)
	if err != nil {
		return err
	}
	return out[len(out)-1].Error(path)
}

// Unregister deletes the znode of Register, if it is still there.
func (e *Elector) Unregister(ctx context.Context) error {
	if e.Candidacy.registration == nil {
		return nil
	}
	path := zkpaths.BrokerPath(e.Settings.ID)
	n, err := e.ZKClient.ReadOne(ctx, zkpaths.GetData, path)
	if err != nil {
		return err
	}
	if bytes.Equal(n.Data, e.Candidacy.registration) {
		w := []zkpaths.Write{{Op: zkpaths.Delete, Path: path, Version: n.Stat.Version}}
		out, err := e.ZKClient.WriteWithFence(ctx, zkpaths.Unfenced, w) // the fence may be a successor's by now
		if err != nil {
			return err
		}
		if !out[0].OK() && out[0].Code != zkpaths.NoNode {
			return out[0].Error(path)
		}
	}
	e.Candidacy.registration = nil
	return nil
}
