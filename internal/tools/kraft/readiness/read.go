package readiness

import (
	"cmp"
	"context"
	"path"
	"slices"
	"sync"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const parallelACLReads = 64

// rawRoots are the parts of the tree whose payloads rules need as they are.
var rawRoots = []string{zkpaths.ConfigTopics, zkpaths.ConfigBrokers, zkpaths.ConfigUsers, zkpaths.ConfigClients, zkpaths.ConfigIPs,
	zkpaths.ACLs, zkpaths.ExtendedACLs, zkpaths.DelegationTokens, zkpaths.ProducerIDBlock}

// facts is what one look has read from the tree.
type facts struct {
	c        *zkmeta.Cluster
	raw      *zkmeta.Tree    // rawRoots, secrets included
	topics   []*zkmeta.Topic // usable and not marked for deletion: those that are copied
	phase    phase.Phase
	over     bool // see phase.State.Over
	hasStats bool

	unreadable []string // paths that this session may not read
	access
}

// access is what ZooKeeper's ACLs demand of a controller.
type access struct {
	hasACLs   bool
	needLogin []string // paths that are not open to everybody
	needIP    []string // paths that are open to certain addresses
}

func read(ctx context.Context, src zkmeta.Source) (f *facts, err error) {
	tree, isTree := src.(*zkmeta.Tree)
	f = &facts{hasStats: !isTree || !tree.NoStats}
	if f.c, err = zkmeta.Read(ctx, src); err != nil {
		return nil, err
	}
	if f.raw, err = zkmeta.Copy(ctx, src, rawRoots); err != nil {
		return nil, err
	}
	for i := range f.c.Topics {
		if t := &f.c.Topics[i]; t.Status == zkmeta.Present && !t.Deleting {
			f.topics = append(f.topics, t)
		}
	}
	for _, p := range f.c.Problems {
		if p.Code != zkpaths.OK {
			f.unreadable = append(f.unreadable, p.Path)
		}
	}
	for z := range f.raw.Below("/") {
		if z.Code != zkpaths.OK {
			f.unreadable = append(f.unreadable, shownPath(z.Path))
		}
	}
	f.unreadable = slicesx.SortedSet(f.unreadable)
	state := phase.Of(f.c)
	if _, live := src.(zkmeta.ACLSource); live {
		state, err = phase.Read(ctx, src)
	}
	f.phase, f.c.Controller, f.c.Migration = state.Phase, state.Controller, state.Migration
	f.over = state.Over(f.c)
	return f, err
}

// written returns the znodes that a KRaft controller writes to, or below.
func (f *facts) written() []string {
	paths := []string{"/", zkpaths.ControllerEpoch, zkpaths.Migration, zkpaths.BrokerTopics, zkpaths.DeleteTopics,
		zkpaths.ConfigChanges, zkpaths.ACLChanges, zkpaths.ExtendedACLChanges}
	for z := range f.raw.Below("/") {
		paths = append(paths, z.Path)
	}
	for _, t := range f.topics {
		paths = append(paths, zkpaths.TopicPath(t.Name), zkpaths.PartitionsPath(t.Name))
		for _, p := range t.Partitions {
			paths = append(paths, zkpaths.PartitionStatePath(partitionID(t, p)))
		}
	}
	return paths
}

func (f *facts) readACLs(ctx context.Context, src zkmeta.ACLSource) error {
	paths := f.written()
	lists, errs := make([]*[]string, len(paths)), make([]error, parallelACLReads)
	var workers sync.WaitGroup
	for w := range parallelACLReads {
		workers.Go(func() {
			for i := w; i < len(paths) && errs[w] == nil; i += parallelACLReads {
				acl, code, err := src.ACL(ctx, paths[i])
				switch errs[w] = err; {
				case code == zkpaths.NoNode, grants(acl, "world"):
				case grants(acl, "world", "ip"):
					lists[i] = &f.needIP
				default:
					lists[i] = &f.needLogin
				}
			}
		})
	}
	workers.Wait()
	for i, list := range lists {
		if list != nil {
			*list = append(*list, shownPath(paths[i]))
		}
	}
	f.hasACLs = true
	return cmp.Or(errs...)
}

// grants reports whether the entries of the given schemes allow all that a controller does.
func grants(acl []zkmeta.ACL, schemes ...string) bool {
	missing := int32(zkwire.PermRead | zkwire.PermWrite | zkwire.PermCreate | zkwire.PermDelete)
	for _, entry := range acl {
		if slices.Contains(schemes, entry.Scheme) {
			missing &^= entry.Perms
		}
	}
	return missing == 0
}

// children returns the nodes directly below dir in the raw tree.
func (f *facts) children(dir string) (nodes []zkmeta.Znode) {
	for z := range f.raw.Below(dir) {
		if path.Dir(z.Path) == dir {
			nodes = append(nodes, z)
		}
	}
	return nodes
}

// garbled reports whether a node could be read, but not decoded.
func (f *facts) garbled(path string) bool {
	p := f.c.Problem(path)
	return p != nil && p.Code == zkpaths.OK
}

// hiddenTopic returns a znode of the topics that cannot be read or decoded, or "".
func (f *facts) hiddenTopic() string {
	for _, p := range f.c.Problems {
		if within(p.Path, zkpaths.BrokerTopics) {
			return p.Path
		}
	}
	return ""
}

func (f *facts) kraftInCharge() bool {
	return phase.Of(f.c).KRaft()
}

// copied reports whether the tree is only a copy of a KRaft controller's log.
func (f *facts) copied() bool { return f.kraftInCharge() && f.c.Migration.Payload.MetadataOffset > 0 }

// uncopied reports whether it is certain that no quorum holds the cluster's metadata.
func (f *facts) uncopied() bool {
	return !f.kraftInCharge() && slices.Contains([]phase.Phase{phase.None, phase.Null, phase.Prepared, phase.RolledBack}, f.phase)
}

func (f *facts) highestStateEpoch() (epoch int32) {
	for _, t := range f.c.Topics {
		for _, p := range t.Partitions {
			epoch = max(epoch, p.State.Payload.ControllerEpoch)
		}
	}
	return epoch
}

func partitionID(t *zkmeta.Topic, p zkmeta.Partition) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
}
