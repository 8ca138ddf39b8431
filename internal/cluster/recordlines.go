package cluster

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/controller"
)

const (
	maxRecordLine = 1 << 20
	// maxRecordRow leaves room for the fields that every line of an event repeats.
	maxRecordRow = maxRecordLine - 1024
	// rowWeight is roughly the memory of a row without its strings.
	rowWeight = 128
)

// recordLine is an event in the file. Every line names its run, since several
// processes may append at the same time.
type recordLine struct {
	controller.Record
	Run  string `json:"run"`
	Part int    `json:"part,omitempty"` // from 2 on
}

// encode emits the event in as many lines as its rows need.
func (l recordLine) encode(emit func([]byte) error) error {
	p := linePacker{emit: emit, sequel: recordLine{Run: l.Run, Part: 1,
		Record: controller.Record{Seq: l.Seq, Time: l.Time, Event: l.Event, Active: l.Active, Epoch: l.Epoch}}}
	head := l
	head.Together, head.Reads, head.Writes, head.Transitions, head.Requests = nil, nil, nil, nil, nil
	p.open(head)
	packRows(&p, "together", l.Together)
	packRows(&p, "reads", l.Reads)
	packRows(&p, "writes", l.Writes)
	packRows(&p, "transitions", l.Transitions)
	packRows(&p, "requests", l.Requests)
	if p.err != nil {
		return p.err
	}
	return emit(append(p.line, '}'))
}

// linePacker fills lines with the rows of one event.
type linePacker struct {
	emit   func([]byte) error
	sequel recordLine // how further lines begin
	line   []byte     // a JSON object without its closing brace
	err    error
}

func (p *linePacker) open(head recordLine) {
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
			first = true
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

// marshal encodes a struct. If no line could hold it, its large fields are left
// out and named under "cut".
func (p *linePacker) marshal(v any) (data []byte) {
	if p.err != nil {
		return nil
	}
	if data, p.err = json.Marshal(v); len(data) <= maxRecordRow {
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

// recordWeight estimates the memory that a record and its rows hold.
func recordWeight(rec controller.Record) int {
	n := 4 * rowWeight
	add := func(name string, text *string, list []string) {
		n += rowWeight + len(name)
		if text != nil {
			n += len(*text)
		}
		for _, s := range list {
			n += 16 + len(s)
		}
	}
	for _, r := range rec.Reads {
		add(r.Path, r.Data, r.Children)
	}
	for _, w := range rec.Writes {
		add(w.Path, w.Data, nil)
	}
	for _, t := range rec.Transitions {
		add(t.Who, &t.Error, nil)
	}
	for _, r := range rec.Requests {
		add(r.Kind, nil, r.Partitions)
	}
	return n
}
