package dashboard

import (
	"cmp"
	"fmt"
	"math"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/replay"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// replayView shows one step of a replay. Every other step is a link to the page of an event, from which the script
// takes the drawing (web/static/replay.js).
type replayView struct {
	links
	*replay.Replay
	Now    *replay.Step
	Number int    // of Now, from 1
	Key    string // another one makes the script play anew
	Plays  bool   // it starts by itself
	Track  []trackStep

	Here, Back, Next string
	Form             string     // where another partition is chosen
	Kept             url.Values // the form's other parameters
}

// trackStep is a step's mark below the sentence.
type trackStep struct {
	*replay.Step
	Link   string
	Mark   replay.Mark
	Begins bool // it is of another event than the step before
}

// newReplayView shows the step with an index. Its links lead to the page of an event, with the given parameters.
func newReplayView(q *request, r *replay.Replay, index int, event uint64, kept url.Values) *replayView {
	if q.record {
		kept.Set("at", fmt.Sprint(event))
	}
	v := &replayView{links: q.links, Replay: r, Now: &r.Steps[index], Number: index + 1, Key: fmt.Sprint(event),
		Form: fmt.Sprint("/timeline/", event), Kept: kept}
	for i := range r.Steps {
		s := trackStep{Step: &r.Steps[i], Begins: i > 0 && r.Steps[i-1].Event != r.Steps[i].Event}
		kept.Set("show", s.Name())
		s.Link = v.Form + "?" + kept.Encode()
		switch {
		case i < index:
			s.Mark, v.Back = replay.Earlier, s.Link
		case i == index:
			s.Mark, v.Here = replay.Lit, s.Link
		case i == index+1:
			v.Next = s.Link
		}
		v.Track = append(v.Track, s)
	}
	kept.Del("show")
	kept.Del("follow")
	return v
}

// latestChange keeps the first page's replay until the next event. After a large failover it takes as long to build
// as all the rest of that page.
type latestChange struct {
	mu       sync.Mutex
	last, at uint64 // the ring's last event then, and the moment
	event    uint64
	replay   *replay.Replay
}

func (c *latestChange) of(ring *timeline.Ring, at uint64) (event uint64, r *replay.Replay) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last, _ := ring.Extent(); last != c.last || at != c.at {
		c.last, c.at, c.event = last, at, replay.Latest(ring, at)
		c.replay = replay.Build(ring, replay.Query{Event: c.event})
	}
	return c.event, c.replay
}

// latestReplay returns the latest change from its first step, or nil if there is none.
func (s *Server) latestReplay(q *request) *replayView {
	began := time.Now()
	event, r := s.latest.of(s.o.Events, q.at)
	s.beats.rendered(time.Since(began))
	if r == nil {
		return nil
	}
	v := newReplayView(q, r, 0, event, url.Values{})
	v.Plays = true
	return v
}

// storyReplay returns a story from the first step after the event began, or from its last, or nil if it has none.
func (s *Server) storyReplay(q *request, tp kafka.TopicPartition, since, began uint64) *replayView {
	r := replay.Build(s.o.Events, replay.Query{From: since + 1, Follow: &tp})
	if r == nil {
		return nil
	}
	index := slices.IndexFunc(r.Steps, func(s replay.Step) bool { return s.Event > began })
	if index < 0 {
		index = len(r.Steps) - 1
	}
	v := newReplayView(q, r, index, r.Steps[0].Event, url.Values{"from": {fmt.Sprint(since + 1)}, "follow": {tp.String()}})
	v.Key, v.Plays = v.Now.Name()+" "+tp.String(), true
	return v
}

// eventReplay returns the change that has an event, at the step of the parameter show or else at the event's first.
func (s *Server) eventReplay(q *request, event uint64) (*replayView, error) {
	from, err := q.number("from", 0, 1, math.MaxInt)
	if err != nil {
		return nil, err
	}
	query, kept := replay.Query{Event: event, From: uint64(from)}, url.Values{}
	if name := strings.TrimSpace(q.query.Get("follow")); name != "" {
		tp, ok := overview.ParseName(name)
		if !ok {
			return nil, badRequest("follow: give a partition such as orders-0")
		}
		query.Follow = &tp
	}
	r := replay.Build(s.o.Events, query)
	if r == nil {
		return nil, nil
	}
	for _, name := range []string{"from", "follow", "skip"} {
		if value := q.query.Get(name); value != "" {
			kept.Set(name, value)
		}
	}
	index := r.Index(q.query.Get("show"))
	if index < 0 { // the step may be of another partition, or its event may have been dropped
		index = max(r.Index(fmt.Sprint(event, ".1")), 0)
	}
	return newReplayView(q, r, index, event, kept), nil
}

// Lists reports whether a menu can have all partitions that the reader may want to follow.
func (v *replayView) Lists() bool { return len(v.Choices) == v.Total }

// Menu returns the partitions to choose from, in order.
func (v *replayView) Menu() []kafka.TopicPartition {
	menu := append(slices.Clone(v.Choices), *v.Follows)
	slices.SortFunc(menu, func(a, b kafka.TopicPartition) int { return cmp.Or(report.UsersFirst(a.Topic, b.Topic), a.Compare(b)) })
	return slices.Compact(menu)
}

// replayTerms are those that a step's sentence sets in bold.
var replayTerms = regexp.MustCompile(`\b((NonExistent|New|Online|Offline)(Partition|Replica)|ReplicaDeletion[A-Za-z]+|maximal ISR|linger|max delay)\b`)

// phrase is a part of a sentence.
type phrase struct {
	Text string
	Bold bool
}

func phrases(sentence string) (all []phrase) {
	end := 0
	for _, term := range replayTerms.FindAllStringIndex(sentence, -1) {
		all = append(all, phrase{sentence[end:term[0]], false}, phrase{sentence[term[0]:term[1]], true})
		end = term[1]
	}
	return append(all, phrase{sentence[end:], false})
}
