package groups_test

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
)

// records prints what the log has gained since the last call. It has a decoder of its own, which
// follows Kafka's schemas, so that a fault in the coordinator's codec cannot hide itself.
func (s *story) records() {
	log := s.site.log()
	var lines []string
	for b, err := range commitlog.Batches(log[s.printed:]) {
		if err != nil {
			s.t.Fatal(err)
		}
		if !b.Control() {
			eachRecord(b, func(key, value []byte) { lines = append(lines, s.record(key, value)) })
		}
	}
	s.printed = len(log)
	// Kafka writes neighbors of one kind in the order of a hash table.
	kind := func(line string) string { return strings.Fields(line)[0] }
	for len(lines) > 0 {
		n := 1
		for n < len(lines) && kind(lines[n]) == kind(lines[0]) {
			n++
		}
		for _, line := range bySubject(lines[:n]) {
			s.printf("log %s", line)
		}
		lines = lines[n:]
	}
}

// recordKinds has the records of the consumer protocol, by the number that starts their key.
var recordKinds = map[int16]struct {
	name       string
	keyStrings int
	value      func(*valueReader) string
}{
	3:  {"epoch", 1, (*valueReader).groupEpoch},
	4:  {"partitions", 1, nil}, // Kafka 4.4 writes only tombstones
	5:  {"member", 2, (*valueReader).member},
	6:  {"target-epoch", 1, (*valueReader).targetEpoch},
	7:  {"target", 2, (*valueReader).target},
	8:  {"current", 2, (*valueReader).current},
	16: {"pattern", 2, (*valueReader).pattern},
}

func (s *story) record(key, value []byte) string {
	k := kbin.Reader{Src: key}
	kind, ok := recordKinds[k.Int16()]
	if !ok {
		return times.ReplaceAllString(describeRecord(s.t, key, value), "$1=…")
	}
	line := kind.name
	for range kind.keyStrings {
		line += " " + k.String()
	}
	v := valueReader{kbin.Reader{Src: value}, s}
	if value == nil {
		line += ": tombstone"
	} else {
		line += fmt.Sprintf(": v%d %s", v.Int16(), kind.value(&v))
	}
	if !k.Ok() || !v.Ok() || len(k.Src)+len(v.Src) > 0 {
		s.t.Fatalf("key %x and value %x do not fit the schema: %s", key, value, line)
	}
	return line
}

type valueReader struct {
	kbin.Reader
	story *story
}

// tags prints tagged fields. No schema has a tag other than 0.
func (v *valueReader) tags(zero func(*valueReader) string) string {
	var line string
	tags := kmsg.ReadTags(&v.Reader)
	tags.Each(func(tag uint32, field []byte) {
		if tag == 0 && zero != nil {
			line += zero(&valueReader{kbin.Reader{Src: field}, v.story})
		} else {
			line += fmt.Sprintf(" tag%d=%x", tag, field)
		}
	})
	return line
}

func (v *valueReader) groupEpoch() string {
	return fmt.Sprint(v.Int32()) + v.tags(func(*valueReader) string { return " hash=…" })
}

func (v *valueReader) targetEpoch() string {
	return fmt.Sprint(v.Int32()) + v.tags(func(*valueReader) string { return " time=…" })
}

func (v *valueReader) member() string {
	return fmt.Sprintf("instance=%s rack=%s client=%s%s topics=%v pattern=%s rebalance=%d assignor=%s",
		v.nullable(), v.nullable(), v.CompactString(), v.CompactString(), v.names(), v.nullable(), v.Int32(), v.nullable()) + v.tags(nil)
}

func (v *valueReader) target() string { return v.assignment() + v.tags(nil) }

func (v *valueReader) current() string {
	return fmt.Sprintf("epoch=%d previous=%d state=%d has=%s revokes=%s", v.Int32(), v.Int32(), v.Int8(), v.assignment(), v.assignment()) + v.tags(nil)
}

func (v *valueReader) pattern() string {
	topics := v.names()
	v.Span(16)
	return fmt.Sprintf("topics=%v version=… time=…", topics) + v.tags(nil)
}

// assignment prints partitions, and after an @ the epochs in which they were assigned.
func (v *valueReader) assignment() string {
	var topics []string
	for range v.CompactArrayLen() {
		item := v.story.partitionsOf(v.Uuid(), v.numbers())
		topics = append(topics, item+v.tags(func(v *valueReader) string { return "@" + plusList(v.numbers()) }))
	}
	return set(topics)
}

func (v *valueReader) nullable() string { return text(v.CompactNullableString()) }

func (v *valueReader) names() (names []string) {
	for range v.CompactArrayLen() {
		names = append(names, v.CompactString())
	}
	return names
}

func (v *valueReader) numbers() (numbers []int32) {
	for range v.CompactArrayLen() {
		numbers = append(numbers, v.Int32())
	}
	return numbers
}
