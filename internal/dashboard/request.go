package dashboard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/mirror"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// failure is an error with its HTTP status.
type failure struct {
	status int
	error
}

func badRequest(format string, args ...any) error {
	return failure{http.StatusBadRequest, fmt.Errorf(format, args...)}
}

func notFound(format string, args ...any) error {
	return failure{http.StatusNotFound, fmt.Errorf(format, args...)}
}

func statusOf(err error) int {
	if f, ok := errors.AsType[failure](err); ok {
		return f.status
	}
	return http.StatusServiceUnavailable
}

// errLoading means that the first reading of the cluster has not ended yet.
var errLoading = errors.New("the cluster is still being read")

// firstReading is how long a request waits for a cluster that has not been read yet.
const firstReading = 30 * time.Second

// request is one request with the moment that it asks about.
type request struct {
	*http.Request
	w        http.ResponseWriter
	query    url.Values
	at       uint64        // the RingSeq of the last event to show
	patience time.Duration // for the first reading of the cluster
	links
}

func (s *Server) newRequest(w http.ResponseWriter, r *http.Request) (*request, error) {
	q := &request{Request: r, w: w, query: r.URL.Query(), at: math.MaxUint64, patience: firstReading}
	steps := s.o.Source.Steps()
	switch q.record = steps != nil; {
	case steps == nil:
	case q.query.Has("step"):
		n, err := q.number("step", 1, 1, len(steps))
		if err != nil {
			return q, err
		}
		if n < len(steps) { // the last step includes the events after it
			q.at = steps[n-1].Seq
		}
	case q.query.Has("at"):
		n, err := q.number("at", 0, 1, math.MaxInt)
		if err != nil {
			return q, err
		}
		q.at = uint64(n)
	}
	if q.at != math.MaxUint64 {
		q.links.at = strconv.FormatUint(q.at, 10)
	}
	return q, nil
}

// number returns a parameter within bounds, or otherwise if it is missing or empty.
func (q *request) number(name string, otherwise, least, most int) (int, error) {
	text := q.query.Get(name)
	if text == "" {
		return otherwise, nil
	}
	n, err := strconv.Atoi(text)
	if err == nil && n >= least && n <= most {
		return n, nil
	}
	if most >= math.MaxInt32 {
		return otherwise, badRequest("%s: give a number from %d on", name, least)
	}
	return otherwise, badRequest("%s: give a number from %d to %d", name, least, most)
}

// broker returns the parameter of that name, or nil.
func (q *request) broker() (*kafka.BrokerID, error) {
	id, err := q.number("broker", -1, 0, math.MaxInt32)
	if id < 0 {
		return nil, err
	}
	return new(kafka.BrokerID(id)), nil
}

// summaries keeps the summary of the latest version of the cluster, which all pages share.
type summaries struct {
	mu      sync.Mutex
	version uint64
	known   *overview.Knowledge
	summary *overview.Summary
	seen    seenBrokers
}

func (s *summaries) of(v mirror.View, events *timeline.Ring, known *overview.Knowledge) *overview.Summary {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.summary == nil || s.version != v.Version || s.known != known {
		s.known = known
		s.version, s.summary = v.Version, overview.Summarize(v.Cluster, known, s.seen.add(v.Cluster, events)...)
	}
	return s.summary
}

// sight is the cluster as a request sees it. Only cluster ends with the look.
type sight struct {
	cluster *zkmeta.Cluster
	*overview.Summary
	version uint64
	lost    time.Time
	err     error
}

// look calls f with the cluster, unless that has never been read.
func (s *Server) look(q *request, f func(sight) error) (err error) {
	s.catchUp(q.Context())
	ctx, cancel := context.WithTimeout(q.Context(), q.patience)
	defer cancel()
	s.awaitSample(ctx)
	if live := s.o.Source.Changed() != nil; live {
		s.derived.await(ctx, q.patience, s.knowledge.searched.Load)
	}
	failed := s.o.Source.Look(ctx, q.at, func(v mirror.View) {
		if v.Cluster == nil {
			err = cmp.Or(v.Err, errLoading)
			return
		}
		err = f(sight{v.Cluster, s.summaries.of(v, s.o.Events, s.knowledge.get()), v.Version, v.Lost, v.Err})
	})
	return cmp.Or(failed, err)
}
