package zkserver

import (
	"fmt"
	"slices"
	"strings"
)

// dataKinds are the watches that wchs, wchp and wchc report: as in Apache, those
// on a node's data, and not those on its children alone.
var dataKinds = [...]WatchKind{DataWatch, PersistentWatch, RecursiveWatch}

// dataWatches are the running totals of wchs, which monitoring agents send every
// few seconds. Several kinds of watch by one watcher on one path count once.
type dataWatches struct{ watches, paths, watchers int }

// tally updates the totals for a watch that is about to be set (1) or was just removed (-1).
func (w *watchTables) tally(k watchKey, delta int) {
	w.count += delta
	switch WatchKind(k.kind) {
	case ChildWatch:
		return
	case RecursiveWatch:
		w.recursive += delta
	}
	p, watched := w.paths.at(k.path), false
	for _, kind := range dataKinds {
		if p.first[kind] == 0 {
			continue
		}
		if watched = true; uint32(kind) != k.kind && w.find(watchKey{k.path, k.client, uint32(kind)}) != 0 {
			return
		}
	}
	if !watched {
		w.onData.paths += delta
	}
	c := w.clients.at(k.client)
	if c.onData == 0 || c.onData+delta == 0 {
		w.onData.watchers += delta
	}
	c.onData += delta
	w.onData.watches += delta
}

func (s *Server) wchs() string {
	n := s.tree.watches.onData
	return fmt.Sprintf("%d connections watching %d paths\nTotal watches:%d\n", n.watchers, n.paths, n.watches)
}

// sessionWatch is one line of wchp and wchc.
type sessionWatch struct {
	path    string
	session int64
}

// copyWatches returns the watches on data in pieces, unsorted and with repeats. Other clients
// are served between the pieces, so a watch that is set or removed meanwhile may be missing.
func (s *Server) copyWatches() (pieces [][]sessionWatch) {
	for next := uint32(1); next != 0; s.yield() {
		piece := make([]sessionWatch, 0, min(watchPiece, s.tree.watches.count))
		next = s.tree.watches.each(next, watchPiece, func(path string, watcher *client, kind WatchKind) {
			if kind == ChildWatch || watcher.leaving {
				return
			}
			var session int64
			if c := s.conns[watcher.id]; c != nil && c.sess != nil {
				session = c.sess.id
			}
			piece = append(piece, sessionWatch{path, session})
		})
		pieces = append(pieces, piece)
	}
	return pieces
}

func (s *Server) wchp() func() string {
	return listWatches(s.copyWatches(), func(path, session string) [2]string { return [2]string{path, session} })
}

func (s *Server) wchc() func() string {
	return listWatches(s.copyWatches(), func(path, session string) [2]string { return [2]string{session, path} })
}

// listWatches returns a function that lists the second column below the first.
func listWatches(pieces [][]sessionWatch, columns func(path, session string) [2]string) func() string {
	return func() string {
		rows, names := make([][2]string, 0, len(pieces)*len(pieces[0])), map[int64]string{}
		for _, piece := range pieces {
			for _, w := range piece {
				if names[w.session] == "" {
					names[w.session] = hexID(w.session)
				}
				rows = append(rows, columns(w.path, names[w.session]))
			}
		}
		slices.SortFunc(rows, func(a, b [2]string) int { return slices.Compare(a[:], b[:]) })
		rows = slices.Compact(rows)
		// Copying a long text as it grows cannot be interrupted, and would make a garbage
		// collection stop the whole process for as long.
		size := len("\n")
		for _, row := range rows {
			size += len(row[0]) + len(row[1]) + len("\n\t\n")
		}
		var b strings.Builder
		b.Grow(size)
		for i, row := range rows {
			if i == 0 || row[0] != rows[i-1][0] {
				b.WriteString(row[0] + "\n")
			}
			b.WriteString("\t" + row[1] + "\n")
		}
		b.WriteString("\n")
		return b.String()
	}
}
