package eventlog

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Entry is one item of a record file. Exactly one of Header, Event, ISR, Announcement, Note, Gap and Warning is set.
type Entry struct {
	Line int    // where it ends, from 1
	Run  string // "" in form 1

	Header       *Header
	Event        *Event
	ISR          *ISRChange
	Announcement *Announcement
	Note         *Note
	Gap          int    // the number of events that were not recorded here
	Warning      string // why a line or an event was skipped
}

// maxEvent limits the lines of one event together, and its packed rows once they are unpacked.
const maxEvent int64 = 4 << 30

// Reader reads record files of either form, and joins the parts of events.
type Reader struct {
	in    *bufio.Reader
	err   error // of in, after the last line
	line  int
	torn  int              // the last line that was not a record
	open  map[string]Entry // events that await another part, by run
	sizes map[string]int64 // of their lines so far
	ready []Entry
}

// NewReader returns a Reader of in. To follow a growing file, pass a reader that waits at its end.
func NewReader(in io.Reader) *Reader {
	text := transform.NewReader(in, unicode.BOMOverride(transform.Nop))
	return &Reader{in: bufio.NewReaderSize(text, 64<<10), open: map[string]Entry{}, sizes: map[string]int64{}}
}

// Next returns the next entry, or io.EOF. Damaged lines yield warnings, not errors.
func (r *Reader) Next() (Entry, error) {
	for len(r.ready) == 0 {
		line, err := r.readLine()
		if err == nil {
			r.line++
			line = bytes.TrimPrefix(line, byteOrderMark) // of a later file, if several were joined
			if err := checkFirstLine(line); r.line == 1 && err != nil {
				return Entry{}, err
			}
			if err := r.parse(bytes.TrimSpace(line)); err != nil {
				r.torn = r.line
				r.ready = append(r.ready, Entry{Line: r.line, Warning: "the line is cut off or damaged: " + err.Error()})
			}
			continue
		}
		if err != io.EOF {
			return Entry{}, err
		}
		if len(r.open) == 0 {
			return Entry{}, io.EOF
		}
		for _, run := range slices.Sorted(maps.Keys(r.open)) {
			r.abandon(run)
		}
	}
	e := r.ready[0]
	r.ready = slices.Delete(r.ready, 0, 1)
	return e, nil
}

func (r *Reader) parse(line []byte) error {
	if len(line) == 0 {
		return nil
	}
	if len(line) > blockSize && bytes.Count(line, []byte("{")) > len(line)/8 {
		return errors.New("it consists of empty rows") // which take 50 times their size
	}
	var l struct {
		Event
		Form int    `json:"record"`
		Gap  int    `json:"gap"`
		Note string `json:"note"`
	}
	err := json.Unmarshal(line, &l)
	e := Entry{Line: r.line, Run: l.Run}
	ofLeader := l.Record.Event == "IsrChange" || l.Record.Event == ProposalEvent
	switch {
	case ofLeader && l.Seq == 0: // its cause is text, so err is set
		err = json.Unmarshal(line, &e.ISR)
		if err == nil && e.ISR.Kind() != e.ISR.Event {
			err = errors.New(`its "event" does not match its "result"`)
		}
	case err != nil:
	case l.Record.Event == AnnouncementEvent && l.Seq == 0:
		err = json.Unmarshal(line, &e.Announcement)
	case l.Note != "" && l.Seq == 0:
		err = json.Unmarshal(line, &e.Note)
	case l.Form > 0:
		err = json.Unmarshal(line, &e.Header)
	case l.Gap > 0:
		e.Gap = l.Gap
	case l.Seq > 0:
		e.Event = &l.Event
		return r.join(e, int64(len(line)))
	default:
		err = errors.New(`it has none of the fields "record", "seq" and "gap"`)
	}
	if err == nil {
		r.ready = append(r.ready, e)
	}
	return err
}

// join adds a part to its event, which is ready after the last part.
func (r *Reader) join(e Entry, size int64) error {
	if part := e.Event; part.Part == 0 {
		r.abandon(e.Run)
		part.Part = 1
	} else {
		e.Event = r.open[e.Run].Event
		if e.Event == nil || e.Event.Seq != part.Seq || e.Event.Part+1 != part.Part {
			return fmt.Errorf("part %d of event %d lacks the part before it", part.Part, part.Seq)
		}
		size += r.sizes[e.Run]
		if size > maxEvent {
			r.forget(e.Run)
			return fmt.Errorf("event %d is larger than %d GiB", part.Seq, maxEvent>>30)
		}
		e.Event.extend(part)
	}
	if e.Event.More {
		r.open[e.Run], r.sizes[e.Run] = e, size
		return nil
	}
	r.forget(e.Run)
	e.Event.Part = 0
	if err := e.Event.unpack(); err != nil {
		return fmt.Errorf("the packed rows of event %d: %w", e.Event.Seq, err)
	}
	if err := e.Event.unfoldRanges(); err != nil {
		return fmt.Errorf("event %d: %w", e.Event.Seq, err)
	}
	r.ready = append(r.ready, e)
	return nil
}

// abandon drops a run's unfinished event, with a warning unless a damaged line has already caused one.
func (r *Reader) abandon(run string) {
	if e, ok := r.open[run]; ok && r.torn < e.Line {
		r.ready = append(r.ready, Entry{Line: e.Line, Run: run, Warning: fmt.Sprintf("event %d is cut off after part %d", e.Event.Seq, e.Event.Part)})
	}
	r.forget(run)
}

func (r *Reader) forget(run string) {
	delete(r.open, run)
	delete(r.sizes, run)
}

func (e *Event) extend(part *Event) {
	e.Part, e.More = part.Part, part.More
	e.Together = append(e.Together, part.Together...)
	e.Reads = append(e.Reads, part.Reads...)
	e.Writes = append(e.Writes, part.Writes...)
	e.Transitions = append(e.Transitions, part.Transitions...)
	e.Requests = append(e.Requests, part.Requests...)
	e.Problems = append(e.Problems, part.Problems...)
	e.Decisions = append(e.Decisions, part.Decisions...)
	e.Inputs = append(e.Inputs, part.Inputs...)
	e.Calls = append(e.Calls, part.Calls...)
	e.Clock = append(e.Clock, part.Clock...)
	e.Rand = append(e.Rand, part.Rand...)
	e.UUIDs = append(e.UUIDs, part.UUIDs...)
	e.Packed = append(e.Packed, part.Packed...)
}
