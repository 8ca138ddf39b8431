package actions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	moveBusy     = zkpaths.ReassignPartitions + " exists: another move is in progress; try again when it is done"
	electionBusy = zkpaths.PreferredElection + " exists: an election is in progress; try again when it is gone"
)

func (v *visit) planMove(ctx context.Context, f *form) (*Plan, error) {
	tp, target := f.partition(), f.brokers("replicas", v.BrokerIDs())
	if f.err != nil {
		return nil, f.err
	}
	now, err := v.replicas(ctx, tp)
	if err != nil {
		return nil, err
	}
	if slices.Equal(now.Replicas, target) && !now.Reassigning() {
		return nil, fmt.Errorf("%s is on %s already; give other brokers or another order", tp, list(target))
	}
	p := v.movePlan(tp, target)
	p.Title, p.Says = fmt.Sprintf("Move %s from %s to %s", tp, list(now.Replicas), list(target)), f.action.Explains
	p.Note = `"zkcontroller reassign execute" writes the same JSON from a file, and can throttle the copying.`
	for _, id := range target {
		if live, err := v.exists(ctx, zkpaths.BrokerPath(id)); err != nil {
			return nil, err
		} else if !live {
			p.Note = fmt.Sprintf("Broker %d is down, so the move cannot end before it is restarted.", id)
		}
	}
	return p, nil
}

func (v *visit) movePlan(tp kafka.TopicPartition, target []kafka.BrokerID) *Plan {
	data := zkpaths.EncodeReassignments([]zkpaths.Reassignment{{Partition: tp, Replicas: target}})
	return &Plan{
		Commands: v.viaZooKeeper("zk create", zkpaths.ReassignPartitions, string(data)),
		done:     fmt.Sprintf("The move of %s to %s was requested.", tp, list(target)),
		write: func(ctx context.Context, v *visit) error {
			return v.request(ctx, zkpaths.ReassignPartitions, data, moveBusy)
		},
	}
}

func (v *visit) planElect(ctx context.Context, f *form) (*Plan, error) {
	kind, args := f.choice("type"), []string{"--all-topic-partitions"}
	var only *kafka.TopicPartition
	if f.text("partition") != "" {
		only = new(f.partition())
		args = []string{"--topic", only.Topic, "--partition", strconv.Itoa(int(only.Partition))}
	}
	if f.err != nil {
		return nil, f.err
	}
	unclean := kind == "unclean"
	if unclean && v.Version().Less(kafka.ProtocolVersion{Major: 2, Minor: 4}) {
		return nil, errors.New("an unclean election can be requested since Kafka 2.4; start dev with --profile 2.6")
	}
	needed, err := v.needElection(ctx, only, unclean)
	switch {
	case err != nil:
		return nil, err
	case len(needed) == 0 && unclean:
		return nil, errors.New("no election is needed: an unclean one is only for a partition without a leader")
	case len(needed) == 0:
		return nil, errors.New("no election is needed: the preferred replica, the first in the list, leads already")
	}
	p := &Plan{Title: fmt.Sprintf("Hold the %s election of %s", kind, humanize.List(needed))}
	if unclean {
		p.Says = "The first live replica becomes the leader, even if it is not in sync. The request goes to the controller, not through a znode."
		p.Note, p.done = "Records that only dead replicas have are lost.", "Leaders were elected."
		p.Commands = v.viaBrokers("elect unclean", args...)
		p.act = func(ctx context.Context, v *visit) error { return v.electUnclean(ctx, needed) }
		return p, nil
	}
	p.Says = "The first replica becomes the leader where it is alive and in sync. Elsewhere nothing changes."
	p.Commands, p.done = v.viaZooKeeper("elect preferred", args...), "The election was requested."
	p.write = func(ctx context.Context, v *visit) error {
		return v.request(ctx, zkpaths.PreferredElection, zkpaths.EncodePreferredElection(needed), electionBusy)
	}
	return p, nil
}

// needElection returns the partitions whose leader an election could change. If only is nil, it
// looks at all.
func (v *visit) needElection(ctx context.Context, only *kafka.TopicPartition, unclean bool) (needed []kafka.TopicPartition, err error) {
	selection := zkmeta.Selection{All: true, States: true}
	if only != nil {
		if _, err := v.replicas(ctx, *only); err != nil {
			return nil, err
		}
		selection.All, selection.Names = false, []string{only.Topic}
	}
	c, err := zkmeta.ReadTopics(ctx, v.z, selection)
	if err != nil {
		return nil, err
	}
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
			if t.Deleting || len(p.Replicas) == 0 || only != nil && tp != *only {
				continue
			}
			if unclean && p.Leader() == kafka.NoLeader || !unclean && p.Leader() != p.Replicas[0] {
				needed = append(needed, tp)
			}
		}
	}
	return needed, nil
}

func (v *visit) electUnclean(ctx context.Context, tps []kafka.TopicPartition) error {
	client, err := newClient(v.ClientAccess())
	if err != nil {
		return err
	}
	defer client.Close()
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = 1
	for _, tp := range tps {
		if len(req.Topics) == 0 || req.Topics[len(req.Topics)-1].Topic != tp.Topic {
			req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: tp.Topic})
		}
		row := &req.Topics[len(req.Topics)-1]
		row.Partitions = append(row.Partitions, tp.Partition)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return fmt.Errorf("ask the controller for the election: %w; at least one broker must be up", err)
	}
	if code := kafka.ErrorCode(resp.ErrorCode); code != kafka.NoError {
		return fmt.Errorf("the controller refused the election: %w", code)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if code := kafka.ErrorCode(p.ErrorCode); code != kafka.NoError && code != kafka.ElectionNotNeeded {
				return fmt.Errorf("%s-%d got no leader: %w; restart one of its replicas", t.Topic, p.Partition, code)
			}
		}
	}
	return nil
}
