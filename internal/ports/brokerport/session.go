package brokerport

import (
	"cmp"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A fetch session (KIP-227) remembers a fetcher's partitions, so that requests and responses carry only changes.

const (
	sessionStale  = 2 * time.Minute // any session may evict one that was idle this long
	maxCachedRows = 2 << 20         // partitions in all sessions; beyond it none is created
	fullFetch     = int32(0)        // the epoch that starts a session
	lastFetch     = int32(-1)       // the epoch that closes it, or asks for none
	noSession     = int32(0)        // session id
	noOffset      = int64(-1)       // of a row that was not answered yet
	maxEpoch      = int32(math.MaxInt32)
)

// sessions are the fetch sessions of one broker.
type sessions struct {
	mu   sync.Mutex
	most int // max.incremental.fetch.session.cache.slots
	byID map[int32]*session
	rows int
	now  func() time.Time
}

func newSessions(most int) *sessions {
	return &sessions{most: most, byID: map[int32]*session{}, now: time.Now}
}

// session is one fetch session. Its own lock guards the rows, the cache's lock the other fields.
type session struct {
	id       int32
	follower bool // followers take priority over consumers
	byID     bool // its requests name topics by id
	created  time.Time
	used     time.Time
	size     int // rows, as counted in the cache

	mu    sync.Mutex
	epoch int32 // of the next request
	rows  map[rowKey]*cachedRow
	order []*cachedRow // fetch order; rows that returned records move to the back
	holes int          // empty slots in order
}

// rowKey identifies a partition as the request does, by topic id or by name.
type rowKey struct {
	topic     string
	id        kafka.TopicID
	partition int32
}

// cachedRow is one partition of a session: what was requested and what was last sent.
type cachedRow struct {
	rowKey
	at       int // index in session.order
	ask      brokers.FetchRow
	high     int64 // as last sent
	logStart int64
}

// fetchContext is a request resolved against its session.
type fetchContext struct {
	err     kafka.ErrorCode // top-level error; if set, the other fields are unused
	rows    []*cachedRow
	session *session // nil if there is none yet
	begin   bool     // the request asks for a new session
	epoch   int32    // the session must still have it when the response is built
}

// open resolves a request, given the rows it names, against its session.
func (s *sessions) open(req *kmsg.FetchRequest, rows []*cachedRow, forgotten []rowKey) fetchContext {
	if req.Version < 7 {
		return fetchContext{rows: rows}
	}
	if req.SessionEpoch == fullFetch || req.SessionEpoch == lastFetch {
		if req.SessionID != noSession {
			s.remove(req.SessionID)
		}
		return fetchContext{rows: rows, begin: req.SessionEpoch == fullFetch}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.byID[req.SessionID]
	if f == nil {
		return fetchContext{err: apierror.FetchSessionIDNotFound}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.epoch != req.SessionEpoch:
		return fetchContext{err: apierror.InvalidFetchSessionEpoch}
	case f.byID != (req.Version >= 13):
		return fetchContext{err: apierror.FetchSessionTopicIDError}
	}
	f.update(rows, forgotten)
	s.rows += len(f.rows) - f.size
	f.size, f.used = len(f.rows), s.now()
	if len(f.rows) == 0 {
		delete(s.byID, f.id)
		return fetchContext{rows: rows}
	}
	f.epoch = nextEpoch(f.epoch)
	return fetchContext{rows: f.all(), session: f, epoch: f.epoch}
}

// preview returns the partitions that open would resolve a request to, and changes nothing. It
// returns none if open would refuse the request.
func (s *sessions) preview(req *kmsg.FetchRequest) []rowKey {
	rows, forgotten := fetchRows(req)
	keys := map[rowKey]bool{}
	for _, r := range rows {
		keys[r.rowKey] = true
	}
	if req.Version >= 7 && req.SessionEpoch != fullFetch && req.SessionEpoch != lastFetch {
		s.mu.Lock()
		defer s.mu.Unlock()
		f := s.byID[req.SessionID]
		if f == nil {
			return nil
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.epoch != req.SessionEpoch || f.byID != (req.Version >= 13) {
			return nil
		}
		for key := range f.rows {
			keys[key] = true
		}
		for _, key := range forgotten {
			delete(keys, key)
		}
	}
	return slices.Collect(maps.Keys(keys))
}

func nextEpoch(e int32) int32 {
	if e == maxEpoch {
		return 1
	}
	return e + 1
}

// update adds or changes rows and removes the forgotten ones.
func (f *session) update(rows []*cachedRow, forgotten []rowKey) {
	for _, r := range rows {
		if have := f.rows[r.rowKey]; have != nil {
			have.ask = r.ask
			continue
		}
		f.add(r)
	}
	for _, k := range forgotten {
		if have := f.rows[k]; have != nil {
			f.order[have.at] = nil
			f.holes++
			delete(f.rows, k)
		}
	}
}

func (f *session) add(r *cachedRow) {
	r.at = len(f.order)
	f.order = append(f.order, r)
	f.rows[r.rowKey] = r
}

// moveBack lets other rows come first next time.
func (f *session) moveBack(r *cachedRow) {
	if f.rows[r.rowKey] != r {
		return // forgotten meanwhile
	}
	f.order[r.at] = nil
	f.holes++
	f.add(r)
}

// all returns copies of the rows, in order, for a request that may wait.
func (f *session) all() []*cachedRow {
	if f.holes > len(f.rows) {
		f.order = slices.DeleteFunc(f.order, func(r *cachedRow) bool { return r == nil })
		for i, r := range f.order {
			r.at = i
		}
		f.holes = 0
	}
	rows := make([]*cachedRow, 0, len(f.rows))
	room := make([]cachedRow, 0, len(f.rows))
	for _, r := range f.order {
		if r != nil {
			room = append(room, *r)
			rows = append(rows, &room[len(room)-1])
		}
	}
	return rows
}

// register creates a session, evicting another if needed. It returns the id, or noSession if there is no room.
func (s *sessions) register(follower, byID bool, rows []*cachedRow) int32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	if len(rows) == 0 || s.rows+len(rows) > maxCachedRows || len(s.byID) >= s.most && !s.evict(follower, len(rows), now) {
		return noSession
	}
	f := &session{follower: follower, byID: byID, created: now, used: now, epoch: 1, rows: make(map[rowKey]*cachedRow, len(rows))}
	for f.id == noSession || s.byID[f.id] != nil {
		f.id = rand.Int32()
	}
	for _, r := range rows {
		if f.rows[r.rowKey] == nil {
			f.add(r)
		}
	}
	f.size = len(f.rows)
	s.byID[f.id] = f
	s.rows += f.size
	return f.id
}

// evict removes one session and reports whether it could. It takes the least recently used if
// that is stale, or else the lowest-ranking of those older than sessionStale if it ranks below
// the new one. Followers rank above consumers, larger sessions above smaller ones.
func (s *sessions) evict(follower bool, size int, now time.Time) bool {
	var idle, cheap *session
	value := func(a, b *session) int {
		return cmp.Or(cmp.Compare(rank(a.follower), rank(b.follower)), cmp.Compare(a.size, b.size), cmp.Compare(a.id, b.id))
	}
	for _, f := range s.byID {
		if idle == nil || f.used.Before(idle.used) || f.used.Equal(idle.used) && f.id < idle.id {
			idle = f
		}
		old := now.Sub(f.created) > sessionStale
		if (old || follower && !f.follower) && (cheap == nil || value(f, cheap) < 0) {
			cheap = f
		}
	}
	switch {
	case idle == nil:
		return false
	case now.Sub(idle.used) > sessionStale:
		s.drop(idle)
	case cheap != nil && value(&session{follower: follower, size: size}, cheap) >= 0:
		s.drop(cheap)
	default:
		return false
	}
	return true
}

func rank(follower bool) int {
	if follower {
		return 1
	}
	return 0
}

func (s *sessions) remove(id int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.byID[id]; f != nil {
		s.drop(f)
	}
}

func (s *sessions) drop(f *session) {
	delete(s.byID, f.id)
	s.rows -= f.size
}

// settle omits the rows that have not changed and records the others as sent. It returns false
// if the session has moved on to another epoch.
func (f *session) settle(epoch int32, rows []fetchedRow) ([]fetchedRow, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.epoch != epoch {
		return nil, false
	}
	out := rows[:0]
	for _, a := range rows {
		have := f.rows[a.row.rowKey]
		if have == nil || a.note(have) {
			out = append(out, a)
		}
		if have != nil && len(a.result.Records) > 0 {
			f.moveBack(have)
		}
	}
	return out, true
}

// note updates a cached row from the result and reports whether it must be sent.
func (a *fetchedRow) note(have *cachedRow) bool {
	changed := len(a.result.Records) > 0 || a.result.Diverging || a.result.Redirected
	if have.high != a.result.HighWatermark {
		have.high, changed = a.result.HighWatermark, true
	}
	if have.logStart != a.result.LogStartOffset {
		have.logStart, changed = a.result.LogStartOffset, true
	}
	if a.result.Error != kafka.NoError {
		have.high, changed = noOffset, true // send it again once the error clears
	}
	return changed
}
