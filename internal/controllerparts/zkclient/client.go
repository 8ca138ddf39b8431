package zkclient

import (
	"context"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/lostdisks"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Client reads and writes for one term.
type Client struct {
	Deps

	unwatched []kafka.TopicPartition // unreadable states that are not watched yet
}

// Deps is all that the Client can reach.
type Deps struct {
	Settings  *settings.Settings
	State     *statemachine.Context
	Queue     interface{ Put(events.Event) }
	Session   *Session
	LostDisks *lostdisks.Inquiry
	Damage    *problem.Damage

	explain.Reporters
}

// New returns the Client of a term.
func New(d Deps) *Client {
	return &Client{Deps: d}
}

// Read performs reads and records them. It also ends the reports of znodes that have been repaired.
func (z *Client) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	if len(reads) == 0 {
		return nil, nil
	}
	z.LeaderLog.Flush()
	nodes, err := z.Session.store.Read(ctx, reads)
	if err == nil {
		z.Recorder.Reads(reads, nodes)
		z.noteRepairs(reads, nodes)
	}
	return nodes, err
}

// ReadOne reads one znode, and sets no watch.
func (z *Client) ReadOne(ctx context.Context, op zkpaths.ReadOp, path string) (zkpaths.Node, error) {
	return z.ReadNode(ctx, zkpaths.Read{Op: op, Path: path})
}

// ReadNode is Read for one znode. Use it with the Read of a watch in package listeners.
func (z *Client) ReadNode(ctx context.Context, read zkpaths.Read) (zkpaths.Node, error) {
	nodes, err := z.Read(ctx, []zkpaths.Read{read})
	if err != nil {
		return zkpaths.Node{}, err
	}
	return nodes[0], nil
}

// ReadsOf returns one read for each item. They set no watch.
func ReadsOf[T any](op zkpaths.ReadOp, items []T, path func(T) string) []zkpaths.Read {
	return slicesx.Map(items, func(item T) zkpaths.Read { return zkpaths.Read{Op: op, Path: path(item)} })
}

// listWatched lists and watches a directory. If it is missing, its creation is watched instead.
func (z *Client) listWatched(ctx context.Context, dir listeners.Dir) (zkpaths.Node, error) {
	n, err := z.ReadNode(ctx, dir.Read())
	if err != nil || n.Code != zkpaths.NoNode {
		return n, err
	}
	z.Session.ForgetReadAhead() // it may have relied on a watch that is set only now
	made, err := z.ReadNode(ctx, dir.Creation().Read())
	if err != nil || made.Code != zkpaths.OK {
		return n, err
	}
	return z.ReadNode(ctx, dir.Read()) // it was created between the two reads
}

// ListChildren is listWatched for a directory that the controller can work without. A missing one has no
// children; one that it may not read is reported and yields problem.ErrDenied.
func (z *Client) ListChildren(ctx context.Context, dir listeners.Dir) (names []string, exists bool, err error) {
	n, err := z.listWatched(ctx, dir)
	if err == nil && n.Code != zkpaths.OK && n.Code != zkpaths.NoNode {
		err = z.Damage.Denied(dir.Path(), n)
	}
	return n.Children, err == nil && n.Code == zkpaths.OK, err
}

// ListRequired is listWatched for a directory that must be readable. A missing one has no children.
func (z *Client) ListRequired(ctx context.Context, dir listeners.Dir) ([]string, error) {
	n, err := z.listWatched(ctx, dir)
	if err != nil || n.Code == zkpaths.OK || n.Code == zkpaths.NoNode {
		return n.Children, err
	}
	return nil, n.Error(dir.Path())
}

// ReadChildren lists a path, re-arming its watch, and reads every child.
func (z *Client) ReadChildren(ctx context.Context, dir listeners.Dir) ([]string, []zkpaths.Node, error) {
	names, _, err := z.ListChildren(ctx, dir)
	if err != nil {
		return nil, nil, err
	}
	nodes, err := z.Read(ctx, ReadsOf(zkpaths.GetData, names, func(name string) string { return dir.Path() + "/" + name }))
	return names, nodes, err
}

// CanReadNotification reports whether the read of a notification has succeeded. It is deleted in any case, so a failure
// is reported.
func (z *Client) CanReadNotification(path string, n zkpaths.Node) bool {
	if n.Code != zkpaths.OK && n.Code != zkpaths.NoNode {
		z.Damage.ReportFailedRead(path, n)
	}
	return n.Code == zkpaths.OK
}

// Write carries out fenced writes, and records them.
func (z *Client) Write(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	if len(writes) == 0 {
		return nil, nil
	}
	z.LeaderLog.Flush()
	return z.WriteWithFence(ctx, z.State.EpochVersion, writes)
}

// WriteWithFence is Write with another version of /controller_epoch as the fence, or with zkpaths.Unfenced.
func (z *Client) WriteWithFence(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	out, err := z.WriteUnrecorded(ctx, fence, writes)
	if err == nil {
		z.Recorder.Writes(writes, out)
	}
	return out, err
}

// WriteUnrecorded is WriteWithFence for writes that Record.Writes does not list. A Tap still sees them.
func (z *Client) WriteUnrecorded(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	z.Recorder.BeginWrites()
	return z.Session.store.Write(ctx, fence, writes)
}

// Transact applies all writes or none, without a fence. The caller records them once it knows the outcome.
func (z *Client) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	z.Recorder.BeginWrites()
	return z.Session.store.Transact(ctx, writes)
}

// CheckRole fails if another controller was elected, even if no watch has said so yet.
func (z *Client) CheckRole(ctx context.Context) error {
	_, err := z.Write(ctx, []zkpaths.Write{{Op: zkpaths.Check, Path: zkpaths.ControllerEpoch, Version: z.State.EpochVersion}})
	return err
}

// DeleteOf returns the write that deletes a znode, whatever its version.
func DeleteOf(path string) zkpaths.Write {
	return zkpaths.Write{Op: zkpaths.Delete, Path: path, Version: zkpaths.AnyVersion}
}

// DeleteAll deletes children of dir. One that cannot be deleted is reported and is not an error.
func (z *Client) DeleteAll(ctx context.Context, dir string, children []string) error {
	writes := slicesx.Map(children, func(name string) zkpaths.Write { return DeleteOf(dir + "/" + name) })
	out, err := z.Write(ctx, writes)
	if err != nil {
		return err
	}
	for i, o := range out {
		path := writes[i].Path
		if o.OK() || o.Code == zkpaths.NoNode {
			z.Damage.Forget(path)
			z.Damage.Unblock(path, "deletion")
		} else {
			z.Damage.Block(path, "deletion", "it was handled, but cannot be deleted: "+o.Code.String(), "remove it by hand, with what is below it")
		}
	}
	return nil
}

// Recording is the session for packages adminzk and elector, which choose their own fence. It adds what is read
// and written to the record of the current event.
type Recording struct{ z *Client }

// Recording returns the session as a [Recording].
func (z *Client) Recording() Recording { return Recording{z} }

func (s Recording) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	return s.z.Read(ctx, reads)
}

func (s Recording) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return s.z.WriteWithFence(ctx, fence, writes)
}
