package actions

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// form reads the input of an action. It keeps the first mistake, so that a planner can read all
// fields and then check err once.
type form struct {
	action Action
	values url.Values
	err    error
}

func (f *form) field(name string) Field {
	return f.action.Fields[slices.IndexFunc(f.action.Fields, func(field Field) bool { return field.Name == name })]
}

func (f *form) fail(name, format string, args ...any) {
	if f.err == nil {
		f.err = fmt.Errorf("%s: %s", f.field(name).Label, fmt.Sprintf(format, args...))
	}
}

func (f *form) text(name string) string {
	return cmp.Or(strings.TrimSpace(f.values.Get(name)), f.field(name).Default)
}

func (f *form) number(name string, least, most int) int {
	n, err := strconv.Atoi(f.text(name))
	if err != nil || n < least || n > most {
		f.fail(name, "give a whole number from %d to %d, not %q", least, most, f.text(name))
	}
	return n
}

// numberOr is like number for a field that may be empty.
func (f *form) numberOr(name string, least, most, empty int) int {
	if f.text(name) == "" {
		return empty
	}
	return f.number(name, least, most)
}

func (f *form) choice(name string) string {
	if choices := f.field(name).Choices; !slices.Contains(choices, f.text(name)) {
		f.fail(name, "give one of %s, not %q", strings.Join(choices, ", "), f.text(name))
	}
	return f.text(name)
}

func (f *form) topic() string {
	name := f.text("topic")
	if why := kafka.ValidTopicName(name); why != "" {
		f.fail("topic", "%s; give a name such as orders", strings.TrimSuffix(why, "."))
	}
	return name
}

func (f *form) partition() kafka.TopicPartition {
	tp, err := kafka.ParseTopicPartition(f.text("partition"))
	if err != nil || kafka.ValidTopicName(tp.Topic) != "" {
		f.fail("partition", "give a topic and a number such as orders-0, not %q", f.text("partition"))
	}
	return tp
}

// brokers reads a list of different ids, all of which are among known. It accepts [1,2], as lists are printed.
func (f *form) brokers(name string, known []kafka.BrokerID) (ids []kafka.BrokerID) {
	for _, word := range strings.FieldsFunc(strings.Trim(f.text(name), "[]"), func(r rune) bool { return r == ',' || r == ' ' }) {
		n, err := strconv.ParseInt(word, 10, 32)
		switch id := kafka.BrokerID(n); {
		case err != nil || !slices.Contains(known, id):
			f.fail(name, "there is no broker %q; choose from %s", word, humanize.BrokerList(known))
		case slices.Contains(ids, id):
			f.fail(name, "broker %d is named twice; name each once", id)
		default:
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 {
		f.fail(name, "no broker is named; choose from %s", humanize.BrokerList(known))
	}
	return ids
}

func join(ids []kafka.BrokerID, separator string) string {
	return strings.Join(slicesx.Map(ids, humanize.Number), separator)
}
