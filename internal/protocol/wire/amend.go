package wire

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Amend makes f edit the response before it is sent. f runs on the connection's goroutine and
// gets the type that kmsg has for the response. If the request completes with Done, the
// connection is closed, since the client cannot be told in another way. A nil f drops the
// response: the connection is closed once the request has been carried out. Amend must be
// called before the request is answered.
func (r *Request) Amend(f func(kmsg.Response)) {
	r.amendments = &amendment{f, r.amendments}
}

// amendment is a list of edits, the latest first.
type amendment struct {
	edit func(kmsg.Response)
	next *amendment
}

// amended applies the request's amendments to a.
func (r *Request) amended(a answer) answer {
	switch {
	case r.amendments == nil:
		return a
	case a.kafka == nil:
		return answer{}
	case a.kafka.Key() != r.Key: // the Envelope was refused
		return a
	}
	a = r.plain(a)
	for m := r.amendments; m != nil && a.kafka != nil; m = m.next {
		if m.edit == nil {
			return answer{}
		}
		m.edit(a.kafka)
	}
	return a
}

// plain returns a with the type that kmsg has for the response, or one that closes the connection if that fails.
func (r *Request) plain(a answer) answer {
	if plain := r.Kafka.ResponseKind(); reflect.TypeOf(plain) != reflect.TypeOf(a.kafka) {
		body := a.kafka.AppendTo([]byte{})
		if body == nil {
			return answer{tooLong: true}
		}
		if readInto(plain, body) != nil {
			return answer{}
		}
		a.kafka = plain
	}
	return a
}
