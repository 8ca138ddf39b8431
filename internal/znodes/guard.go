package znodes

import (
	"context"
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// KRaftError refuses a write: a KRaft controller has the role.
type KRaftError struct{ Controller kafka.BrokerID }

func (e *KRaftError) Error() string {
	return fmt.Sprintf("a KRaft controller (%d) is in charge: nobody reads what is written here, and it can stop the migration. Use --bootstrap-server", e.Controller)
}

// Guard is a Store whose writes happen only while no KRaft controller is in
// charge; else they give a *KRaftError, and nothing is written.
type Guard struct{ Store }

var errElections = errors.New("one election follows the other; try again when the cluster has a controller")

// look gives the version that /controller_epoch has, or zkpaths.Unfenced on a
// tree without it: there nobody can be elected unseen, since whoever is creates
// it first. It is read before /controller, so that a later claim changes it.
func (g Guard) look(ctx context.Context) (fence int32, err error) {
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
		return fence, nil // nobody, for now: the next controller reads all requests
	}
	if node, err := zkpaths.DecodeController(holder[0].Data); err == nil && node.KRaftEpoch != zkpaths.NoKRaftEpoch {
		return fence, &KRaftError{node.Broker}
	}
	return fence, nil
}

// Write applies each write on its own, see zkstore.Session. A fence of the
// caller's own is left as it is.
func (g Guard) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	if fence != zkpaths.Unfenced || len(writes) == 0 {
		return g.Store.Write(ctx, fence, writes)
	}
	outs := make([]zkpaths.Outcome, len(writes))
	open := make([]int, len(writes)) // those not settled, by their place
	for i := range writes {
		open[i] = i
	}
	for range tries {
		fence, err := g.look(ctx)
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

// moved tells that the fence did not hold: there was an election.
func moved(err error) bool {
	return errors.Is(err, zkpaths.ErrControllerMoved) || errors.Is(err, zkpaths.ErrFenceLost)
}

// Transact applies all writes or none, see zkstore.Session.
func (g Guard) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	for range tries {
		fence, err := g.look(ctx)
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
		if code := out[0].Code; code != zkpaths.BadVersion && code != zkpaths.NoNode {
			return out[1:], nil
		}
	}
	return nil, errElections
}

// Check returns a *KRaftError if a write would be refused now.
func (g Guard) Check(ctx context.Context) error {
	_, err := g.look(ctx)
	return err
}
