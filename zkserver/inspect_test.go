package zkserver

import (
	"maps"
	"math"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// Record returns the log record for a multi of these ops. Every part of a failed one is a
// TxnError.
func (r Result) Record(ops []Op) zkwire.TxnRecord { return new(records).ofMulti(ops, r) }

// CountWatches returns the number of watches, watched paths and watchers.
func (t *Tree) CountWatches() (watches, paths, watchers int) {
	w := &t.watches
	for _, id := range w.clientOf {
		if w.clients.at(id).first != 0 {
			watchers++
		}
	}
	return w.count, w.index.used, watchers
}

// WatchedPaths visits every watched path in order, with its distinct watchers, sorted.
func (t *Tree) WatchedPaths(visit func(path string, who []Watcher)) {
	paths := map[string][]Watcher{}
	t.watches.each(1, math.MaxInt, func(path string, c *client, _ WatchKind) { paths[path] = append(paths[path], c.id) })
	for _, p := range slices.Sorted(maps.Keys(paths)) {
		who := paths[p]
		slices.Sort(who)
		visit(p, slices.Compact(who))
	}
}
