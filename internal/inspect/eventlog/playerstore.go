package eventlog

import (
	"context"
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// checkCalls returns an error unless the calls account for all reads and writes, and those have valid codes.
func (e *Event) checkCalls() error {
	reads, writes := e.Reads, e.Writes
	for _, call := range e.Calls {
		if call.Rows < 0 {
			return errors.New(`one of its "calls" has a negative number of rows`)
		}
		for range call.Rows {
			var path, code string
			var found bool
			if call.Op == "read" {
				r, ok := shift(&reads)
				path, code, found = r.Path, r.Code, ok
			} else {
				w, ok := shift(&writes)
				path, code, found = w.Path, w.Code, ok
			}
			if !found {
				return errors.New(`it has fewer reads or writes than its "calls" count`)
			}
			if _, ok := parseCode(code); !ok && call.Error == "" {
				return fmt.Errorf("%s: %q is not a code such as ok, no-node or bad-version", path, code)
			}
		}
	}
	if len(reads)+len(writes) > 0 {
		return errors.New(`it has more reads or writes than its "calls" count`)
	}
	return nil
}

func (p *player) Read(_ context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	asked := make([]record.RecordedRead, len(reads))
	for i, r := range reads {
		asked[i] = readRow(r, zkpaths.Node{})
	}
	rows, err := playCall(p, Call{Op: "read"}, asked, &p.rest.Reads, readRows)
	return slicesx.Map(rows, nodeOf), err
}

func (p *player) Write(_ context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return p.write(Call{Op: "write", Fence: fence}, writes)
}

func (p *player) Transact(_ context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return p.write(Call{Op: "transact"}, writes)
}

func (p *player) write(call Call, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	asked := make([]record.RecordedWrite, len(writes))
	for i, w := range writes {
		w.Data, _ = zkmeta.Redact(w.Path, w.Data)
		asked[i] = writeRow(w, zkpaths.Outcome{})
	}
	rows, err := playCall(p, call, asked, &p.rest.Writes, writeRows)
	return slicesx.Map(rows, outcomeOf), err
}

// rowKind has what differs between playing reads and playing writes.
type rowKind[Row any] struct {
	same func(a, b Row) bool
	text func(Row) string
}

var (
	readRows  = rowKind[record.RecordedRead]{sameRead, readText}
	writeRows = rowKind[record.RecordedWrite]{sameWrite, writeText}
)

func sameRead(a, b record.RecordedRead) bool {
	return a.Op == b.Op && a.Path == b.Path && a.Watch == b.Watch
}

func sameWrite(a, b record.RecordedWrite) bool {
	return a.Op == b.Op && a.Path == b.Path && a.Expect == b.Expect &&
		(a.Data == nil) == (b.Data == nil) && (a.Data == nil || *a.Data == *b.Data)
}

// playCall compares a call with the next recorded one, and takes its rows from recorded. After a difference the
// record has no answers, so it ends the handler as the loss of the session would.
func playCall[Row any](p *player, call Call, asked []Row, recorded *[]Row, kind rowKind[Row]) ([]Row, error) {
	if len(p.rest.Calls) == 0 || (p.rest.Calls[0].Op == "read") != (call.Op == "read") {
		p.differ(p.position(0), p.recordedRow(0), rowText(asked, 0, kind.text))
		return nil, zkpaths.ErrSessionExpired
	}
	want := &p.rest.Calls[0]
	for i := 0; i < max(want.Rows, len(asked)) && p.difference == nil; i++ {
		if i >= min(want.Rows, len(asked)) || !kind.same(asked[i], (*recorded)[i]) {
			p.differ(p.position(i), p.recordedRow(i), rowText(asked, i, kind.text))
		}
	}
	if want.Op != call.Op || want.Fence != call.Fence {
		p.differ(p.position(0), callText(*want), callText(call))
	}
	if p.difference != nil {
		return nil, zkpaths.ErrSessionExpired
	}
	rows := (*recorded)[:len(asked)]
	*recorded, p.rest.Calls = (*recorded)[len(asked):], p.rest.Calls[1:]
	if want.Error == "" {
		return rows, nil
	}
	err := callError{want}
	if err.Is(context.Canceled) {
		p.cancel()
	}
	return nil, err
}

// position names row i of the next call.
func (p *player) position(i int) string {
	call := len(p.step.Event.Calls) - len(p.rest.Calls)
	return fmt.Sprintf("call %d to ZooKeeper, row %d", call+1, i+1)
}

// recordedRow describes row i of the next call.
func (p *player) recordedRow(i int) string {
	switch {
	case len(p.rest.Calls) == 0 || i >= p.rest.Calls[0].Rows:
		return nothing
	case p.rest.Calls[0].Op == "read":
		return readText(p.rest.Reads[i])
	}
	return writeText(p.rest.Writes[i])
}
