package adminzk

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// notificationRetention is how long a notification stays, so that every broker has seen it.
const notificationRetention = 15 * time.Minute

// ErrNoParent reports that the notifications' parent does not exist yet, so no watch is set.
var ErrNoParent = errors.New("does not exist")

// NotificationListener follows the notifications of configuration or ACL changes for one broker, and
// removes the old ones (Kafka's ZkNodeChangeNotificationListener). It has no clock and no goroutine,
// so a simulation can step it. The zero value is ready.
type NotificationListener struct {
	parent int64 // the zxid that created the parent
	// seen is the last listing that was handled, sorted. Kafka keeps only the highest number, so there a znode
	// created by hand can hide all later ones.
	seen    []string
	handled []handledNode // not removed yet, oldest first
}

type handledNode struct {
	path    string
	written time.Time
}

// Poll sets the watch on /config/changes, passes new notifications to handle, and
// removes all that are older than 15 minutes. If handle fails, the next Poll
// passes them again. A notification that cannot be decoded is left out.
func (f *NotificationListener) Poll(ctx context.Context, z ReadWriter, now time.Time, handle func([]zkpaths.ConfigChange) error) error {
	return f.PollPrefix(ctx, z, zkpaths.ConfigChangePrefix, now, func(notifications []Notification) error {
		var changes []zkpaths.ConfigChange
		for _, n := range notifications {
			if c, err := zkpaths.DecodeConfigChange(n.Path, n.Data); err == nil {
				changes = append(changes, c)
			}
		}
		return handle(changes)
	})
}

// Notification is a znode that announces a change. Data is nil if it could not be read.
type Notification struct {
	Path string
	Data []byte
}

// PollPrefix is like Poll for the sequential znodes whose paths begin with prefix.
func (f *NotificationListener) PollPrefix(ctx context.Context, z ReadWriter, prefix string, now time.Time, handle func([]Notification) error) error {
	reads, names, err := f.list(ctx, z, prefix)
	if err != nil {
		return err
	}
	if len(reads) == 0 {
		f.seen = names
		return f.purge(ctx, z, now)
	}
	nodes, err := z.Read(ctx, reads)
	if err != nil {
		return fmt.Errorf("read below %s: %w", path.Dir(prefix), err)
	}
	var changes []Notification
	handled := f.handled
	for i, n := range nodes {
		changes = append(changes, Notification{reads[i].Path, n.Data})
		if n.Code == zkpaths.OK {
			handled = append(handled, handledNode{reads[i].Path, time.UnixMilli(n.Stat.Mtime)})
		}
	}
	if err := handle(changes); err != nil {
		return err
	}
	f.seen, f.handled = names, handled
	return f.purge(ctx, z, now)
}

// list returns the reads of the new notifications, in order, and the names of all.
func (f *NotificationListener) list(ctx context.Context, z ReadWriter, prefix string) (reads []zkpaths.Read, names []string, err error) {
	parent := path.Dir(prefix)
	nodes, err := z.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: parent, Watch: true}})
	if err != nil {
		return nil, nil, fmt.Errorf("list %s: %w", parent, err)
	}
	if nodes[0].Code == zkpaths.NoNode {
		*f = NotificationListener{}
		return nil, nil, fmt.Errorf("%s %w", parent, ErrNoParent)
	}
	if created := nodes[0].Stat.Czxid; nodes[0].Code == zkpaths.OK && created != f.parent {
		*f = NotificationListener{parent: created} // a new parent counts from 0 again
	}
	names = nodes[0].Children
	slices.Sort(names)
	for _, name := range names {
		if _, seen := slices.BinarySearch(f.seen, name); seen {
			continue
		}
		path := parent + "/" + name
		if _, ok := zkpaths.SequenceNumber(path, prefix); ok {
			reads = append(reads, zkpaths.Read{Op: zkpaths.GetData, Path: path})
		}
	}
	return reads, names, nodes[0].Error(parent)
}

func (f *NotificationListener) purge(ctx context.Context, z ReadWriter, now time.Time) error {
	var writes []zkpaths.Write
	for _, n := range f.handled {
		if now.Sub(n.written) <= notificationRetention {
			break
		}
		writes = append(writes, zkpaths.Write{Op: zkpaths.Delete, Path: n.path, Version: zkpaths.AnyVersion})
	}
	if len(writes) == 0 {
		return nil
	}
	// The outcomes do not matter: another broker may have been first.
	if _, err := z.Write(ctx, zkpaths.Unfenced, writes); err != nil {
		return fmt.Errorf("remove old notifications below %s: %w", path.Dir(writes[0].Path), err)
	}
	f.handled = f.handled[len(writes):]
	return nil
}
