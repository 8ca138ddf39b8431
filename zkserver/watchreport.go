package zkserver

import (
	"cmp"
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

// countPath updates the totals for a list that was added (1) or removed (-1).
func (w *watchTables) countPath(l *watchList, delta int) {
	if l.kind == ChildWatch {
		return
	}
	for _, kind := range dataKinds {
		if kind != l.kind && w.kinds[kind][l.path] != nil {
			return
		}
	}
	w.onData.paths += delta
}

// countWatch updates the totals for a client that joined (1) or left (-1) a list.
func (w *watchTables) countWatch(c *client, l *watchList, delta int) {
	if l.kind == ChildWatch {
		return
	}
	for _, kind := range dataKinds {
		if kind == l.kind {
			continue
		}
		if other := w.kinds[kind][l.path]; other != nil {
			if _, armed := c.armed[other]; armed {
				return
			}
		}
	}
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

// copyWatches returns the watches on data, unsorted and with repeats.
func (s *Server) copyWatches() []sessionWatch {
	all := make([]sessionWatch, 0, s.tree.watches.onData.watches)
	for id, watcher := range s.tree.watches.clients {
		var session int64
		if c := s.conns[id]; c != nil && c.sess != nil {
			session = c.sess.id
		}
		for l := range watcher.armed {
			if l.kind != ChildWatch {
				all = append(all, sessionWatch{l.path, session})
			}
		}
	}
	return all
}

func (s *Server) wchp() func() string {
	return listWatches(s.copyWatches(), func(w sessionWatch) [2]string { return [2]string{w.path, hexID(w.session)} })
}

func (s *Server) wchc() func() string {
	return listWatches(s.copyWatches(), func(w sessionWatch) [2]string { return [2]string{hexID(w.session), w.path} })
}

// listWatches returns a function that lists the second column below the first.
func listWatches(all []sessionWatch, columns func(sessionWatch) [2]string) func() string {
	return func() string {
		rows := make([][2]string, len(all))
		for i, w := range all {
			rows[i] = columns(w)
		}
		slices.SortFunc(rows, func(a, b [2]string) int { return cmp.Or(strings.Compare(a[0], b[0]), strings.Compare(a[1], b[1])) })
		rows = slices.Compact(rows)
		var b strings.Builder
		for i, row := range rows {
			if i == 0 || row[0] != rows[i-1][0] {
				b.WriteString(row[0] + "\n")
			}
			b.WriteString("\t" + row[1] + "\n")
		}
		return b.String() + "\n"
	}
}
