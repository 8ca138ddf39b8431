package zkshell

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Event is the first state of a watched node, or a change of it.
type Event struct {
	Time    time.Time `json:"time"`
	Path    string    `json:"path"`
	Event   string    `json:"event"` // exists, missing, created, recreated, changed, deleted or children
	Version *int32    `json:"version,omitempty"`
	Skipped int32     `json:"skipped,omitempty"` // versions that were overwritten before they could be read
	Before  *Payload  `json:"before,omitempty"`
	After   *Payload  `json:"after,omitempty"`
	Added   []string  `json:"added,omitempty"`
	Removed []string  `json:"removed,omitempty"`
}

// Watcher follows the data and the children of one node.
type Watcher struct {
	Path string

	last *zkpaths.Node
}

// Poll sets the watches, reads the node and returns what has changed since the
// last call, or nil. Call it again after every notice.
func (w *Watcher) Poll(ctx context.Context, src zkmeta.Source) (*Event, error) {
	var now zkpaths.Node
	// Exists comes first: only its watch is also set on a missing node.
	for _, op := range []zkpaths.ReadOp{zkpaths.Exists, zkpaths.GetChildren, zkpaths.GetData} {
		nodes, err := src.Read(ctx, []zkpaths.Read{{Op: op, Path: w.Path, Watch: true}})
		if err != nil {
			return nil, fmt.Errorf("watch %s: %w", w.Path, err)
		}
		n := nodes[0]
		if n.Code != zkpaths.OK && n.Code != zkpaths.NoNode {
			return nil, readError(ctx, src, w.Path, n)
		}
		if op == zkpaths.GetData && n.Code == zkpaths.OK {
			n.Children = now.Children
		}
		now = n
	}
	e := compare(w.Path, w.last, &now)
	w.last = &now
	return e, nil
}

func compare(p string, last, now *zkpaths.Node) *Event {
	e := &Event{Time: time.Now().UTC(), Path: p}
	was, is := last != nil && last.Code == zkpaths.OK, now.Code == zkpaths.OK
	if last != nil {
		e.Added, e.Removed = without(now.Children, last.Children), without(last.Children, now.Children)
	}
	switch {
	case last == nil && is:
		e.Event = "exists"
	case last == nil:
		e.Event = "missing"
	case was && !is:
		e.Event = "deleted"
	case is && !was:
		e.Event, e.Skipped = "created", now.Stat.Version
	case last.Stat.Czxid != now.Stat.Czxid:
		e.Event, e.Skipped = "recreated", now.Stat.Version
	case last.Stat.Version != now.Stat.Version:
		e.Event, e.Skipped = "changed", now.Stat.Version-last.Stat.Version-1
	case len(e.Added)+len(e.Removed) > 0:
		e.Event = "children"
		return e
	default:
		return nil
	}
	if was {
		e.Before = new(newPayload(p, last.Data))
	}
	if is {
		e.After, e.Version = new(newPayload(p, now.Data)), &now.Stat.Version
	}
	return e
}

// without returns the names of a that are not in b. Both are sorted.
func without(a, b []string) []string {
	return sorted(slices.DeleteFunc(slices.Clone(a), func(name string) bool {
		_, found := slices.BinarySearch(b, name)
		return found
	}))
}

func (e *Event) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s %s", e.Time.Format("15:04:05.000"), report.Printable(e.Path), e.Event)
	if e.Version != nil {
		fmt.Fprintf(&b, ", version %d", *e.Version)
	}
	if e.Skipped > 0 {
		fmt.Fprintf(&b, " (%s not seen)", humanize.Counted(int(e.Skipped), "version"))
	}
	b.WriteString("\n")
	if e.Event != "exists" {
		b.WriteString(difference(e.Before, e.After))
	}
	for _, name := range e.Removed {
		b.WriteString("- child " + report.Printable(name) + "\n")
	}
	for _, name := range e.Added {
		b.WriteString("+ child " + report.Printable(name) + "\n")
	}
	return b.String() + e.After.words("  ")
}
