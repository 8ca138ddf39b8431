package transcript

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
)

// appendValue writes all that a value holds, on one line. It calls no String method, since one may leave things out.
// It writes no names of types or of private fields, which a refactoring may change.
func appendValue(b []byte, v reflect.Value) []byte {
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer, reflect.Slice, reflect.Map, reflect.Func:
		if v.IsNil() {
			return append(b, "nil"...)
		}
	}
	switch {
	case v.CanInt():
		return strconv.AppendInt(b, v.Int(), 10)
	case v.CanUint():
		return strconv.AppendUint(b, v.Uint(), 10)
	case v.CanFloat():
		return strconv.AppendFloat(b, v.Float(), 'g', -1, 64)
	}
	switch v.Kind() {
	case reflect.Bool:
		return strconv.AppendBool(b, v.Bool())
	case reflect.String:
		return appendText(b, v.String())
	case reflect.Func:
		return append(b, "func"...)
	case reflect.Pointer:
		return appendValue(b, v.Elem())
	case reflect.Interface:
		return appendInterface(b, v)
	case reflect.Slice, reflect.Array:
		return appendList(b, v)
	case reflect.Map:
		return appendMap(b, v)
	case reflect.Struct:
		return appendStruct(b, v)
	}
	panic(fmt.Sprintf("a transcript cannot show a %s", v.Type()))
}

// appendText quotes a string. Backquotes keep JSON readable, and are much faster than escaping.
func appendText(b []byte, s string) []byte {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' || s[i] == '`' {
			return strconv.AppendQuote(b, s)
		}
	}
	b = append(b, '`')
	b = append(b, s...)
	return append(b, '`')
}

func appendInterface(b []byte, v reflect.Value) []byte {
	if v.CanInterface() {
		switch value := v.Interface().(type) {
		case error:
			return appendText(append(b, "error:"...), value.Error())
		case events.Event:
			b = append(b, value.Name()...)
		case control.Request:
			b = append(b, value.Kind().String()...)
		}
	}
	return appendValue(b, v.Elem())
}

func appendList(b []byte, v reflect.Value) []byte {
	if v.Type() == reflect.TypeFor[[]byte]() {
		return appendText(b, string(v.Bytes()))
	}
	b = append(b, '[')
	for i := range v.Len() {
		if i > 0 {
			b = append(b, ' ')
		}
		b = appendValue(b, v.Index(i))
	}
	return append(b, ']')
}

func appendMap(b []byte, v reflect.Value) []byte {
	entries := make([][]byte, 0, v.Len())
	start := len(b)
	for key, value := range v.Seq2() {
		b = append(appendValue(b, key), ':')
		b = appendValue(b, value)
		entries = append(entries, bytes.Clone(b[start:]))
		b = b[:start]
	}
	slices.SortFunc(entries, bytes.Compare)
	b = append(b, "map["...)
	b = append(b, bytes.Join(entries, []byte(" "))...)
	return append(b, ']')
}

// appendStruct leaves out exported fields that are zero.
func appendStruct(b []byte, v reflect.Value) []byte {
	if v.Type() == reflect.TypeFor[time.Time]() {
		return v.Interface().(time.Time).UTC().AppendFormat(b, time.RFC3339Nano)
	}
	b = append(b, '{')
	start := len(b)
	for i, label := range labelsOf(v.Type()) {
		field := v.Field(i)
		if label != "" && field.IsZero() {
			continue
		}
		if len(b) > start {
			b = append(b, ' ')
		}
		b = appendValue(append(b, label...), field)
	}
	return append(b, '}')
}

var labels = map[reflect.Type][]string{} // guarded by mu

// labelsOf returns what precedes the value of each field.
func labelsOf(t reflect.Type) []string {
	list, ok := labels[t]
	if !ok {
		list = make([]string, t.NumField())
		for i := range list {
			if field := t.Field(i); field.IsExported() {
				list[i] = field.Name + ":"
			}
		}
		labels[t] = list
	}
	return list
}
