package actions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const moveBusy = zkpaths.ReassignPartitions + " exists: another reassignment is in progress; try again when it is done"

func (v *session) planMove(ctx context.Context, f *form) (*Plan, error) {
	tp, target := f.partition(), f.brokers("replicas", v.BrokerIDs())
	if f.err != nil {
		return nil, f.err
	}
	now, err := v.replicas(ctx, tp)
	if err != nil {
		return nil, err
	}
	if slices.Equal(now.Replicas, target) && !now.Reassigning() {
		return nil, fmt.Errorf("%s is on %s already; give other brokers or another order", tp, humanize.BrokerList(target))
	}
	err = v.withBrokers(func(brokers clusteradmin.ByRequest) error {
		return clusteradmin.CheckSpace(ctx, v.admin(), brokers, []zkpaths.Reassignment{{Partition: tp, Replicas: target}})
	})
	if err != nil {
		return nil, err
	}
	p := v.movePlan(tp, target)
	p.Title, p.Says = fmt.Sprintf("Reassign %s from %s to %s", tp, humanize.BrokerList(now.Replicas), humanize.BrokerList(target)), f.action.Explains
	p.Note = `"zkcontroller reassign execute" writes the same JSON from a file, and can throttle the copying.`
	for _, id := range target {
		if live, err := v.exists(ctx, zkpaths.BrokerPath(id)); err != nil {
			return nil, err
		} else if !live {
			p.Note = fmt.Sprintf("Broker %d is down, so the reassignment cannot end before it is started.", id)
		}
	}
	return p, nil
}

func (v *session) movePlan(tp kafka.TopicPartition, target []kafka.BrokerID) *Plan {
	moves := []zkpaths.Reassignment{{Partition: tp, Replicas: target}}
	return &Plan{
		Commands: v.viaZooKeeper("zk create", zkpaths.ReassignPartitions, string(zkpaths.EncodeReassignments(moves))),
		done:     fmt.Sprintf("The reassignment of %s to %s was requested.", tp, humanize.BrokerList(target)),
		write: func(ctx context.Context, v *session) error {
			if busy, err := v.exists(ctx, zkpaths.ReassignPartitions); busy || err != nil { // a preview learns nothing from its write
				return cmp.Or(err, errors.New(moveBusy))
			}
			_, err := v.admin().StartMoves(ctx, moves)
			return err
		},
	}
}

func (v *session) planElect(ctx context.Context, f *form) (*Plan, error) {
	kind, args := f.choice("type"), []string{"--all"}
	var only []kafka.TopicPartition
	if f.text("partition") != "" {
		tp := f.partition()
		only, args = append(only, tp), named(tp.String())
	}
	if f.err != nil {
		return nil, f.err
	}
	unclean := kind == "unclean"
	if unclean && v.Version().Less(kafka.ProtocolVersion{Major: 2, Minor: 4}) {
		return nil, errors.New("an unclean election can be requested since Kafka 2.4; start dev with --profile 2.6")
	}
	if only != nil {
		if _, err := v.replicas(ctx, only[0]); err != nil {
			return nil, err
		}
	}
	e, err := clusteradmin.PredictElection(ctx, v.admin(), unclean, only)
	switch {
	case err != nil:
		return nil, err
	case len(e.Needed) == 0 && unclean:
		return nil, errors.New("no election is needed: an unclean one is only for a partition without a leader")
	case len(e.Needed) == 0:
		return nil, errors.New("no election is needed: the preferred replica, the first in the list, leads already")
	}
	p := &Plan{Title: fmt.Sprintf("Hold the %s election of %s", kind, humanize.List(e.Needed))}
	if unclean {
		p.Commands = v.viaBrokers("elect unclean", args...)
		return p, v.planUnclean(ctx, p, e.Needed)
	}
	p.Says = "The first replica becomes the leader where it is alive and in sync. Elsewhere nothing changes."
	p.Commands, p.done = v.viaZooKeeper("elect preferred", args...), "The election was requested."
	p.write = func(ctx context.Context, v *session) error {
		_, err := v.admin().Elect(ctx, e)
		return err
	}
	return p, nil
}

// planUnclean completes p with the elections that "elect unclean" would hold.
func (v *session) planUnclean(ctx context.Context, p *Plan, tps []kafka.TopicPartition) error {
	var change clusteradmin.Change
	err := v.withBrokers(func(admin clusteradmin.ByRequest) (err error) {
		change, err = clusteradmin.PrepareLongestElection(ctx, admin, tps)
		return err
	})
	if err != nil {
		return cmp.Or(noLeader(change.Refusals), fmt.Errorf("compare the replicas' logs: %w", err))
	}
	p.Says = "The live replica with the latest records becomes the leader, even if it is not in sync. The request goes to the controller, not through a znode."
	sentence := func(note string) string { return strings.ToUpper(note[:1]) + note[1:] + "." }
	p.Note, p.done, p.Destructive = strings.Join(slicesx.Map(change.Notes, sentence), " "), "Leaders were elected.", true
	p.act = func(ctx context.Context, v *session) error {
		return v.withBrokers(func(admin clusteradmin.ByRequest) error {
			results, err := change.Apply(ctx, admin)
			if err != nil {
				err = fmt.Errorf("ask the controller for the election: %w", err)
			}
			return cmp.Or(noLeader(results), err)
		})
	}
	return nil
}

// noLeader returns an error that lists the elections that have failed, with the reason for the first, or nil.
func noLeader(results []clusteradmin.Result) error {
	failed := slicesx.Filter(results, func(r clusteradmin.Result) bool { return r.Error != "" })
	if len(failed) == 0 {
		return nil
	}
	names := slicesx.Map(failed, func(r clusteradmin.Result) string { return r.Item })
	return fmt.Errorf(`"elect unclean" gives no leader to %s. %s: %s`, humanize.List(names), failed[0].Item, failed[0].Error)
}

// withBrokers calls f with what the command line uses with --bootstrap-server.
func (v *session) withBrokers(f func(clusteradmin.ByRequest) error) error {
	client, err := newClient(v.ClientAccess())
	if err != nil {
		return err
	}
	defer client.Close()
	return f(clusteradmin.ByRequest{Client: clusteradmin.ClientOf(client), Timeout: callTimeout})
}
