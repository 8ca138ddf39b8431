package dashboard

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/history"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logview"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	pageRecords = 20
	pageLosses  = 3
	pageEpochs  = 3        // of each replica
	listedBytes = 400      // of a value; a key and each header get a quarter
	chosenBytes = 32 << 10 // the same for the record that the reader has gone to

	listedHeaders = 20
	chosenHeaders = logview.MaxHeaders - 1 // the last one that is decoded only proves that there are more
)

// recordReaders is how many requests read records at a time. Each may need tens of megabytes for
// its batches, so the others wait.
const recordReaders = 2

// recordsQuery is what a reader asks of a partition's records.
type recordsQuery struct {
	logview.Window
	Offset string // that the reader has gone to, or ""
	Top    string // the offset that the reader has paged to, or ""
	Format string
	chosen int64 // Offset, or -1
}

var newestRecords = recordsQuery{Window: logview.Window{Below: logview.Newest, Count: pageRecords}, chosen: -1}

// recordsQuery reads the parameters. Both offset and top name the first row, but only offset shows that record in full.
func (q *request) recordsQuery() (recordsQuery, error) {
	w := newestRecords
	w.Offset, w.Top, w.Format = q.query.Get("offset"), q.query.Get("top"), q.query.Get("as")
	if !slices.Contains(formats, w.Format) {
		return w, badRequest("as: give text, json or hex")
	}
	for _, name := range []string{"top", "offset"} {
		if text := q.query.Get(name); text != "" {
			n, err := strconv.ParseInt(text, 10, 64)
			if err != nil || n < 0 {
				return w, badRequest("%s: give a number from 0 on", name)
			}
			if w.Below = min(n, math.MaxInt64-1) + 1; name == "offset" {
				w.chosen = n
			}
		}
	}
	return w, nil
}

type recordsView struct {
	recordsQuery
	Path                 string // of the partition's page
	Replicas             []replicaView
	Rows                 []recordView
	Losses               []acked.Loss // the latest
	MoreLosses           int
	Start, End           int64
	Outside              bool // the reader asks for an offset that is not within these
	Newest, Newer, Older string
}

type replicaView struct {
	logview.Replica
	Role   overview.Role
	Behind int64 // the leader's end
	Latest []commitlog.EpochEntry
}

type recordView struct {
	logview.Row
	Time          time.Time // zero if the record has none
	Chosen        bool
	Lost          bool // although it was acknowledged
	Open, Aborted bool
	Cells         []copyView
	Key, Value    field
	Headers       []headerView
	MoreHeaders   bool
}

type copyView struct {
	logview.Copy
	Watermark bool // the replica's high watermark is just above this record
	NewEpoch  bool // the replica's previous record has another leader epoch
}

type headerView struct {
	Name  string
	Value field
}

// At returns the address of the page that begins at an offset.
func (v *recordsView) At(offset int64) string { return v.link("offset", max(offset, 0)) }

// Below returns the address of the page that begins with the record before an offset.
func (v *recordsView) Below(offset int64) string { return v.link("top", max(offset-1, 0)) }

// AtEnd reports whether the reader has gone to the offset of the next record, as that of a group that has caught up.
func (v *recordsView) AtEnd() bool { return v.chosen == v.End }

// Form returns the address that the form is sent to.
func (v *recordsView) Form() string { return links{}.To(v.Path) + "#records" }

// HasMore reports whether the record's own page shows more of it.
func (v recordView) HasMore() bool {
	cutHeader := slices.ContainsFunc(v.Headers, func(h headerView) bool { return h.Value.isCut() })
	cut := v.Key.isCut() || v.Value.isCut() || cutHeader || v.MoreHeaders
	return cut && !v.Chosen
}

// Why tells why a batch is not shown, without the error code that a producer would get.
func (v recordView) Why() string {
	if e, ok := errors.AsType[*commitlog.Error](v.Err); ok {
		return e.Reason
	}
	return v.Err.Error()
}

func (v *recordsView) link(pairs ...any) string {
	return links{}.To(v.Path, append(pairs, "as", v.Format)...) + "#records"
}

