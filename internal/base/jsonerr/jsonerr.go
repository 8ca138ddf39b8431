// Package jsonerr explains why JSON cannot be decoded. Use it for any JSON that people write, because the
// messages of encoding/json name Go's types, and change between releases.
package jsonerr

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"
)

// Explain rewords a syntax error or a type error from decoding text. It returns other errors as they are.
func Explain(text []byte, err error) error {
	if _, ok := errors.AsType[*json.SyntaxError](err); ok {
		at := Locate(text)
		if at == len(text) {
			return errors.New("unexpected end of JSON input")
		}
		r, _ := utf8.DecodeRune(text[at:])
		return fmt.Errorf("invalid character %q at byte %d", r, at+1)
	}
	e, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	err = fmt.Errorf("found a JSON %s where %s belongs", e.Value, describeType(e.Type))
	if field := Field(e); field != "" {
		return fmt.Errorf("%s: %w", field, err)
	}
	return err
}

// TrimMark removes one leading UTF-8 byte order mark. Kafka's parser skips it, but encoding/json refuses it.
func TrimMark(text []byte) []byte {
	return bytes.TrimPrefix(text, []byte("\ufeff"))
}

// Locate returns the offset of the first byte that keeps text from being one JSON value. If text is
// valid or only cut off, it returns len(text). In a malformed \u escape, it points to the escape's end.
func Locate(text []byte) int {
	d := json.NewDecoder(bytes.NewReader(text))
	err := d.Decode(new(json.RawMessage))
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		// The offset lies behind that byte's whole character.
		_, size := utf8.DecodeLastRune(text[:e.Offset])
		return int(e.Offset) - size
	}
	if err != nil {
		return len(text)
	}
	return len(text) - len(bytes.TrimLeft(text[d.InputOffset():], " \t\r\n"))
}

// Field returns the field of the outermost object in which the error lies, or "" if that object is
// at fault itself.
func Field(e *json.UnmarshalTypeError) string {
	field, _, _ := strings.Cut(e.Field, ".")
	return strings.ToLower(field) // it is spelled as in the text, in any case
}

func describeType(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return describeType(t.Elem())
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "a string"
	case reflect.Slice, reflect.Array:
		return "a list"
	case reflect.Map, reflect.Struct:
		return "an object"
	case reflect.Float32, reflect.Float64:
		return "a number"
	}
	if zero := reflect.Zero(t); zero.CanInt() || zero.CanUint() {
		return fmt.Sprintf("a whole number of at most %d bits", t.Bits())
	}
	return "another value"
}
