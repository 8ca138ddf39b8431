package dashboard

import (
	"cmp"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/history"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
)

const (
	pageLines   = 40
	pageChanges = 200

	untilLayout = "2006-01-02T15:04"
)

// filterParameters are those that eventFilter reads.
var filterParameters = []string{"partition", "topic", "broker", "kind", "until", "zone"}

type timelineView struct {
	Lines   []lineView
	Older   string // addresses of other pages
	Newest  string
	Dropped uint64
	Empty   string // why there are no lines
}

type lineView struct {
	links
	*history.Line
}

// lines returns the timeline from the event upTo backwards, and where its next page begins.
func (s *Server) lines(q *request, f history.Filter, upTo uint64, limit int) (*timelineView, uint64) {
	lines, next := s.chronicle.Lines(f, min(upTo, q.at), limit)
	last, dropped := s.o.Events.Extent()
	v := &timelineView{Empty: "No event matches.", Dropped: dropped}
	switch {
	case last == 0 && s.o.Source.Changed() == nil:
		v.Empty = "A snapshot has no events. For causes, open an event log, or make one from ZooKeeper's logs with “zkcontroller timeline import”."
	case f == history.Filter{}:
		v.Empty = "Nothing has happened yet."
	}
	v.Lines = slicesx.Map(lines, func(l *history.Line) lineView { return newLineView(q, f, l) })
	return v, next
}

// newLineView makes a line's replay draw a partition that has passed the filter. The event may have many others.
func newLineView(q *request, f history.Filter, l *history.Line) lineView {
	if narrowed := f.Topic != "" || f.Broker != nil; narrowed && len(l.Examples) > 0 {
		return lineView{q.following(l.Examples[0].Of()), l}
	}
	return lineView{q.within(f.Scope), l}
}

// recent returns the latest lines, for a page about something else.
func (s *Server) recent(q *request, f history.Filter, limit int) *timelineView {
	v, next := s.lines(q, f, math.MaxUint64, limit)
	if next > 0 {
		v.Older = q.To("/timeline", "topic", f.Topic, "from", next)
	}
	return v
}

type timelinePageView struct {
	links
	*timelineView
	Query      url.Values
	Until      string // in UTC; the script shows it in the reader's zone
	Kinds      []history.Kind
	Unresolved problemsView
}

func (s *Server) timelinePage(q *request) (*page, error) {
	f, err := q.eventFilter()
	from, badFrom := q.number("from", math.MaxInt, 1, math.MaxInt)
	if err := cmp.Or(err, badFrom); err != nil {
		return nil, err
	}
	q.filters = q.parameters(filterParameters...)
	v, next := s.lines(q, f, uint64(from), pageLines)
	if next > 0 {
		v.Older = q.same("from", next)
	}
	if from != math.MaxInt {
		v.Newest = q.same("from", "")
	}
	view := timelinePageView{links: q.links, timelineView: v, Query: q.query, Kinds: history.Kinds(), Unresolved: s.unresolved(q, f.Scope)}
	if !f.Until.IsZero() {
		view.Until = f.Until.UTC().Format(untilLayout)
	}
	return &page{Title: "Timeline", Section: "timeline", template: "timeline", view: view}, nil
}

// eventFilter reads the parameters of the timeline.
func (q *request) eventFilter() (f history.Filter, err error) {
	f.Kind = q.query.Get("kind")
	if !slices.ContainsFunc(history.Kinds(), func(k history.Kind) bool { return k.Name == f.Kind }) {
		return f, badRequest("kind: choose one from the list on the timeline")
	}
	if f.Scope, err = q.eventScope(); err != nil {
		return f, err
	}
	if f.Broker, err = q.broker(); err != nil || q.query.Get("until") == "" {
		return f, err
	}
	east, err := q.number("zone", 0, -24*60, 24*60) // in minutes; the script adds the reader's
	if err != nil {
		return f, err
	}
	minute, err := time.ParseInLocation(untilLayout, q.query.Get("until"), time.FixedZone("", 60*east))
	if err != nil {
		return f, badRequest("until: give a time such as 2026-01-05T03:12")
	}
	f.Until = minute.Add(time.Minute - 1)
	return f, nil
}

// eventScope reads the parameters topic and partition. If both are given, they must agree.
func (q *request) eventScope() (timeline.Scope, error) {
	topic, name := strings.TrimSpace(q.query.Get("topic")), strings.TrimSpace(q.query.Get("partition"))
	tp, ok := overview.ParseName(name)
	if !ok {
		tp, ok = overview.ParseName(topic + "-" + name)
	}
	switch scope := (timeline.Scope{Topic: topic}); {
	case ok && scope.HasName(tp.String()):
		return timeline.ScopeOf(tp), nil
	case strings.HasPrefix(topic+"-", name): // empty, or half typed
		return scope, nil
	case ok:
		return scope, badRequest("partition: %s is not a partition of the topic %s; clear one of the two", tp, topic)
	case topic != "":
		return scope, badRequest("partition: give a name such as orders-0, or a topic and a number")
	}
	return timeline.Scope{Topic: name}, nil // a partition's name begins with that of its topic
}

// statesView is one page of an event's transitions.
type statesView struct {
	Counts        []string // only if the paths are too many to take in
	Paths         []transition.Path
	Listed, Total int
	more          bool
}

func newStatesView(l transition.List, skip int) statesView {
	paths := l.Paths()
	paths = paths[min(skip, len(paths)):]
	v := statesView{Paths: paths[:min(pageChanges, len(paths))], Listed: len(l.Transitions), Total: l.Total(), more: len(paths) > pageChanges}
	if lines, summarized := l.Brief(); summarized {
		v.Counts = slicesx.Map(lines, arrows.Replace)
	}
	for i := range v.Paths {
		v.Paths[i].States = arrows.Replace(v.Paths[i].States)
	}
	return v
}

var arrows = strings.NewReplacer(" -> ", " → ")

type eventView struct {
	Line    lineView
	Replay  *replayView
	Changes []history.Change
	States  statesView
	More    string
}

// noEvent says why the timeline lacks an event.
func (s *Server) noEvent(seq uint64) error {
	switch last, dropped := s.o.Events.Extent(); {
	case last == 0:
		return notFound("there is no such event: the timeline is empty")
	case seq == 0:
		return notFound("there is no such event: give a number from 1 to %d", last)
	case seq > last:
		return notFound("there is no such event: the number is too high, since the latest is %d", last)
	default:
		return notFound("there is no such event: of the events 1 to %d, the timeline has dropped %d", last, dropped)
	}
}

func (s *Server) eventPage(q *request) (*page, error) {
	skip, err := q.number("skip", 0, 0, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	seq, _ := strconv.ParseUint(q.PathValue("seq"), 10, 64) // no event has the number 0
	l, ok := s.chronicle.Line(seq)
	if !ok {
		return nil, s.noEvent(seq)
	}
	q.filters = q.parameters(filterParameters...)
	drawn, err := s.eventReplay(q, seq)
	if err != nil {
		return nil, err
	}
	changes, more := s.chronicle.Changes(seq, skip, pageChanges)
	view := eventView{Line: lineView{q.links, l}, Replay: drawn, Changes: changes, States: newStatesView(s.chronicle.Transitions(seq), skip)}
	if more || view.States.more {
		view.More = q.same("skip", skip+pageChanges)
	}
	return &page{Title: sentence(l.Reason()), Section: "timeline", template: "event", view: view}, nil
}
