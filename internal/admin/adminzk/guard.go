package adminzk

import (
	"context"
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/rules/lostwrite"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// KRaftError reports that a write was refused because a KRaft controller is active.
type KRaftError struct{ Controller kafka.BrokerID }

func (e *KRaftError) Error() string {
	return fmt.Sprintf("a KRaft controller (%d) is in charge: it ignores requests in ZooKeeper, and writing one can stop the migration. Use --bootstrap-server", e.Controller)
}

// Guard is a Store whose writes fail with a *KRaftError while a KRaft controller is active.
type Guard struct{ Store }

var errElections = errors.New("the controller keeps changing; try again when it is stable")

// readFence returns the version of /controller_epoch, or zkpaths.Unfenced if no controller has
// created it yet. It is read before /controller, so that any later election changes it.
func (g Guard) readFence(ctx context.Context) (fence int32, err error) {
	fence = zkpaths.Unfenced
	epoch, err := g.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.ControllerEpoch}})
	if err != nil {
		return fence, fmt.Errorf("read %s: %w", zkpaths.ControllerEpoch, err)
	}
	if epoch[0].Code == zkpaths.OK {
		fence = epoch[0].Stat.Version
	}
	holder, err := g.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.Controller}})
	if err != nil {
		return fence, fmt.Errorf("read %s: %w", zkpaths.Controller, err)
	}
	if holder[0].Code != zkpaths.OK {
		return fence, nil // there is no controller; the next one reads all requests
	}
	if node, err := zkpaths.DecodeController(holder[0].Data); err == nil && node.KRaftEpoch != zkpaths.NoKRaftEpoch {
		return fence, &KRaftError{node.Broker}
	}
	return fence, nil
}

// Write applies each write on its own. If the caller passes a fence, only that is checked.
func (g Guard) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	if fence != zkpaths.Unfenced || len(writes) == 0 {
		return g.Store.Write(ctx, fence, writes)
	}
	outs := make([]zkpaths.Outcome, len(writes))
	open := make([]int, len(writes)) // indexes of the writes still to do
	for i := range writes {
		open[i] = i
	}
	for range tries {
		fence, err := g.readFence(ctx)
		if err != nil {
			return outs, err
		}
		todo := make([]zkpaths.Write, len(open))
		for i, at := range open {
			todo[i] = writes[at]
		}
		got, err := g.Store.Write(ctx, fence, todo)
		var left []int
		for i, at := range open {
			if i < len(got) {
				outs[at] = got[i]
			}
			if i >= len(got) || moved(got[i].Err) {
				left = append(left, at)
			}
		}
		if !moved(err) {
			return outs, err
		}
		if open = left; len(open) == 0 {
			return outs, nil
		}
	}
	return outs, errElections
}

// moved reports whether an election has invalidated the fence.
func moved(err error) bool {
	return errors.Is(err, zkpaths.ErrControllerMoved) || errors.Is(err, zkpaths.ErrFenceLost)
}

// Transact applies all writes or none.
func (g Guard) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	for range tries {
		fence, err := g.readFence(ctx)
		if err != nil {
			return nil, err
		}
		if fence == zkpaths.Unfenced {
			return g.Store.Transact(ctx, writes)
		}
		check := zkpaths.Write{Op: zkpaths.Check, Path: zkpaths.ControllerEpoch, Version: fence}
		out, err := g.Store.Transact(ctx, append([]zkpaths.Write{check}, writes...))
		if err != nil {
			return nil, err
		}
		switch code := out[0].Code; {
		case code == zkpaths.BadVersion, code == zkpaths.NoNode: // there was an election
		case lostwrite.Refused(out) == 0:
			return nil, fmt.Errorf("check %w", out[0].Error(check.Path))
		default:
			return out[1:], nil
		}
	}
	return nil, errElections
}

// Check returns a *KRaftError if a write would be refused now.
func (g Guard) Check(ctx context.Context) error {
	_, err := g.readFence(ctx)
	return err
}
