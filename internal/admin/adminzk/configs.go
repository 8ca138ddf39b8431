package adminzk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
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

// ValidateOnly returns an Edit that fails like e, but writes nothing.
func (e Edit) ValidateOnly() Edit {
	change := e.Change
	e.Change = func(before map[string]string) (map[string]string, error) {
		_, err := change(before)
		return nil, cmp.Or(err, ErrSkip)
	}
	return e
}

// TopicEdit returns the Edit of an existing topic's configuration.
func TopicEdit(topic string, change func(map[string]string) (map[string]string, error)) Edit {
	return Edit{Path: zkpaths.TopicConfigPath(topic), Topic: topic, Change: change}
}

// editsPerBatch limits how many changes are stored before they are announced.
const editsPerBatch = 500

// AlterEach applies edits, each conditional on the version it read, and announces them
// (spec/admin-api.md §7.1). It returns the error of each edit; one that fails does not stop the others.
//
// Callers pass all their edits at once. Every broker lists all of /config/changes whenever its
// watch fires, and a batch of notifications fires it only once.
func AlterEach(ctx context.Context, z ReadWriter, edits []Edit) []error {
	errs := make([]error, len(edits))
	all := make([]pendingEdit, len(edits))
	for i, e := range edits {
		all[i] = pendingEdit{e, &errs[i]}
	}
	for len(all) > 0 {
		todo := firstBatch(all)
		all = all[len(todo):]
		for try := 0; try < tries && len(todo) > 0; try++ {
			b := editBatch{z: z}
			changed, writes := b.prepare(ctx, todo)
			todo = b.write(ctx, changed, writes)
			b.announce(ctx)
		}
		for _, e := range todo {
			fail(errContended(e.Path), e)
		}
	}
	return errs
}

// AlterItems is like AlterEach for the items of a request, of which editOf may refuse some.
func AlterItems[T any](ctx context.Context, z ReadWriter, items []T, editOf func(T) (Edit, error)) []error {
	errs := make([]error, len(items))
	var edits []Edit
	var at []int // indexes into errs
	for i, item := range items {
		var e Edit
		if e, errs[i] = editOf(item); errs[i] == nil {
			edits, at = append(edits, e), append(at, i)
		}
	}
	for i, err := range AlterEach(ctx, z, edits) {
		errs[at[i]] = err
	}
	return errs
}

// firstBatch ends before a second edit of one znode, which has to read what the first wrote.
func firstBatch(edits []pendingEdit) []pendingEdit {
	seen := map[string]bool{}
	for i, e := range edits {
		if i == editsPerBatch || seen[e.Path] {
			return edits[:i]
		}
		seen[e.Path] = true
	}
	return edits
}

// AlterConfigs is like AlterEach, but joins the errors that differ.
func AlterConfigs(ctx context.Context, z ReadWriter, edits ...Edit) error {
	var errs []error
	seen := map[string]bool{}
	for _, err := range AlterEach(ctx, z, edits) {
		if err != nil && !seen[err.Error()] {
			seen[err.Error()] = true
			errs = append(errs, err)
		}
	}
	if len(errs) == 1 {
		return errs[0]
	}
	return errors.Join(errs...)
}

// pendingEdit is an Edit with the place for its error.
type pendingEdit struct {
	Edit
	err *error
}

func (e pendingEdit) entity() string { return strings.TrimPrefix(e.Path, zkpaths.Config+"/") }

func listPaths(edits []pendingEdit) string {
	return humanize.List(slicesx.Map(edits, func(e pendingEdit) string { return e.Path }))
}

// fail records err for the edits and reports whether there was one.
func fail(err error, edits ...pendingEdit) bool {
	if err == nil {
		return false
	}
	for _, e := range edits {
		*e.err = err
	}
	return true
}

// editBatch is one attempt at a batch of edits.
type editBatch struct {
	z       ReadWriter
	stored  []pendingEdit
	inDoubt []pendingEdit // these have an error, but may be stored
}

// lastAnnouncement limits the announcement that follows a timeout or a signal.
const lastAnnouncement = 2 * time.Second

// announce tells the brokers of all that may be stored, even if ctx has ended. A spare notification is
// harmless, but without one, brokers would ignore a stored change until their next start.
func (b *editBatch) announce(ctx context.Context) {
	entities := slicesx.Map(slices.Concat(b.stored, b.inDoubt), pendingEdit.entity)
	err := Announce(ctx, b.z, entities...)
	if err != nil && ctx.Err() != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastAnnouncement)
		defer cancel()
		err = Announce(ctx, b.z, entities...)
	}
	fail(err, b.stored...)
}

func (b *editBatch) done(e pendingEdit) {
	b.stored = append(b.stored, e)
	if e.Written != nil {
		e.Written()
	}
}

// prepare reads the znodes and returns the edits that need a write, with their writes.
func (b *editBatch) prepare(ctx context.Context, edits []pendingEdit) (changed []pendingEdit, writes []zkpaths.Write) {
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
		fail(fmt.Errorf("read %s: %w", listPaths(edits), err), edits...)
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
		if errors.Is(err, ErrSkip) || fail(err, e) {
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
func (b *editBatch) write(ctx context.Context, edits []pendingEdit, writes []zkpaths.Write) (again []pendingEdit) {
	if len(writes) == 0 {
		return nil
	}
	out, err := b.z.Write(ctx, zkpaths.Unfenced, writes)
	if err != nil {
		b.inDoubt = edits
		fail(fmt.Errorf("write %s: %w", listPaths(edits), err), edits...)
		return nil
	}
	for i, e := range edits {
		switch out[i].Code {
		case zkpaths.OK:
			b.done(e)
		case zkpaths.BadVersion, zkpaths.NodeExists, zkpaths.NotEmpty: // another client wrote first
			again = append(again, e)
		case zkpaths.NoNode: // it was just deleted, or is the first of its kind
			if writes[i].Op != zkpaths.Create || !fail(createParents(ctx, b.z, e.Path), e) {
				again = append(again, e)
			}
		default:
			fail(out[i].Error(e.Path), e)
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
