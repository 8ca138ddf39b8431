package snapshot

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/zkcontroller/zkcontroller/internal/base/jsonerr"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// line is a znode in a snapshot file (docs/formats.md#snapshots).
type line struct {
	Path       string          `json:"path"`
	Czxid      Hex             `json:"czxid,omitzero"`
	Mzxid      *Hex            `json:"mzxid,omitzero"` // nil: Czxid
	Version    int32           `json:"version,omitzero"`
	Owner      Hex             `json:"owner,omitzero"`
	Mtime      int64           `json:"mtime,omitzero"`
	Unreadable string          `json:"unreadable,omitzero"`
	LeftOut    []string        `json:"left_out,omitempty"`
	Text       *string         `json:"text,omitzero"`
	Base64     []byte          `json:"base64,omitzero"`
	JSON       json.RawMessage `json:"json,omitzero"`
}

// encodeLine appends the line for z to buf.
func encodeLine(buf *bytes.Buffer, z zkmeta.Znode, leftOut []string) error {
	l := line{Path: z.Path, Czxid: Hex(z.Stat.Czxid), Version: z.Stat.Version, Owner: Hex(z.Stat.EphemeralOwner), Mtime: z.Stat.Mtime, LeftOut: leftOut}
	if z.Stat.Mzxid != z.Stat.Czxid {
		l.Mzxid = new(Hex(z.Stat.Mzxid))
	}
	if z.Code != zkpaths.OK {
		l.Unreadable = z.Code.String()
	}
	inline := false
	switch {
	case z.Data == nil:
	case !utf8.Valid(z.Data):
		l.Base64 = z.Data
	case canInline(z.Data):
		inline = true
	default:
		l.Text = new(string(z.Data))
	}
	enc := json.NewEncoder(buf)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(&l); err != nil || !inline {
		return err
	}
	// The encoder would compact the payload.
	buf.Truncate(buf.Len() - len("}\n"))
	buf.WriteString(`,"json":`)
	buf.Write(z.Data)
	buf.WriteString("}\n")
	return nil
}

// canInline reports whether data reads back unchanged as a JSON value in a line.
func canInline(data []byte) bool {
	if len(data) < 2 || bytes.IndexByte(data, '\n') >= 0 || bytes.IndexByte(data, '\r') >= 0 {
		return false
	}
	if ends := string([]byte{data[0], data[len(data)-1]}); ends != "{}" && ends != "[]" {
		return false
	}
	const maxNesting = 10000 // of package json; the line adds one level
	return json.Valid(data) && (len(data) < 2*maxNesting || json.Valid(fmt.Appendf(nil, "[%s]", data)))
}

func decodeLine(text []byte) (zkmeta.Znode, error) {
	var l line
	if err := json.Unmarshal(text, &l); err != nil {
		return zkmeta.Znode{}, explainLine(text, err)
	}
	z := zkmeta.Znode{Path: l.Path, Data: l.Base64,
		Stat: zkpaths.Stat{Czxid: int64(l.Czxid), Mzxid: int64(l.Czxid), Version: l.Version, EphemeralOwner: int64(l.Owner), Mtime: l.Mtime}}
	if l.Mzxid != nil {
		z.Stat.Mzxid = int64(*l.Mzxid)
	}
	switch {
	case l.JSON != nil && l.Text != nil, l.Base64 != nil && (l.JSON != nil || l.Text != nil):
		return z, errors.New("the znode has more than one of json, text and base64")
	case l.JSON != nil:
		z.Data = l.JSON
	case l.Text != nil:
		z.Data = []byte(*l.Text)
	}
	if l.Unreadable == zkpaths.NoAuth.String() {
		z.Code = zkpaths.NoAuth
	} else if l.Unreadable != "" {
		z.Code = zkpaths.Failed
	}
	return z, checkPath(z.Path)
}

func checkPath(p string) error {
	if !path.IsAbs(p) || path.Clean(p) != p || strings.ContainsFunc(p, unicode.IsControl) {
		return fmt.Errorf("%.80q is not a znode path", p)
	}
	if strings.Count(p, "/") > maxDepth {
		return limitError(fmt.Sprintf("%.80q is nested more than %d deep", p, maxDepth))
	}
	return nil
}

// explainLine is explainJSON for a text that is still at hand, so that a syntax error gets its position.
func explainLine(text []byte, err error) error {
	if _, ok := err.(*json.SyntaxError); ok {
		return fmt.Errorf("not valid JSON: %v", jsonerr.Explain(text, err))
	}
	return explainJSON(err)
}

// explainJSON words a decoding error without the names of Go types.
func explainJSON(err error) error {
	if e, ok := errors.AsType[base64.CorruptInputError](err); ok { // first, since a type error wraps it
		return e
	}
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if e.Field == "" {
			return fmt.Errorf("found a JSON %s instead of an object", e.Value)
		}
		return fmt.Errorf("the field %q cannot be a JSON %s", jsonerr.Field(e), e.Value)
	}
	if _, ok := err.(*json.SyntaxError); ok { // if it is wrapped, it has been explained
		return fmt.Errorf("not valid JSON: %w", err)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the file is cut off")
	}
	return err
}

// isEventLog recognizes the header, the events and the ISR changes of --event-log.
func isEventLog(line []byte) bool {
	var fields struct{ Record, Event json.RawMessage }
	return json.Unmarshal(line, &fields) == nil && (fields.Record != nil || fields.Event != nil)
}

// readLines reads what Write wrote.
func readLines(name string, r io.Reader) (*zkmeta.Tree, Header, error) {
	l := newLoader(r)
	in := bufio.NewScanner(l)
	in.Buffer(make([]byte, 64<<10), math.MaxInt) // the loader has the limit
	number := 1
	fail := func(err error) (*zkmeta.Tree, Header, error) {
		if in.Err() != nil {
			err = in.Err()
		}
		return nil, Header{}, fmt.Errorf("%s:%d: %w", name, number, withRemedy(err, "copy or save the snapshot again"))
	}
	var h Header
	in.Scan()
	switch err := json.Unmarshal(in.Bytes(), &h); {
	case h.Version > formatVersion:
		return nil, Header{}, fmt.Errorf("%s:1: snapshot format %d is newer than format %d; use a newer zkcontroller", name, h.Version, formatVersion)
	case err != nil:
		return fail(explainLine(in.Bytes(), err))
	case h.Version < 1 && isEventLog(in.Bytes()):
		return nil, Header{}, fmt.Errorf("%s:1: this is an event log, not a snapshot; give it to `timeline show` or `dashboard --event-log`, or use a file from `snapshot save`", name)
	case h.Version < 1:
		return nil, Header{}, fmt.Errorf("%s:1: the first line has no format version; use a file from `snapshot save`", name)
	}
	t, seen := l.tree, make(map[string]int, min(max(h.Nodes, 0), 1<<18))
	t.NoStats = h.NoStats
	for in.Scan() {
		if number++; len(bytes.TrimSpace(in.Bytes())) == 0 {
			continue
		}
		z, common := decodeCommonLine(in.Bytes())
		if !common {
			var err error
			if z, err = decodeLine(in.Bytes()); err != nil {
				return fail(err)
			}
		}
		if first := seen[z.Path]; first != 0 {
			return fail(fmt.Errorf("%s is already on line %d", z.Path, first))
		}
		seen[z.Path] = number
		if err := l.put(z); err != nil {
			return fail(err)
		}
	}
	if in.Err() != nil || len(seen) < h.Nodes {
		return fail(fmt.Errorf(`the file ends after %d znodes, but line 1 says "nodes":%d`, len(seen), h.Nodes))
	}
	return t, h, nil
}
