package dashboard

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/history"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
)

const (
	streamBacklog = 1000 // events that a reader may be behind before it is told to fetch them
	streamChanges = 1000 // of one event; the others are counted
	heartbeat     = 15 * time.Second
)

// streamer writes server-sent events to one reader. It holds no lock while it writes, so a reader that stops
// reading holds up only its own goroutine.
type streamer struct {
	out   *bufio.Writer
	ring  *timeline.Ring
	after uint64 // the last event that the reader has, or was told that it missed
}

func (s *Server) stream(w http.ResponseWriter, r *http.Request) {
	last, _ := s.o.Events.Extent()
	after, err := strconv.ParseUint(cmp.Or(r.Header.Get("Last-Event-ID"), r.URL.Query().Get("after"), fmt.Sprint(last)), 10, 64)
	if err != nil {
		http.Error(w, "Last-Event-ID, after: give the ring_seq of the last event that you have", http.StatusBadRequest)
		return
	}
	if after > last {
		after = 0 // the number is from an earlier run of the process
	}
	defer s.audience.join()()
	w.Header().Set("Content-Type", "text/event-stream")
	out := &streamer{bufio.NewWriter(w), s.o.Events, after}
	fmt.Fprint(out.out, "retry: 1000\n\n")
	withEvents := r.URL.Query().Get("events") != "false"
	for {
		beat := s.beats.wait()
		if withEvents {
			out.events()
		}
		last, _ := s.o.Events.Extent()
		out.send("state", "", struct {
			Started time.Time `json:"started"`
			Last    uint64    `json:"last"`
		}{s.o.Events.Started(), last})
		if out.out.Flush() != nil || http.NewResponseController(w).Flush() != nil {
			return
		}
		select {
		case <-beat:
		case <-time.After(heartbeat):
		case <-r.Context().Done():
			return
		}
	}
}

// events sends what the reader does not have yet.
func (s *streamer) events() {
	kept, last := s.ring.After(s.after, streamBacklog)
	if last-s.after > streamBacklog {
		s.missed(last)
		return
	}
	for _, k := range kept {
		if k.Seq() > s.after+1 {
			s.missed(k.Seq() - 1)
		}
		e := k.Event()
		if e.List.Total() <= streamChanges {
			e.List = k.Transitions(timeline.Scope{})
		}
		for c := range k.Changes(timeline.Scope{}) {
			if len(e.Changes) < streamChanges {
				e.Changes = append(e.Changes, history.NewChange(c).Change)
			} else {
				e.Omitted++
			}
		}
		s.after = e.RingSeq
		s.send("timeline", fmt.Sprint(s.after), e)
	}
}

// missed tells the reader to fetch the events up to a number from /api/v1/events.
func (s *streamer) missed(upTo uint64) {
	s.send("missed", fmt.Sprint(upTo), struct {
		After uint64 `json:"after"`
		Last  uint64 `json:"last"`
	}{s.after, upTo})
	s.after = upTo
}

// send leaves errors to the writer's Flush.
func (s *streamer) send(event, id string, data any) {
	if id != "" {
		fmt.Fprintf(s.out, "id: %s\n", id)
	}
	fmt.Fprintf(s.out, "event: %s\ndata: ", event)
	_ = json.NewEncoder(s.out).Encode(data) // it ends the line
	fmt.Fprint(s.out, "\n")
}
