package wire

import (
	"bytes"
	"reflect"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// kmsg allocates while it decodes, and publishes no schema by which a request could be measured
// first. Its encoder reveals one: the fields of its structs are in wire order, and changing a field
// shows whether a version has it. Tagged fields are left out of a layout, since they state their size.

// layout says how a value is encoded in one version of a request.
type layout struct {
	form   form
	size   int      // of fixedForm
	parts  []layout // the fields of a struct, or the one element of an array or an optional struct
	detail bool     // the array describes its parent and is not answered element by element
}

type form uint8

const (
	fixedForm form = iota
	stringForm
	bytesForm
	arrayForm
	structForm
	optionalForm
)

// detailFields are the lists of brokers in the row of a partition.
var detailFields = []string{"Replicas", "NewISR", "NewEpochISR"}

var layouts sync.Map // by [2]int16{key, version}

// layoutOf returns the layout of the body of a request that kmsg knows.
func layoutOf(key, version int16) *layout {
	if known, ok := layouts.Load([2]int16{key, version}); ok {
		return known.(*layout)
	}
	req := kmsg.RequestForKey(key)
	req.SetVersion(version)
	l := probe{req}.layout(reflect.ValueOf(req).Elem())
	layouts.Store([2]int16{key, version}, &l)
	return &l
}

// probe finds layouts by changing parts of a request and encoding it.
type probe struct{ req kmsg.Request }

// layout returns the layout of v, which is a part of the request that its version has.
func (p probe) layout(v reflect.Value) layout {
	switch t := v.Type(); {
	case t.Kind() == reflect.String, t == reflect.TypeFor[*string]():
		return layout{form: stringForm}
	case t == reflect.TypeFor[[]byte]():
		return layout{form: bytesForm}
	case t.Kind() == reflect.Slice:
		vary(v, 1)
		return layout{form: arrayForm, parts: []layout{p.layout(v.Index(0))}}
	case t.Kind() == reflect.Pointer:
		vary(v, 1)
		return layout{form: optionalForm, parts: []layout{p.layout(v.Elem())}}
	case t.Kind() != reflect.Struct:
		return layout{form: fixedForm, size: int(t.Size())}
	}
	l := layout{form: structForm}
	for field, value := range v.Fields() {
		if field.Name == "UnknownTags" || field.Name == "Version" && v.Addr().Interface() == any(p.req) || !p.inline(value) {
			continue
		}
		part := p.layout(value)
		part.detail = slices.Contains(detailFields, field.Name)
		l.parts = append(l.parts, part)
	}
	return l
}

// inline reports whether the version has the field v, and not as a tagged field. A tagged field is
// omitted while it has its default, so its first change takes more bytes than its second.
func (p probe) inline(v reflect.Value) bool {
	if v.Kind() == reflect.Struct {
		return p.inline(v.Field(0))
	}
	original := reflect.New(v.Type()).Elem()
	original.Set(v)
	var encoded [3][]byte
	for n := range encoded {
		if n > 0 {
			vary(v, n)
		}
		encoded[n] = p.req.AppendTo(nil)
		v.Set(original)
	}
	optional := v.Kind() == reflect.Pointer && v.Type().Elem().Kind() == reflect.Struct
	return !bytes.Equal(encoded[0], encoded[1]) && (optional || len(encoded[1])-len(encoded[0]) == len(encoded[2])-len(encoded[1]))
}

// vary moves v away from its default by n: a number by that much, a string or an array by as many elements.
func vary(v reflect.Value, n int) {
	switch {
	case v.CanInt():
		v.SetInt(v.Int() + int64(n))
	case v.CanUint():
		v.SetUint(v.Uint() + uint64(n))
	case v.CanFloat():
		v.SetFloat(v.Float() + float64(n))
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.Kind() == reflect.String:
		v.SetString(v.String() + "xx"[:n])
	case v.Kind() == reflect.Array:
		vary(v.Index(0), n)
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		vary(v.Elem(), n)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			if row, ok := v.Index(i).Addr().Interface().(interface{ Default() }); ok {
				row.Default()
			}
		}
	}
}
