package eventlog

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
)

const (
	maxRecordLine = 1 << 20
	// maxRecordRow leaves room for the fields that every line of an event repeats.
	maxRecordRow = maxRecordLine - 1024
	// rowWeight is roughly the memory of a row without its strings.
	rowWeight = 128
)

// Encode emits the event in as many lines as its rows need, without newlines. Every line names its run, since several
// processes may append at the same time.
func (e *Event) Encode(emit func(line []byte) error) error {
	var h hasher
	for i, r := range e.sent {
		e.Requests[i].Hash = h.request(r)
	}
	p := linePacker{emit: emit, err: e.err, sequel: Event{Run: e.Run, Part: 1,
		Record: record.Record{Seq: e.Seq, Time: e.Time, Event: e.Event, Active: e.Active, Epoch: e.Epoch}}}
	if len(e.Packed) > 16 {
		p.line = make([]byte, 0, maxRecordLine) // cheaper than growing to it
	}
	p.json = json.NewEncoder(&p.row)
	head := Event{Record: e.Record, Run: e.Run, Txn: e.Txn, Type: e.Type, OmittedWrites: e.OmittedWrites}
	head.Together, head.Reads, head.Writes, head.Transitions, head.Requests, head.Problems = nil, nil, nil, nil, nil, nil
	p.open(head)
	packRows(&p, "together", e.Together)
	packRows(&p, "reads", e.Reads)
	packRows(&p, "writes", e.Writes)
	packRows(&p, "transitions", e.Transitions)
	packRows(&p, "requests", e.Requests)
	packRows(&p, "problems", e.Problems)
	packRows(&p, "decisions", e.Decisions)
	packRows(&p, "inputs", e.Inputs)
	packRows(&p, "calls", e.Calls)
	packRows(&p, "clock", e.Clock)
	packRows(&p, "rand", e.Rand)
	packRows(&p, "uuids", e.UUIDs)
	packRows(&p, "packed", e.Packed)
	if p.err != nil {
		return p.err
	}
	return emit(append(p.line, '}'))
}

// linePacker fills lines with the rows of one event.
type linePacker struct {
	emit   func([]byte) error
	sequel Event  // how further lines begin
	line   []byte // a JSON object without its closing brace
	row    bytes.Buffer
	json   *json.Encoder // writes to row
	err    error
}

func (p *linePacker) open(head Event) {
	if data := p.marshal(head); p.err == nil {
		p.line = append(p.line[:0], data[:len(data)-1]...)
	}
}

func packRows[T any](p *linePacker, key string, rows []T) {
	for i := range rows {
		row, first := p.marshal(&rows[i]), i == 0
		if p.err == nil && len(p.line)+len(row) > maxRecordRow {
			p.err = p.emit(append(p.line, `,"more":true}`...))
			p.sequel.Part++
			p.open(p.sequel)
			row, first = p.marshal(&rows[i]), true
		}
		if p.err != nil {
			return
		}
		if first {
			p.line = append(p.line, `,"`+key+`":[`...)
		} else {
			p.line[len(p.line)-1] = ',' // reopens the list
		}
		p.line = append(append(p.line, row...), ']')
	}
}

// marshal encodes a value; the result is valid until the next call. If no line could hold a struct, its large
// fields are left out and named under "cut".
func (p *linePacker) marshal(v any) (data []byte) {
	if p.err != nil {
		return nil
	}
	p.row.Reset()
	p.err = p.json.Encode(v)
	if data = bytes.TrimSpace(p.row.Bytes()); len(data) <= maxRecordRow {
		return data
	}
	var fields map[string]json.RawMessage
	if p.err = json.Unmarshal(data, &fields); p.err != nil {
		return nil
	}
	kept, cut := map[string]any{}, []string{}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if len(fields[name]) > maxRecordRow/(len(fields)+1) {
			cut = append(cut, name)
		} else {
			kept[name] = fields[name]
		}
	}
	kept["cut"] = cut
	data, p.err = json.Marshal(kept)
	return data
}

// Weight estimates the memory that a captured event holds.
func (e *Event) Weight() int {
	n := (4+len(e.Together)+len(e.Calls)+2*len(e.Decisions))*rowWeight + e.aboutSize
	for _, block := range e.Packed {
		n += len(block)
	}
	for _, input := range e.Inputs {
		n += len(input)
	}
	add := func(name string, text *string, list []string) {
		n += rowWeight + len(name)
		if text != nil {
			n += len(*text)
		}
		for _, s := range list {
			n += 16 + len(s)
		}
	}
	for _, r := range e.Reads {
		add(r.Path, r.Data, r.Children)
	}
	for _, w := range e.Writes {
		add(w.Path, w.Data, nil)
	}
	for _, t := range e.Transitions {
		add(t.Who, &t.Error, nil)
	}
	for _, p := range e.Problems {
		add(p.Subject, &p.Reason, []string{p.Remedy})
	}
	largest := 0 // requests share their partitions
	for _, r := range e.Requests {
		largest = max(largest, len(r.Partitions)+r.Omitted)
		add(r.Kind, nil, r.Partitions)
	}
	return n + 2*rowWeight*largest
}
