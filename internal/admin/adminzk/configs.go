package adminzk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// AllBrokers is the znode with the dynamic configuration that all brokers share.
const AllBrokers = zkpaths.ConfigBrokers + "/" + zkpaths.DefaultEntity

// ConfigOf decodes a configuration znode. It returns nil for a missing one.
func ConfigOf(path string, n zkpaths.Node) (map[string]string, error) {
	if n.Code == zkpaths.NoNode {
		return nil, nil
	}
	if err := n.Error(path); err != nil {
		return nil, err
	}
	return zkpaths.DecodeConfig(path, n.Data)
}

// Configs reads configuration znodes in one batch. It returns nil for each missing
// one, and fails if any cannot be read.
func Configs(ctx context.Context, z Reader, paths ...string) ([]map[string]string, error) {
	nodes, err := getAll(ctx, z, paths, func(path string) string { return path })
	if err != nil {
		return nil, fmt.Errorf("read configurations: %w", err)
	}
	sets := make([]map[string]string, len(paths))
	for i, path := range paths {
		if sets[i], err = ConfigOf(path, nodes[i]); err != nil {
			return nil, err
		}
	}
	return sets, nil
}

// ErrSkip is returned by an Edit's Change to leave the znode as it is, without failing.
var ErrSkip = errors.New("nothing to write")

// Edit is a change of one configuration znode.
type Edit struct {
	Path string // such as /config/topics/orders
	// Change returns the new configuration, given the present one (nil if there is no
	// znode). It is called again whenever another client writes first.
	Change    func(map[string]string) (map[string]string, error)
	Topic     string // if set, this topic must exist, or else UNKNOWN_TOPIC_OR_PARTITION
	DropEmpty bool   // an empty configuration has no znode, unless it has children
	Written   func() // if set, it is called once the change is stored
}

// TopicEdit returns the Edit of an existing topic's configuration.
func TopicEdit(topic string, change func(map[string]string) (map[string]string, error)) Edit {
	return Edit{Path: zkpaths.TopicConfigPath(topic), Topic: topic, Change: change}
}

// AlterConfigs applies edits in batches, each conditional on the version it read,
// and announces them (spec/admin-api.md §7.1). An edit that fails does not stop
// the others; several errors are joined.
func AlterConfigs(ctx context.Context, z ReadWriter, edits ...Edit) error {
	b := editBatch{z: z}
	for try := 0; try < tries && len(edits) > 0; try++ {
		changed, writes := b.prepare(ctx, edits)
		edits = b.write(ctx, changed, writes)
		b.fail(Announce(ctx, z, b.unannounced...))
		b.unannounced = nil
	}
	for _, e := range edits {
		b.fail(errContended(e.Path))
	}
	if len(b.errs) == 1 {
		return b.errs[0]
	}
	return errors.Join(b.errs...)
}

// editBatch is the state of one call of AlterConfigs.
type editBatch struct {
	z           ReadWriter
	unannounced []string
	errs        []error
}

// fail records err and reports whether there was one.
func (b *editBatch) fail(err error) bool {
	if err != nil {
		b.errs = append(b.errs, err)
	}
	return err != nil
}

func (b *editBatch) done(e Edit) {
	b.unannounced = append(b.unannounced, strings.TrimPrefix(e.Path, zkpaths.Config+"/"))
	if e.Written != nil {
		e.Written()
	}
}

