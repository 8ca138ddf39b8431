package eventlog

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A stretch is a series of recorded calls whose rows are played path by path instead of call by call. Revisions up
// to 3 made the same writes in other groups, and read some states twice. So each path must get its recorded
// writes in their order, while a read may be left out. A stretch ends before a transaction, or with a failed call.
type stretch struct {
	unused  map[string][]place // by path, in recorded order
	writes  int                // how many of those are writes
	failed  *Call              // the last call, if it failed
	reached bool               // the controller has asked for a row of failed, or for one that failed cut off
}

// place is where a row was recorded.
type place struct {
	call, row int // in Event.Calls, and within that call
	index     int // in Event.Reads or Event.Writes
}

// beginStretch moves the next calls from p.rest to p.stretch.
func (p *player) beginStretch() {
	e, rest, s := p.step.Event, &p.rest, &stretch{unused: map[string][]place{}}
	for len(rest.Calls) > 0 && rest.Calls[0].Op != "transact" && s.failed == nil {
		n, call := len(e.Calls)-len(rest.Calls), &rest.Calls[0]
		for row := range call.Rows {
			if call.Op == "read" {
				r, _ := shift(&rest.Reads)
				s.unused[r.Path] = append(s.unused[r.Path], place{n, row, len(e.Reads) - len(rest.Reads) - 1})
			} else {
				w, _ := shift(&rest.Writes)
				s.unused[w.Path] = append(s.unused[w.Path], place{n, row, len(e.Writes) - len(rest.Writes) - 1})
				s.writes++
			}
		}
		if call.Error != "" {
			s.failed = call
		}
		rest.Calls = rest.Calls[1:]
	}
	p.stretch = s
}

// endStretch notes the first recorded write that was not made, or a failure that was not met, and returns to playing call by call.
func (p *player) endStretch() {
	s, e := p.stretch, p.step.Event
	p.stretch = nil
	if s == nil {
		return
	}
	if s.writes == 0 {
		if s.failed != nil {
			p.differ(positionText(len(e.Calls)-len(p.rest.Calls)-1, 0), callText(*s.failed), nothing)
		}
		return
	}
	first := place{index: len(e.Writes)}
	for _, places := range s.unused {
		for _, at := range places {
			if e.Calls[at.call].Op != "read" && at.index < first.index {
				first = at
			}
		}
	}
	p.differ(positionText(first.call, first.row), writeText(e.Writes[first.index]), nothing)
}

// regroupCall is playCall for a log of those revisions. all has the event's rows of that kind, and rest is the
// end of all that is in p.rest.
func regroupCall[Row any](p *player, call Call, asked, all []Row, rest *[]Row, kind rowKind[Row]) ([]Row, error) {
	if p.stretch == nil {
		if next := p.rest.Calls; len(next) > 0 && next[0].Op == call.Op && slices.EqualFunc(asked, (*rest)[:next[0].Rows], kind.same) {
			return playCall(p, call, asked, rest, kind)
		}
		p.beginStretch()
	}
	s, calls := p.stretch, p.step.Event.Calls
	rows := make([]Row, len(asked)) // one that stays empty has no valid code, and is answered with Failed
	unrecorded := -1
	for i, r := range asked {
		path := kind.path(r)
		places := s.unused[path]
		for len(places) > 0 && calls[places[0].call].Op == "read" && (call.Op != "read" || !kind.same(r, all[places[0].index])) {
			places = places[1:] // a read that is saved now
		}
		s.unused[path] = places
		if len(places) == 0 || (calls[places[0].call].Op == "read") != (call.Op == "read") {
			s.reached = true
			if unrecorded < 0 {
				unrecorded = i
			}
			continue
		}
		at, want := places[0], &calls[places[0].call]
		if !kind.same(r, all[at.index]) {
			p.differ(positionText(at.call, at.row), kind.text(all[at.index]), kind.text(r))
		} else if want.Op != call.Op || want.Fence != call.Fence {
			p.differ(positionText(at.call, at.row), callText(*want), callText(call))
		}
		rows[i], s.unused[path] = all[at.index], places[1:]
		s.reached = s.reached || want == s.failed
		if call.Op != "read" {
			s.writes--
		}
	}

	// The log has nothing of what would have followed a failed call, but this revision may ask for some of that
	// earlier. Such reads go unanswered until the recorded writes are made, and then the call fails as it did.
	fails := s.failed != nil && s.reached && s.writes == 0
	if unrecorded >= 0 && !fails && (s.failed == nil || call.Op != "read") {
		p.differ("a call to ZooKeeper", nothing, kind.text(asked[unrecorded]))
	}
	switch {
	case p.difference != nil:
		return nil, zkpaths.ErrSessionExpired
	case fails:
		p.stretch = nil
		return nil, p.fail(s.failed)
	}
	return rows, nil
}
