package brokers_test

import (
	"fmt"
	"go/token"
	"hash/crc32"
	"io"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// seededTranscript writes down each step: its event, replies, effects and log lines, and the deadline and Snapshot
// that follow. It shows no private name or field, which a refactoring may change.
type seededTranscript struct {
	output func(line string) // nil if nobody reads it
	dir    string            // differs from run to run

	logged []string                           // in this step
	states map[kafka.BrokerID]map[string]bool // the lines of each broker's last Snapshot
}

// A broker writes its checkpoint files in the order of a map, so an error may name any of them.
var seededCheckpointFile = regexp.MustCompile(`[a-z-]+-offset-checkpoint[\w.-]*`)

func (t *seededTranscript) write(line string) {
	if t.dir != "" && strings.Contains(line, t.dir) {
		line = strings.ReplaceAll(line, t.dir, "DIR")
		line = seededCheckpointFile.ReplaceAllString(line, "CHECKPOINT")
	}
	t.output(line)
}

func (t *seededTranscript) add(what string, values ...any) {
	if t.output != nil {
		t.write(seededLine("  "+what, values...))
	}
}

func (t *seededTranscript) beginStep(now time.Duration, id kafka.BrokerID, ev brokers.Event) {
	if t.output != nil {
		t.write(seededLine(fmt.Sprintf("step at %v of broker %d:", now, id), ev))
	}
}

// endStep shows only those parts of the state that have changed.
func (t *seededTranscript) endStep(deadline time.Time, state brokers.Snapshot) {
	if t.output == nil {
		return
	}
	slices.Sort(t.logged)
	for _, line := range t.logged {
		t.write(line)
	}
	t.logged = nil

	partitions := state.Partitions
	state.Partitions = nil
	lines := []string{seededLine("  state", len(partitions), state)}
	for _, p := range partitions {
		lines = append(lines, seededLine("  state", p))
	}
	current := map[string]bool{}
	for _, line := range lines {
		current[line] = true
		if !t.states[state.ID][line] {
			t.write(line)
		}
	}
	t.states[state.ID] = current
	t.add("deadline", deadline.UTC().Format(time.RFC3339Nano))
}

func (t *seededTranscript) logger() *logrus.Logger {
	return &logrus.Logger{Out: io.Discard, Formatter: t, Level: logrus.DebugLevel}
}

// Format implements logrus.Formatter.
func (t *seededTranscript) Format(e *logrus.Entry) ([]byte, error) {
	if t.output != nil {
		line := fmt.Sprintf("  log %s %q", e.Level, e.Message)
		for _, key := range slices.Sorted(maps.Keys(e.Data)) {
			line += fmt.Sprintf(" %s=%v", key, e.Data[key])
		}
		t.logged = append(t.logged, line)
	}
	return nil, nil
}

func seededLine(start string, values ...any) string {
	line := []byte(start)
	for _, value := range values {
		line = append(line, ' ')
		v := reflect.ValueOf(value)
		if v.Kind() == reflect.Struct {
			name := v.Type().Name()
			if !token.IsExported(name) { // the result of an effect
				line = append(line, "result"...)
				continue
			}
			line = append(line, name...)
		}
		line = seededAppend(line, v)
	}
	return string(line)
}

// seededAppend writes the exported fields of a value, except those that are zero.
func seededAppend(b []byte, v reflect.Value) []byte {
	switch v.Kind() {
	case reflect.Invalid:
		return append(b, "nil"...)
	case reflect.Func:
		return append(b, "func"...)
	case reflect.Pointer, reflect.Interface:
		return seededAppend(b, v.Elem())
	case reflect.Int, reflect.Int32, reflect.Int64:
		return strconv.AppendInt(b, v.Int(), 10)
	case reflect.Slice:
		if v.Type() == reflect.TypeFor[[]byte]() {
			return fmt.Appendf(b, "(%d bytes, CRC %x)", v.Len(), crc32.ChecksumIEEE(v.Bytes()))
		}
		b = append(b, '[')
		for i := range v.Len() {
			if i > 0 {
				b = append(b, ' ')
			}
			b = seededAppend(b, v.Index(i))
		}
		return append(b, ']')
	case reflect.Struct:
		return seededAppendStruct(b, v)
	}
	return fmt.Append(b, v) // it sorts a map
}

func seededAppendStruct(b []byte, v reflect.Value) []byte {
	switch v.Type() {
	case reflect.TypeFor[kafka.TopicPartition]():
		return fmt.Append(b, v)
	case reflect.TypeFor[control.Response](): // without its request
		response := v.Interface().(control.Response)
		return fmt.Appendf(b, "{%s %s %v}", response.Kind, response.Error, response.Errors)
	}
	b = append(b, '{')
	start := len(b)
	for i := range v.NumField() {
		field := v.Field(i)
		if !field.CanInterface() || field.IsZero() {
			continue
		}
		if len(b) > start {
			b = append(b, ' ')
		}
		b = append(b, v.Type().Field(i).Name...)
		b = seededAppend(append(b, ':'), field)
	}
	return append(b, '}')
}