// prepare reads the znodes and returns the edits that need a write, with their writes.
func (b *editBatch) prepare(ctx context.Context, edits []Edit) (changed []Edit, writes []zkpaths.Write) {
	reads := make([]zkpaths.Read, len(edits))
	topicAt := make([]int, len(edits)) // indexes into reads
	for i, e := range edits {
		reads[i] = zkpaths.Read{Op: zkpaths.GetData, Path: e.Path}
		if e.Topic != "" {
			topicAt[i] = len(reads)
			reads = append(reads, zkpaths.Read{Op: zkpaths.Exists, Path: zkpaths.TopicPath(e.Topic)})
		}
	}
	nodes, err := b.z.Read(ctx, reads)
	if err != nil {
		b.fail(fmt.Errorf("read %s: %w", edits[0].Path, err))
		return nil, nil
	}
	for i, e := range edits {
		n := nodes[i]
		set, err := ConfigOf(e.Path, n)
		if e.Topic != "" && nodes[topicAt[i]].Code == zkpaths.NoNode {
			err = apierror.New(kafka.UnknownTopicOrPartition, "there is no topic %q", e.Topic)
		} else if err == nil {
			set, err = e.Change(set)
		}
		if errors.Is(err, ErrSkip) || b.fail(err) {
			continue
		}
		w := zkpaths.Write{Op: zkpaths.Set, Path: e.Path, Data: zkpaths.EncodeConfig(set), Version: n.Stat.Version}
		switch drop := e.DropEmpty && len(set) == 0; {
		case n.Code == zkpaths.NoNode && drop:
			b.done(e)
			continue
		case n.Code == zkpaths.NoNode:
			w.Op = zkpaths.Create
		case drop && n.Stat.NumChildren == 0:
			w.Op, w.Data = zkpaths.Delete, nil
		}
		changed, writes = append(changed, e), append(writes, w)
	}
	return changed, writes
}

// write sends the writes and returns the edits to try again.
func (b *editBatch) write(ctx context.Context, edits []Edit, writes []zkpaths.Write) (again []Edit) {
	if len(writes) == 0 {
		return nil
	}
	out, err := b.z.Write(ctx, zkpaths.Unfenced, writes)
	if err != nil {
		b.fail(fmt.Errorf("write %s: %w", writes[0].Path, err))
		return nil
	}
	for i, e := range edits {
		switch out[i].Code {
		case zkpaths.OK:
			b.done(e)
		case zkpaths.BadVersion, zkpaths.NodeExists, zkpaths.NotEmpty: // another client wrote first
			again = append(again, e)
		case zkpaths.NoNode: // it was just deleted, or is the first of its kind
			if writes[i].Op != zkpaths.Create || !b.fail(createParents(ctx, b.z, e.Path)) {
				again = append(again, e)
			}
		default:
			b.fail(out[i].Error(e.Path))
		}
	}
	return again
}

// createParents creates the missing ancestors of a znode below /config.
func createParents(ctx context.Context, z ReadWriter, path string) error {
	var writes []zkpaths.Write
	parts := strings.Split(path, "/")
	for i := 2; i < len(parts); i++ {
		w := zkpaths.Write{Op: zkpaths.Create, Path: strings.Join(parts[:i], "/")}
		if i == 4 { // /config/users/NAME is a configuration itself
			w.Data = zkpaths.EncodeConfig(nil)
		}
		writes = append(writes, w)
	}
	out, err := z.Write(ctx, zkpaths.Unfenced, writes)
	if err != nil {
		return fmt.Errorf("create the parents of %s: %w", path, err)
	}
	if last := len(out) - 1; out[last].Code != zkpaths.NodeExists {
		return out[last].Error(writes[last].Path)
	}
	return nil
}

// Announce notifies all brokers that the configurations of entities, such as
// topics/orders, have changed. It creates /config/changes if that is missing.
func Announce(ctx context.Context, z ReadWriter, entities ...string) error {
	if len(entities) == 0 {
		return nil
	}
	notes := make([]zkpaths.Write, len(entities))
	for i, e := range entities {
		notes[i] = zkpaths.Write{Op: zkpaths.CreateSequential, Path: zkpaths.ConfigChangePrefix, Data: zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: e})}
	}
	out, err := z.Write(ctx, zkpaths.Unfenced, notes)
	if err == nil && out[0].Code == zkpaths.NoNode {
		if err = createParents(ctx, z, zkpaths.ConfigChangePrefix); err == nil {
			out, err = z.Write(ctx, zkpaths.Unfenced, notes)
		}
	}
	for _, o := range out {
		err = cmp.Or(err, o.Error(zkpaths.ConfigChanges))
	}
	if err != nil {
		return fmt.Errorf("announce the configuration change: %w", err)
	}
	return nil
}