// records returns a page of a partition's records, or nil if this dashboard shows none or the reader has gone.
// The result refers to no batch, since it outlives the request's slot.
func (s *Server) records(q *request, row overview.Row, now *overview.Summary, past *history.History, wanted recordsQuery) *recordsView {
	if s.o.Contents == nil {
		return nil
	}
	select {
	case s.recordSlots <- struct{}{}:
		defer func() { <-s.recordSlots }()
	case <-q.Context().Done():
		return nil
	}
	ids := slices.Compact(slices.Sorted(slices.Values(row.Replicas)))
	replicas, lead := make([]logview.Replica, len(ids)), slices.Index(ids, row.Leader)
	for n := range ids {
		i := (lead + 1 + n) % len(ids) // the leader is last, so that under load no follower seems ahead
		replicas[i] = s.o.Contents.Log(q.Context(), ids[i], row.Name(), wanted.Window)
	}
	page := logview.Compare(replicas, row.Leader, wanted.Window)
	v := &recordsView{recordsQuery: wanted, Path: "/partition/" + row.Name().String(), Start: page.Start, End: page.End,
		Outside: wanted.chosen >= page.End || wanted.Below <= page.Start}
	for _, r := range replicas {
		role := now.Refine(r.Broker, overview.RoleOf(r.Broker, row.Leader, row.ISR, now.Down(r.Broker)))
		view := replicaView{Replica: r.WithoutBatches(), Role: role, Latest: r.Epochs[max(len(r.Epochs)-pageEpochs, 0):]}
		if lead >= 0 && replicas[lead].Err == nil {
			view.Behind = max(replicas[lead].End-r.End, 0)
		}
		v.Replicas = append(v.Replicas, view)
	}
	losses := s.lostRecords(q, row.Name(), past)
	v.Losses, v.MoreLosses = losses[max(len(losses)-pageLosses, 0):], max(len(losses)-pageLosses, 0)
	for _, r := range page.Rows {
		record := wanted.show(r, replicas)
		record.Lost = r.Diverged && slices.ContainsFunc(losses, func(l acked.Loss) bool {
			return !l.Merged && l.FirstOffset <= r.Offset && r.Offset <= l.LastOffset && r.Epoch < l.Election.LeaderEpoch
		})
		v.Rows = append(v.Rows, record)
	}
	if wanted.Below != logview.Newest {
		v.Newest = v.link()
	}
	if page.Newer >= 0 {
		v.Newer = v.link("top", page.Newer)
	}
	if page.Older >= 0 {
		v.Older = v.link("top", page.Older)
	}
	return v
}

// lostRecords returns a partition's lost records, without those of a deleted topic that had the same name.
func (s *Server) lostRecords(q *request, tp kafka.TopicPartition, past *history.History) []acked.Loss {
	var deleted time.Time
	for _, p := range past.Periods {
		if p.Deleted {
			deleted = p.Time
		}
	}
	return slices.DeleteFunc(s.o.Contents.Losses(q.Context(), tp), func(l acked.Loss) bool { return l.Election.Time.Before(deleted) })
}

func (w recordsQuery) show(r logview.Row, replicas []logview.Replica) recordView {
	v, limit, headers := recordView{Row: r, Chosen: r.Offset == w.chosen}, listedBytes, listedHeaders
	v.Record = commitlog.Record{Offset: r.Offset, Timestamp: r.Timestamp} // its other fields would keep the whole batch in memory
	if v.Chosen {
		limit, headers = chosenBytes, chosenHeaders
	}
	if r.Timestamp >= 0 && r.Timestamp < endOfTime {
		v.Time = time.UnixMilli(r.Timestamp)
	}
	ended := false // a follower that lags has not seen the marker yet
	for i, c := range r.Copies {
		begins := func(e commitlog.EpochEntry) bool { return e.Start == r.Offset && e.Start > replicas[i].Start }
		v.Cells = append(v.Cells, copyView{c, c.Present && r.Offset+1 == replicas[i].HighWatermark, c.Present && slices.ContainsFunc(replicas[i].Epochs, begins)})
		ended, v.Aborted = ended || c.Present && !c.Open, v.Aborted || c.Aborted
	}
	v.Open, v.Key, v.Value = !ended, newField(r.Key, w.Format, limit/4), newField(r.Value, w.Format, limit)
	left := limit
	for i, h := range r.Headers {
		if v.MoreHeaders = left <= 0 || i == headers; v.MoreHeaders {
			break
		}
		header := headerView{shortened(h.Key), newField(h.Value, w.Format, limit/4)}
		v.Headers, left = append(v.Headers, header), left-len(header.Name)-len(header.Value.Text)
	}
	return v
}

// endOfTime is the year 10000 in milliseconds. A producer may send any number, but a browser can show no later date.
const endOfTime = 253402300800000
