package deletion

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// How the znodes of a deleted topic are removed.

// deleteNodes deletes the znodes of topics, their configuration and, last, their markers. A tree is listed only if
// it differs from memory. It returns the deleted topics; the others keep their markers.
func (m *Manager) deleteNodes(ctx context.Context, names []string) (deleted []string, err error) {
	paths, listed := m.knownTrees(names)
	left, err := m.deletePaths(ctx, paths)
	if err != nil {
		return nil, err
	}
	for _, l := range left {
		if topic, ok := zkpaths.ParseTopicPath(l.path); ok {
			listed = append(listed, topic)
		}
	}
	left = nil
	if len(listed) > 0 {
		roots := append(slicesx.Map(listed, zkpaths.TopicPath), slicesx.Map(listed, zkpaths.TopicConfigPath)...)
		below, err := m.descendants(ctx, roots)
		if err != nil {
			return nil, err
		}
		if left, err = m.deletePaths(ctx, below); err != nil {
			return nil, err
		}
	}
	stuck := map[string]bool{}
	why := map[string]error{} // what was met first is the cause: children come before their parents
	for _, l := range left {
		topic, _, _ := strings.Cut(strings.TrimPrefix(l.path, zkpaths.BrokerTopics+"/"), "/")
		if why[topic] == nil {
			why[topic] = l.err
		}
		if l.path == zkpaths.TopicPath(topic) {
			stuck[topic] = true
			m.deleteLater(topic, why[topic])
		}
	}
	deleted = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return stuck[name] })
	_, err = m.deletePaths(ctx, slicesx.Map(deleted, zkpaths.DeleteTopicPath))
	return deleted, err
}

// knownTrees returns the znodes of topics according to memory: all partitions, each after its state, and then the
// rest, so that few batches wait for others. It leaves out, as unknown, the topics of which a state may be missing,
// because each delete of a missing znode costs a round trip and a listing is then cheaper.
func (m *Manager) knownTrees(names []string) (paths, unknown []string) {
	var tops []string
	for _, name := range names {
		t := m.State.Topic(name)
		if t == nil || len(t.Partitions()) == 0 || m.Settings.KafkaOrder ||
			slices.ContainsFunc(t.Partitions(), func(p *statemachine.Partition) bool { return !p.HasLeadership }) {
			unknown = append(unknown, name)
			continue
		}
		for _, p := range t.Partitions() {
			paths = append(paths, zkclient.StatePath(p), zkpaths.PartitionPath(p.TopicPartition))
		}
		tops = append(tops, zkpaths.PartitionsPath(name), zkpaths.TopicPath(name), zkpaths.TopicConfigPath(name))
	}
	return append(paths, tops...), unknown
}

// leftover is a node that could not be deleted.
type leftover struct {
	path string
	err  error
}

// deletePaths deletes znodes in order and returns those that remain. Failures outside /brokers/topics are reported
// here, because they are not retried.
func (m *Manager) deletePaths(ctx context.Context, paths []string) ([]leftover, error) {
	out, err := m.ZKClient.Write(ctx, slicesx.Map(paths, zkclient.DeleteOf))
	if err != nil {
		return nil, err
	}
	var left []leftover
	for i, o := range out {
		if o.OK() || o.Code == zkpaths.NoNode {
			continue
		}
		left = append(left, leftover{paths[i], o.Error(paths[i])})
		if !strings.HasPrefix(paths[i], zkpaths.BrokerTopics+"/") {
			m.Damage.Block(paths[i], "deletion", "it belongs to a deleted topic, and cannot be deleted: "+o.Code.String(), "remove it by hand")
		}
	}
	return left, nil
}

// descendants lists roots and everything below them, children before parents,
// roots in their order.
func (m *Manager) descendants(ctx context.Context, roots []string) ([]string, error) {
	type found struct {
		path string
		root int
	}
	var all []found
	level := make([]found, len(roots))
	for i, r := range roots {
		level[i] = found{r, i}
	}
	for len(level) > 0 {
		all = append(all, level...)
		nodes, err := m.ZKClient.Read(ctx, zkclient.ReadsOf(zkpaths.GetChildren, level, func(f found) string { return f.path }))
		if err != nil {
			return nil, err
		}
		var next []found
		for i, n := range nodes {
			for _, child := range n.Children {
				next = append(next, found{level[i].path + "/" + child, level[i].root})
			}
		}
		level = next
	}
	slices.Reverse(all)
	slices.SortStableFunc(all, func(a, b found) int { return cmp.Compare(a.root, b.root) })
	return slicesx.Map(all, func(f found) string { return f.path }), nil
}
