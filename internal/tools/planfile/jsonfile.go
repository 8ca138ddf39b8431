package planfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/zkcontroller/zkcontroller/internal/base/jsonerr"
)

// jsonFile is one of the files of Kafka's tools. They are edited by hand and may
// have thousands of lines, so every error names its line and column.
type jsonFile struct {
	name string
	form string // a short valid file, for messages
	text []byte // UTF-8
	errs []error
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
		return nil, fileErrorf(invalidJSON, "%s is binary, UTF-32, or UTF-16 without a byte order mark; save it as UTF-8", name)
	case len(bytes.TrimSpace(text)) == 0:
		return nil, fileErrorf(invalidJSON, "%s is empty; the form is %s", name, form)
	}
	return &jsonFile{name: name, form: form, text: text}, nil
}

func (f *jsonFile) errorAt(offset int, format string, args ...any) *fileError {
	before := f.text[:min(max(offset, 0), len(f.text))]
	line, column := bytes.Count(before, []byte("\n")), utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:])
	return fileErrorf(invalidJSON, "%s:%d:%d: %v", f.name, line+1, column+1, fmt.Errorf(format, args...))
}

// document returns the fields of the one object that follows offset from.
func (f *jsonFile) document(from int) (map[string]jsonValue, error) {
	v, err := f.onlyValue(from)
	if err != nil {
		return nil, err
	}
	return f.fields(*v)
}

func (f *jsonFile) onlyValue(from int) (*jsonValue, error) {
	d := json.NewDecoder(bytes.NewReader(f.text[from:]))
	v, err := nextValue(d, from)
	if _, ok := errors.AsType[*json.SyntaxError](err); ok {
		at := from + jsonerr.Locate(f.text[from:])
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
		return &v, nil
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
		return nil, f.errorAt(v.at, "expected an object; the form is %s", f.form).as(wrongType, "plan")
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
			return nil, f.errorAt(value.at, "the field %.40q is given twice; keep one", name)
		}
		fields[name] = value
	}
	return fields, nil
}

// eachEntry calls do for every object of the document's list, which must have some.
// It returns the first error, and collects the errors of further entries in f.errs.
func (f *jsonFile) eachEntry(document map[string]jsonValue, list string, do func(jsonEntry) error) error {
	v, ok := document[list]
	if !ok {
		return fileErrorf(missingField, "%s has no field %q; the form is %s", f.name, list, f.form)
	}
	d := json.NewDecoder(bytes.NewReader(v.raw))
	if open, err := d.Token(); err != nil || open != json.Delim('[') {
		return f.errorAt(v.at, "%q must be a list; the form is %s", list, f.form).as(wrongType, "plan")
	}
	if !d.More() {
		return fileErrorf(emptyList, "%s names no %s", f.name, list)
	}
	for n := 1; d.More() && len(f.errs) < maxErrors; n++ {
		value, err := nextValue(d, v.at)
		if err != nil {
			return err
		}
		e := jsonEntry{file: f, number: n, at: value.at}
		if e.fields, err = f.fields(value); err == nil {
			err = do(e)
		} else if bad, ok := errors.AsType[*fileError](err); ok {
			bad.about = e.path()
		}
		if err != nil {
			f.errs = append(f.errs, err)
		}
	}
	return cmp.Or(f.errs...)
}

// jsonEntry is one object of a list. Fields that are not asked for are ignored,
// as in Kafka's tools.
type jsonEntry struct {
	file       *jsonFile
	number, at int
	fields     map[string]jsonValue
}

// errorf points at a field or, if that is missing, at the entry.
func (e jsonEntry) errorf(field, format string, args ...any) *fileError {
	return e.file.errorAt(cmp.Or(e.fields[field].at, e.at), "entry %d: %w", e.number, fmt.Errorf(format, args...)).as(wrongType, e.path())
}

func (e jsonEntry) path() string { return fmt.Sprintf("plan.partitions[%d]", e.number-1) }

// get decodes a required field; kind names its type for the user.
func (e jsonEntry) get(field, kind string, into any) error {
	v, ok := e.fields[field]
	if !ok {
		err := e.errorf(field, "%q is missing", field).as(missingField, e.path())
		for _, name := range slices.Sorted(maps.Keys(e.fields)) {
			if !slices.Contains([]string{"topic", "partition", "replicas", "log_dirs"}, name) {
				err.hint = e.errorf(name, "%.40q is unknown; is it meant to be %q?", name, field).as("unknown-field", e.path())
				break
			}
		}
		return err
	}
	if string(v.raw) == "null" || json.Unmarshal(v.raw, into) != nil {
		return e.errorf(field, "%q must be %s, not %.40s", field, kind, bytes.Join(bytes.Fields(v.raw), []byte(" ")))
	}
	return nil
}
