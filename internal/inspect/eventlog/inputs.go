package eventlog

import (
	"encoding/json"
	"errors"
	"reflect"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
)

// encodeInput returns an event's fields, except for functions and zero values.
func encodeInput(ev events.Event) (data json.RawMessage, err error) {
	if a, ok := answerOf(ev); ok {
		return json.Marshal(a)
	}
	v := reflect.ValueOf(ev)
	if v.Kind() != reflect.Struct {
		return json.Marshal(ev)
	}
	fields := map[string]json.RawMessage{}
	for field, value := range v.Fields() {
		if !field.IsExported() || value.Kind() == reflect.Func || value.IsZero() {
			continue
		}
		if fields[field.Name], err = marshalRedacted(value.Interface()); err != nil {
			return nil, err
		}
	}
	return json.Marshal(fields)
}

// decodeInput rebuilds an event of type t. Its callbacks do nothing.
func decodeInput(t reflect.Type, data json.RawMessage) (events.Event, error) {
	v := reflect.New(t).Elem()
	zero := v.Interface().(events.Event)
	if a, ok := answerOf(zero); ok {
		err := json.Unmarshal(data, &a)
		return a.event(zero), err
	}
	if err := json.Unmarshal(data, v.Addr().Interface()); err != nil {
		return nil, err
	}
	for field, value := range v.Fields() {
		if value.Kind() == reflect.Func {
			value.Set(reflect.MakeFunc(field.Type, func([]reflect.Value) []reflect.Value { return nil }))
		}
	}
	return v.Interface().(events.Event), nil
}

// freezeAbout encodes an event's content in place, since its memory belongs to the event's sender.
func (e *Event) freezeAbout(about *any) {
	if *about != nil {
		data, err := marshalRedacted(*about)
		*about, e.err = data, errors.Join(e.err, err)
		e.aboutSize += len(data)
	}
}
