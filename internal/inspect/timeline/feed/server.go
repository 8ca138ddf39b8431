package feed

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Path is the route of the events.
const Path = "/api/v1/events"

const (
	pageEvents  = 1000
	pageChanges = 10_000 // a page ends with the event that reaches this many changes and transitions
)

// position follows the events of a page.
type position struct {
	Started time.Time `json:"started"` // changes when the process restarts
	Next    uint64    `json:"next"`    // the value of "after" for the next page
	Last    uint64    `json:"last"`    // the newest event
	Dropped uint64    `json:"dropped"` // events up to Next that were asked for but are gone
}

// Handler serves the events of a ring. The caller checks the Host header.
func Handler(ring *timeline.Ring) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		q, err := parseQuery(r.URL.Query())
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Cache-Control", "no-store")
		_ = writePage(bufio.NewWriter(w), ring, q) // the client is gone if this fails
	}
}

type query struct {
	after uint64
	limit int
	scope timeline.Scope
}

func parseQuery(values url.Values) (q query, err error) {
	if q.after, err = strconv.ParseUint(cmp.Or(values.Get("after"), "0"), 10, 64); err != nil {
		return q, errors.New(`after: give 0, or "next" of the previous page`)
	}
	if q.limit, err = strconv.Atoi(cmp.Or(values.Get("limit"), strconv.Itoa(pageEvents))); err != nil || q.limit < 1 || q.limit > pageEvents {
		return q, fmt.Errorf("limit: give 1 to %d", pageEvents)
	}
	q.scope.Topic = values.Get("topic")
	if values.Has("partition") {
		tp, err := kafka.ParseTopicPartition(values.Get("partition"))
		if err != nil || values.Has("topic") {
			return q, errors.New("partition: give a name such as orders-0, and no topic")
		}
		q.scope = timeline.ScopeOf(tp)
	}
	return q, nil
}

// writePage streams the changes, since one event may have hundreds of thousands.
func writePage(w *bufio.Writer, ring *timeline.Ring, q query) error {
	kept, last := ring.After(q.after, q.limit)
	at := position{Started: ring.Started(), Next: min(q.after, last), Last: last}
	encoder, changes := json.NewEncoder(w), 0
	w.WriteString(`{"events":[`)
	for i := 0; i < len(kept) && changes < pageChanges; i++ {
		e := kept[i].Event()
		e.List = kept[i].Transitions(q.scope)
		changes += len(e.Transitions)
		at.Next, at.Dropped = e.RingSeq, at.Dropped+e.RingSeq-at.Next-1
		head, err := json.Marshal(e)
		if err != nil {
			return err
		}
		if i > 0 {
			w.WriteString(",\n")
		}
		fmt.Fprintf(w, `%s,"changes":[`, head[:len(head)-1])
		separator := ""
		for c := range kept[i].Changes(q.scope) {
			w.WriteString(separator)
			if err := encoder.Encode(c); err != nil {
				return err
			}
			separator, changes = ",", changes+1
		}
		w.WriteString("]}")
	}
	tail, err := json.Marshal(at)
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "],%s\n", tail[1:])
	return w.Flush()
}
