package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ongoing returns the moves in the request znode and in the topic znodes. It reads them in that
// order, because a move passes from the first to the second.
func (a byZnode) ongoing(ctx context.Context) ([]ongoing, error) {
	wanted, err := wantedMoves(ctx, a.z)
	if err != nil {
		return nil, err
	}
	topics, err := readTopics(ctx, a.z, zkmeta.Selection{All: true})
	if err != nil {
		return nil, err
	}
	return joinOngoing(topics, wanted), nil
}

func joinOngoing(topics []topicView, wanted []zkpaths.Reassignment) []ongoing {
	var out []ongoing
	for _, t := range topics {
		for _, p := range t.Partitions {
			if p.assignment().Reassigning() {
				out = append(out, ongoingOf(kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}, p.assignment()))
			}
		}
	}
	index, begun := indexTopics(topics), indexMoves(out)
	for _, m := range wanted {
		if _, ok := begun[m.Partition]; !ok {
			p, _ := index.partition(m.Partition)
			o := ongoingOf(m.Partition, p.assignment())
			o.Target, o.Source = m.Replicas, "znode"
			out = append(out, o)
		}
	}
	return out
}

// wantedMoves reads /admin/reassign_partitions. It returns nil if the znode is missing.
func wantedMoves(ctx context.Context, z adminzk.Store) ([]zkpaths.Reassignment, error) {
	n, ok, err := adminzk.Get(ctx, z, zkpaths.ReassignPartitions)
	if err != nil || !ok {
		return nil, err
	}
	return zkpaths.DecodeReassignments(n.Data, false)
}

// planTooLargeError reports that a plan does not fit into one znode.
type planTooLargeError struct{ size, pieces int }

func (e *planTooLargeError) Error() string {
	return fmt.Sprintf("the plan has %d bytes as a znode, which is more than ZooKeeper takes in one request (jute.maxbuffer, 1048575 bytes): "+
		"split it into at least %d files and execute each when the one before is done, or go through brokers (--bootstrap-server)", e.size, e.pieces)
}

// fitsZnode returns a *planTooLargeError if the plan has to be split.
func fitsZnode(moves []zkpaths.Reassignment) error {
	if size, pieces := planfile.ZnodeSize(moves); pieces > 1 {
		return errkind.Refused.Wrap(&planTooLargeError{size, pieces})
	}
	return nil
}

// checkMoves enforces that the request znode holds one plan, and a partition one move.
func (a byZnode) checkMoves(ctx context.Context, moves []zkpaths.Reassignment, topics topicIndex, additional bool) error {
	if err := fitsZnode(moves); err != nil {
		return err
	}
	node, exists, err := adminzk.Get(ctx, a.z, zkpaths.ReassignPartitions)
	if err != nil {
		return err
	}
	if exists {
		wanted, err := zkpaths.DecodeReassignments(node.Data, false)
		if err != nil {
			return errkind.Refused.Errorf("%s exists and cannot be read (%w); inspect it, and remove it if it is not needed", zkpaths.ReassignPartitions, err)
		}
		return errkind.Refused.Errorf("%s exists: a reassignment of %s is in progress; verify it, and try again when it is done", zkpaths.ReassignPartitions, humanize.List(partitionsOf(wanted)))
	}
	moving := slices.DeleteFunc(partitionsOf(moves), func(tp kafka.TopicPartition) bool {
		p, _ := topics.partition(tp)
		return !p.assignment().Reassigning()
	})
	if len(moving) > 0 && !additional {
		return errkind.Refused.Errorf("%s: another move is in progress; --additional replaces it", humanize.List(moving))
	}
	return nil
}

func (a byZnode) startMoves(ctx context.Context, moves []zkpaths.Reassignment) ([]result, error) {
	existed, err := createOnly(ctx, a.z, zkpaths.ReassignPartitions, zkpaths.EncodeReassignments(moves))
	if err != nil {
		return nil, err
	}
	if existed {
		return nil, errkind.Refused.Errorf("%s was created by another client just now: a reassignment is in progress; verify it, and try again when it is done", zkpaths.ReassignPartitions)
	}
	return allResults(partitionsOf(moves), "started"), nil
}

// cancelMoves reassigns to the original replicas, since the znode cannot express a cancellation.
// An existing znode is recreated with its other entries, because controllers ignore data
// changes. Kafka's controller notices even that only at its next failover
// (spec/controller.md §2.4).
func (a byZnode) cancelMoves(ctx context.Context, moves []ongoing) ([]result, error) {
	var back []zkpaths.Reassignment
	for _, o := range moves {
		back = append(back, zkpaths.Reassignment{Partition: o.tp, Replicas: kafka.Without(o.Replicas, o.Adding)})
	}
	node, ok, err := adminzk.Get(ctx, a.z, zkpaths.ReassignPartitions)
	if err != nil {
		return nil, err
	}
	var writes []zkpaths.Write
	if ok {
		wanted, err := zkpaths.DecodeReassignments(node.Data, false)
		if err != nil {
			return nil, err
		}
		canceled := indexMoves(moves)
		for _, w := range wanted {
			if _, ok := canceled[w.Partition]; !ok {
				back = append(back, w)
			}
		}
		writes = append(writes, zkpaths.Write{Op: zkpaths.Delete, Path: zkpaths.ReassignPartitions, Version: node.Stat.Version})
	}
	if err := fitsZnode(back); err != nil {
		return nil, err
	}
	writes = append(writes, zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.ReassignPartitions, Data: zkpaths.EncodeReassignments(back)})
	out, err := a.z.Transact(ctx, writes)
	if err != nil {
		return nil, fmt.Errorf("write %s: %w", zkpaths.ReassignPartitions, err)
	}
	if !out[0].OK() {
		return nil, errkind.Refused.Errorf("%w: another client changed it meanwhile; try again", out[0].Error(zkpaths.ReassignPartitions))
	}
	return allResults(partitionsOf(back[:len(moves)]), "cancel asked for"), nil
}

// elect requests the preferred leader elections that are needed and possible.
func (a byZnode) elect(ctx context.Context, e election) ([]result, error) {
	data := zkpaths.EncodePreferredElection(e.needed)
	switch {
	case len(e.missing) > 0:
		return nil, fmt.Errorf("there is no partition %s", humanize.List(e.missing))
	case len(e.needed) == 0:
		return e.expected, nil
	case len(data) > planfile.ZnodeRoom:
		return nil, errkind.Refused.Errorf("%d partitions do not fit into %s: name fewer with --path-to-json-file, or use --bootstrap-server", len(e.needed), zkpaths.PreferredElection)
	}
	_, busy, err := adminzk.Get(ctx, a.z, zkpaths.PreferredElection) // a dry run learns nothing from its write
	if err == nil && !busy {
		busy, err = createOnly(ctx, a.z, zkpaths.PreferredElection, data)
	}
	if err != nil {
		return nil, err
	}
	if busy {
		return nil, errkind.Refused.Errorf("%s exists: an election is in progress; try again when it is gone", zkpaths.PreferredElection)
	}
	return e.expected, nil
}
