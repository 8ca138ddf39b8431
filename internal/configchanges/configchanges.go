// Package configchanges follows the notifications below /config/changes for one
// broker, and removes the old ones (Kafka's ZkNodeChangeNotificationListener).
// It has no clock and no goroutine, so a simulation can step it.
package configchanges

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/znodes"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// retention is how long a notification stays, so that every broker has seen it.
const retention = 15 * time.Minute

// ErrNoParent reports that /config/changes does not exist yet, so no watch is set.
var ErrNoParent = errors.New(zkpaths.ConfigChanges + " does not exist")

// Feed is one broker's position in the notifications. The zero value is ready.
type Feed struct {
	next    int64          // the lowest sequence number not handled yet
	handled []notification // not removed yet, oldest first
}

type notification struct {
	path    string
	written time.Time
}

// Poll sets the watch on /config/changes, passes new notifications to handle, and
// removes all that are older than 15 minutes. If handle fails, the next Poll
// passes them again. A notification that cannot be decoded is left out.
func (f *Feed) Poll(ctx context.Context, z znodes.ReadWriter, now time.Time, handle func([]zkpaths.ConfigChange) error) error {
	reads, next, err := f.list(ctx, z)
	if err != nil {
		return err
	}
	if len(reads) == 0 {
		return f.purge(ctx, z, now)
	}
	nodes, err := z.Read(ctx, reads)
	if err != nil {
		return fmt.Errorf("read below %s: %w", zkpaths.ConfigChanges, err)
	}
	var changes []zkpaths.ConfigChange
	handled := f.handled
	for i, n := range nodes {
		if n.Code != zkpaths.OK {
			continue
		}
		handled = append(handled, notification{reads[i].Path, time.UnixMilli(n.Stat.Mtime)})
		if c, err := zkpaths.DecodeConfigChange(reads[i].Path, n.Data); err == nil {
			changes = append(changes, c)
		}
	}
	if err := handle(changes); err != nil {
		return err
	}
	f.next, f.handled = next, handled
	return f.purge(ctx, z, now)
}

// list returns the reads of the new notifications, in order, and the position after them.
func (f *Feed) list(ctx context.Context, z znodes.ReadWriter) (reads []zkpaths.Read, next int64, err error) {
	nodes, err := z.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.ConfigChanges, Watch: true}})
	if err != nil {
		return nil, 0, fmt.Errorf("list %s: %w", zkpaths.ConfigChanges, err)
	}
	if nodes[0].Code == zkpaths.NoNode {
		*f = Feed{} // a new parent counts from 0 again
		return nil, 0, ErrNoParent
	}
	next = f.next
	var paths []string
	for _, name := range nodes[0].Children {
		path := zkpaths.ConfigChangePath(name)
		if n, ok := zkpaths.SequenceNumber(path, zkpaths.ConfigChangePrefix); ok && int64(n) >= f.next {
			paths, next = append(paths, path), max(next, int64(n)+1)
		}
	}
	slices.Sort(paths)
	for _, path := range paths {
		reads = append(reads, zkpaths.Read{Op: zkpaths.GetData, Path: path})
	}
	return reads, next, nodes[0].Error(zkpaths.ConfigChanges)
}

func (f *Feed) purge(ctx context.Context, z znodes.ReadWriter, now time.Time) error {
	var writes []zkpaths.Write
	for _, n := range f.handled {
		if now.Sub(n.written) <= retention {
			break
		}
		writes = append(writes, zkpaths.Write{Op: zkpaths.Delete, Path: n.path, Version: zkpaths.AnyVersion})
	}
	if len(writes) == 0 {
		return nil
	}
	// The outcomes do not matter: another broker may have been first.
	if _, err := z.Write(ctx, zkpaths.Unfenced, writes); err != nil {
		return fmt.Errorf("remove old notifications below %s: %w", zkpaths.ConfigChanges, err)
	}
	f.handled = f.handled[len(writes):]
	return nil
}
