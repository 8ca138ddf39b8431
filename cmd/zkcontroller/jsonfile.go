package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// jsonFile is one of the files of Kafka's tools. They are edited by hand and may
// have thousands of lines, so every error names its line and column.
type jsonFile struct {
	name string
	form string // a short valid file, for messages
	text []byte // UTF-8
}

// jsonValue is a value and its offset in the file. A missing field has no raw.
type jsonValue struct {
	raw json.RawMessage
	at  int
}

// newJSONFile accepts UTF-8, and UTF-16 with a byte order mark as PowerShell writes it.
func newJSONFile(name, form string, data []byte) (*jsonFile, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	switch {
	case err != nil, bytes.IndexByte(text, 0) >= 0:
		return nil, usageError("%s is binary, UTF-32, or UTF-16 without a byte order mark; save it as UTF-8", name)
	case len(bytes.TrimSpace(text)) == 0:
		return nil, usageError("%s is empty; the form is %s", name, form)
	}
	return &jsonFile{name, form, text}, nil
}

func (f *jsonFile) errorAt(offset int, format string, args ...any) error {
	before := f.text[:min(max(offset, 0), len(f.text))]
	line, column := bytes.Count(before, []byte("\n")), utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:])
	return usageError("%s:%d:%d: %w", f.name, line+1, column+1, fmt.Errorf(format, args...))
}

// document returns the fields of the one object that follows offset from.
func (f *jsonFile) document(from int) (map[string]jsonValue, error) {
	d := json.NewDecoder(bytes.NewReader(f.text[from:]))
	v, err := nextValue(d, from)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		at := max(from+int(syntax.Offset)-1, 0)
		r, _ := utf8.DecodeRune(f.text[at:])
		if (r == '}' || r == ']') && bytes.HasSuffix(bytes.TrimSpace(f.text[:at]), []byte(",")) {
			return nil, f.errorAt(at, "JSON allows no comma before %q; remove it", r)
		}
		return nil, f.errorAt(at, "not valid JSON: unexpected %q; the form is %s", r, f.form)
	}
	if err != nil {
		return nil, f.errorAt(len(f.text), "the file ends before the JSON does; it is cut off, or a bracket is missing")
	}
	switch rest := bytes.TrimLeft(f.text[v.at+len(v.raw):], " \t\r\n"); {
	case len(rest) == 0:
		return f.fields(v)
	case bytes.IndexByte(rest, '{') >= 0:
		return nil, f.errorAt(len(f.text)-len(rest), "the file has two plans; keep one")
	default:
		return nil, f.errorAt(len(f.text)-len(rest), "text follows the JSON; remove it")
	}
}

// nextValue reads a value from a decoder whose input begins at offset base.
func nextValue(d *json.Decoder, base int) (jsonValue, error) {
	var raw json.RawMessage
	err := d.Decode(&raw)
	return jsonValue{raw, base + int(d.InputOffset()) - len(raw)}, err
}

// fields splits an object. A repeated field is refused, since either may be meant.
func (f *jsonFile) fields(v jsonValue) (map[string]jsonValue, error) {
	d := json.NewDecoder(bytes.NewReader(v.raw))
	if open, err := d.Token(); err != nil || open != json.Delim('{') {
		return nil, f.errorAt(v.at, "expected an object; the form is %s", f.form)
	}
	fields := map[string]jsonValue{}
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return nil, err
		}
		value, err := nextValue(d, v.at)
		if err != nil {
			return nil, err
		}
		name := strings.ToLower(fmt.Sprint(key))
		if _, ok := fields[name]; ok {
			return nil, f.errorAt(value.at, "the field %q is given twice; keep one", name)
		}
		fields[name] = value
	}
	return fields, nil
}

// eachEntry calls do for every object of the document's list, which must have some.
func (f *jsonFile) eachEntry(document map[string]jsonValue, list string, do func(jsonEntry) error) error {
	v, ok := document[list]
	if !ok {
		return usageError("%s has no field %q; the form is %s", f.name, list, f.form)
	}
	d := json.NewDecoder(bytes.NewReader(v.raw))
	if open, err := d.Token(); err != nil || open != json.Delim('[') {
		return f.errorAt(v.at, "%q must be a list; the form is %s", list, f.form)
	}
	if !d.More() {
		return usageError("%s names no %s", f.name, list)
	}
	for n := 1; d.More(); n++ {
		value, err := nextValue(d, v.at)
		if err != nil {
			return err
		}
		fields, err := f.fields(value)
		if err != nil {
			return err
		}
		if err := do(jsonEntry{f, n, value.at, fields}); err != nil {
			return err
		}
	}
	return nil
}

// jsonEntry is one object of a list. Fields that are not asked for are ignored,
// as in Kafka's tools.
type jsonEntry struct {
	file       *jsonFile
	number, at int
	fields     map[string]jsonValue
}

// errorf points at a field or, if that is missing, at the entry.
func (e jsonEntry) errorf(field, format string, args ...any) error {
	return e.file.errorAt(cmp.Or(e.fields[field].at, e.at), "entry %d: %w", e.number, fmt.Errorf(format, args...))
}

// get decodes a required field; kind names its type for the user.
func (e jsonEntry) get(field, kind string, into any) error {
	v, ok := e.fields[field]
	if !ok {
		return e.errorf(field, "%q is missing", field)
	}
	if string(v.raw) == "null" || json.Unmarshal(v.raw, into) != nil {
		return e.errorf(field, "%q must be %s, not %.40s", field, kind, bytes.Join(bytes.Fields(v.raw), []byte(" ")))
	}
	return nil
}
