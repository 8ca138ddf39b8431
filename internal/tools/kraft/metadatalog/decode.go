package metadatalog

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Record is one metadata record.
type Record struct {
	Offset  int64
	Type    string // such as TOPIC_RECORD
	Version uint32
	Unknown bool // Kafka 3.9 has no such type or version
	Data    any  // a struct with Kafka's field names; nil if skipped or unknown
}

const frameVersion = 1

func decodeRecord(offset int64, value []byte) (Record, error) {
	d := &decoder{Reader: kbin.Reader{Src: value}}
	if frame := d.Uvarint(); d.Ok() && frame != frameVersion {
		return Record{Offset: offset, Type: "frame", Version: frame, Unknown: true}, nil
	}
	key := d.Uvarint()
	if d.version = d.Uvarint(); !d.Ok() {
		return Record{}, errors.New("not a metadata record")
	}
	t, known := recordTypes[key]
	if !known {
		t.name = fmt.Sprint("type ", key)
	}
	r := Record{Offset: offset, Type: t.name, Version: d.version, Unknown: !known || d.version > t.maxVersion}
	if r.Unknown || t.decode == nil {
		return r, nil
	}
	if r.Data = t.decode(d); !d.finished {
		d.tags(nil)
	}
	if !d.Ok() || d.badTag || len(d.Src) > 0 {
		return Record{}, fmt.Errorf("malformed %s version %d", r.Type, r.Version)
	}
	return r, nil
}

// decoder reads a message in Kafka's flexible encoding.
type decoder struct {
	kbin.Reader
	version  uint32
	finished bool // the tagged fields that end the message have been read
	badTag   bool
}

// array reads a compact array. It returns nil only for a null array or on failure.
func array[T any](d *decoder, element func() T) []T {
	n := d.Uvarint()
	if n == 0 {
		return nil
	}
	list := make([]T, 0, min(n-1, 16))
	for ; n > 1 && d.Ok(); n-- {
		list = append(list, element())
	}
	return list
}

func (d *decoder) broker() kafka.BrokerID { return kafka.BrokerID(d.Int32()) }
func (d *decoder) brokers() brokers       { return array(d, d.broker) }
func (d *decoder) uuids() []uuid          { return array(d, func() uuid { return d.Uuid() }) }

// tags reads a section of tagged fields and passes each to field, unless that is nil.
func (d *decoder) tags(field func(tag uint32, d *decoder)) {
	for n := d.Uvarint(); n > 0 && d.Ok(); n-- {
		tag := d.Uvarint()
		inner := decoder{Reader: kbin.Reader{Src: d.Span(int(d.Uvarint()))}}
		if field != nil {
			field(tag, &inner)
			d.badTag = d.badTag || !inner.Ok()
		}
	}
}

// finalTags is tags for the section that ends the message.
func (d *decoder) finalTags(field func(tag uint32, d *decoder)) {
	d.tags(field)
	d.finished = true
}

// taggedString reads a message whose only field is a string with tag 0.
func (d *decoder) taggedString() (s *string) {
	d.finalTags(func(tag uint32, d *decoder) {
		if tag == 0 {
			s = d.CompactNullableString()
		}
	})
	return s
}
