package timeline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// NotFoundError says that a tree has no usable state of a partition, and what it has instead.
type NotFoundError string

func (e NotFoundError) Error() string { return report.Printable(string(e)) }

// ErrUnreadable means that ZooKeeper refused to show a znode.
var ErrUnreadable = errors.New("check the znode's ACL")

// ExplainTree explains a partition from the znodes alone.
func ExplainTree(ctx context.Context, tree zkmeta.Source, from report.Source, tp kafka.TopicPartition) (*Explanation, error) {
	path := zkpaths.PartitionStatePath(tp)
	nodes, err := tree.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: path}, {Op: zkpaths.GetData, Path: zkpaths.TopicPath(tp.Topic)},
		{Op: zkpaths.GetData, Path: zkpaths.Controller}, {Op: zkpaths.GetData, Path: zkpaths.ControllerEpoch}, {Op: zkpaths.GetChildren, Path: zkpaths.BrokerIDs}})
	if err != nil {
		return nil, err
	}
	state, brokers := nodes[0], nodes[4]
	topic, _ := zkpaths.DecodeTopic(tp.Topic, nodes[1].Data) // without it, the replicas are left out
	var replicas []kafka.BrokerID
	for _, p := range topic.Partitions {
		if p.Partition == tp.Partition {
			replicas = p.Replicas
		}
	}
	switch {
	case state.Code == zkpaths.NoNode && replicas != nil:
		return nil, NotFoundError(fmt.Sprintf("%s has the replicas %s, but no leader was elected: %s does not exist; run doctor", tp, humanize.BrokerList(replicas), path))
	case state.Code == zkpaths.NoNode:
		return nil, notInTree(ctx, tree, tp, topic)
	case state.Code != zkpaths.OK:
		return nil, fmt.Errorf("%w; %w", state.Error(path), ErrUnreadable)
	}
	l, err := zkpaths.DecodePartitionState(tp, state.Data, state.Stat.Version)
	if err != nil {
		return nil, NotFoundError(err.Error() + "; run doctor")
	}
	x := &Explanation{Partition: tp.String(), Epoch: l.LeaderEpoch, ISR: ISR{Members: l.ISR},
		Tenure: Tenure{Leader: l.Leader, Earlier: true, Because: "unknown"},
		Source: Source{Kind: from.Kind, Address: from.Address, Limits: []string{
			"ZooKeeper keeps only the last write, which may be an ISR change", "for causes and earlier leaders, use an event log, --admin or timeline import"}}}
	if state.Stat.Mtime > 0 { // exports of other tools have no Stat
		x.Since, x.Earlier, x.Written = time.UnixMilli(state.Stat.Mtime), l.ZKVersion > 0, &Written{path, l.ZKVersion}
	}
	if l.LeaderEpoch == 0 && l.Leader >= 0 {
		x.Because = "first leader of a new partition"
	}
	x.Because += "; " + writerText(l.ControllerEpoch, nodes[2], nodes[3])
	if len(replicas) > 0 && brokers.Code == zkpaths.OK {
		x.Rule = "unknown; the replicas now: " + replicasText(replicas, l.ISR, brokers.Children)
	}
	return x, nil
}

func writerText(epoch int32, holder, current zkpaths.Node) string {
	text := fmt.Sprintf("written in controller epoch %d", epoch)
	now, err := zkpaths.DecodeEpoch(current.Data)
	if err != nil {
		return text
	}
	if now != epoch {
		text += fmt.Sprintf(", whose holder is not stored; now it is epoch %d", now)
	}
	if node, err := zkpaths.DecodeController(holder.Data); err == nil {
		text += ", held by " + ControllerText(node.Broker)
	}
	return text
}

func replicasText(replicas, isr []kafka.BrokerID, registered []string) string {
	words := slicesx.Map(replicas, humanize.Number)
	for i, id := range replicas {
		switch {
		case !slices.Contains(registered, words[i]):
			words[i] += " not registered"
		case slices.Contains(isr, id):
			words[i] += " in sync"
		default:
			words[i] += " not in sync"
		}
	}
	return strings.Join(words, ", ")
}

func notInTree(ctx context.Context, tree zkmeta.Source, tp kafka.TopicPartition, topic zkpaths.Topic) error {
	if all := topic.Partitions; len(all) > 0 {
		return NotFoundError(fmt.Sprintf("there is no partition %s; the topic has partitions between %d and %d", tp, all[0].Partition, all[len(all)-1].Partition))
	}
	nodes, err := tree.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.BrokerTopics}})
	switch {
	case err != nil:
		return err
	case nodes[0].Code == zkpaths.NoNode:
		return fmt.Errorf("%s does not exist, so this is not a Kafka cluster; check the chroot", zkpaths.BrokerTopics)
	case nodes[0].Code != zkpaths.OK:
		return fmt.Errorf("%w; %w", nodes[0].Error(zkpaths.BrokerTopics), ErrUnreadable)
	}
	return NotFoundError(fmt.Sprintf("there is no partition %s; topics: %s", tp, namesOrNone(nodes[0].Children)))
}
