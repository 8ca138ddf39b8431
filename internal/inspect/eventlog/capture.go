package eventlog

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	// PlainRows is how many rows of each kind an event in a record file lists as JSON.
	PlainRows = 1000
	// maxPlainValue is the largest value that surely fits a line: JSON needs up to six bytes for one.
	maxPlainValue = 128 << 10
)

// Capture passes each event of c to sink, on the event loop. The Event may be encoded later on another goroutine.
// It lists up to plainRows rows of each kind, and packs the others. Call Capture before c handles events.
func Capture(c *controller.Controller, run string, plainRows int, sink func(*Event)) {
	c.SetRecordLimit(plainRows)
	c.SetTap(&capture{run: run, limit: plainRows, sink: sink, state: c.State()})
}

// capture is the controller.Tap that records.
type capture struct {
	run   string
	limit int
	sink  func(*Event)
	state *statemachine.Context
	event *Event
	pack  packer

	rangeNames int // how many more names the ranges of the event may have
}

func (c *capture) Begin(batch []events.Event) {
	e := &Event{Run: c.run, Type: reflect.TypeOf(batch[0]).Name()}
	c.event, c.rangeNames = e, maxRangeNames
	for i, ev := range batch {
		if answer, ok := ev.(events.LeaderAndISRResponse); ok {
			ev = shorten(answer, c.state, c.limit)
		}
		data, err := encodeInput(ev)
		e.err = errors.Join(e.err, err)
		if len(e.Inputs) == i && len(data) <= maxPlainValue {
			e.Inputs = append(e.Inputs, data)
		} else {
			c.pack.input(data)
		}
	}
}

func (c *capture) Handled(rec record.Record) {
	e := c.event
	rec.Reads, rec.OmittedReads, rec.Writes = e.Reads, e.OmittedReads, e.Writes
	rec.Requests = slices.Clone(rec.Requests) // Encode adds hashes, and other observers may keep the original
	e.Record, e.Packed, c.event = rec, c.pack.take(), nil
	orders := rec.WriteOrder
	for i := range e.Calls {
		if e.Calls[i].Op != "read" && len(orders) > 0 {
			e.Calls[i].Order, orders = orders[0], orders[1:]
		}
	}
	for i := range e.Clock {
		e.Clock[i] -= e.Time.UnixNano()
	}
	e.freezeAbout(&e.About)
	for i := range e.Together {
		e.freezeAbout(&e.Together[i].About)
	}
	c.sink(e)
}

func (c *capture) Decided(d record.Decision) {
	if len(c.event.Decisions) == c.limit {
		c.pack.decision(&d)
		return
	}
	d.Replicas, d.Before.ISR, d.After.ISR = slices.Clone(d.Replicas), slices.Clone(d.Before.ISR), slices.Clone(d.After.ISR)
	c.event.Decisions = append(c.event.Decisions, d)
}

func (c *capture) Sent(r control.Request) { c.event.sent = append(c.event.sent, r) }

func (c *capture) Time(now time.Time) time.Time {
	c.event.Clock = append(c.event.Clock, now.UnixNano())
	return now
}

func (c *capture) Rand(_, drawn int) int {
	c.event.Rand = append(c.event.Rand, drawn)
	return drawn
}

func (c *capture) UUID(drawn kafka.TopicID) kafka.TopicID {
	c.event.UUIDs = append(c.event.UUIDs, drawn.String())
	return drawn
}

func (c *capture) Store(s controller.Store) controller.Store { return capturedStore{c, s} }

type capturedStore struct {
	*capture
	store controller.Store
}

func (s capturedStore) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	nodes, err := s.store.Read(ctx, reads)
	e := s.event
	e.Calls = append(e.Calls, newCall("read", len(reads), 0, err))
	for i, r := range reads {
		n := zkpaths.Node{Code: unknown}
		if err == nil {
			n = nodes[i]
		}
		n.Data, _ = zkmeta.Redact(r.Path, n.Data)
		var folded int
		n.Children, folded = foldRanges(n.Children, s.rangeNames)
		s.rangeNames -= folded
		if e.OmittedReads == 0 && len(e.Reads) < s.limit && fitsJSON(n.Data, n.Children) {
			e.Reads = append(e.Reads, readRow(r, n))
		} else {
			e.OmittedReads++
			s.pack.read(&r, &n)
		}
	}
	return nodes, err
}

func (s capturedStore) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	out, err := s.store.Write(ctx, fence, writes)
	s.wrote(newCall("write", len(writes), fence, err), writes, out)
	return out, err
}

func (s capturedStore) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	out, err := s.store.Transact(ctx, writes)
	s.wrote(newCall("transact", len(writes), 0, err), writes, out)
	return out, err
}

func (c *capture) wrote(call Call, writes []zkpaths.Write, out []zkpaths.Outcome) {
	e := c.event
	e.Calls = append(e.Calls, call)
	for i, w := range writes {
		o := zkpaths.Outcome{Code: unknown}
		if call.Error == "" {
			o = out[i]
		}
		w.Data, _ = zkmeta.Redact(w.Path, w.Data)
		if e.OmittedWrites == 0 && len(e.Writes) < c.limit && fitsJSON(w.Data, nil) {
			e.Writes = append(e.Writes, writeRow(w, o))
		} else {
			e.OmittedWrites++
			c.pack.write(&w, &o)
		}
	}
}

// fitsJSON reports whether a line of JSON can hold a znode unchanged.
func fitsJSON(data []byte, children []string) bool {
	size := len(data)
	for _, name := range children {
		size += len(name) + 1
	}
	return size <= maxPlainValue && utf8.Valid(data)
}
