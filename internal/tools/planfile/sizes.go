package planfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const sizesForm = `{"t-0":1048576}, or the output of kafka-log-dirs.sh --describe`

// maxSize is 1 PiB. A larger partition is a mistake, and sums could overflow.
const maxSize = 1 << 50

// Sizes has the size of partitions in bytes.
type Sizes = map[kafka.TopicPartition]int64

// SizeOrMedian returns a function that gives a partition's size, or the median of known if it has none there.
func SizeOrMedian(known Sizes) func(kafka.TopicPartition) int64 {
	var median int64
	if len(known) > 0 {
		median = slices.Sorted(maps.Values(known))[len(known)/2]
	}
	return func(tp kafka.TopicPartition) int64 {
		if size, ok := known[tp]; ok {
			return size
		}
		return median
	}
}

// ParseSizes reads an object of sizes by partition, or the output of
// kafka-log-dirs.sh --describe. Of several replicas the largest counts.
func ParseSizes(name string, data []byte) (Sizes, error) {
	f, err := newJSONFile(name, sizesForm, data)
	if err != nil {
		return nil, err
	}
	v, err := f.onlyValue(max(0, bytes.IndexByte(f.text, '{')))
	if err != nil {
		return nil, err
	}
	entries, err := sizeEntries(v.raw)
	if err != nil || len(entries) == 0 {
		return nil, fmt.Errorf("%s has no sizes; the form is %s", name, sizesForm)
	}
	sizes := Sizes{}
	for _, e := range entries {
		fail := func(format string) error {
			return f.errorAt(bytes.Index(f.text, []byte(strconv.Quote(e.Partition))), format, humanize.Shorten(e.Partition))
		}
		tp, err := kafka.ParseTopicPartition(e.Partition)
		if err != nil {
			return nil, fail("%.60q is not a partition such as t-0")
		}
		n, err := strconv.ParseInt(string(e.Size), 10, 64)
		if err != nil || n < 0 || n > maxSize {
			return nil, fail("the size of %s must be a whole number of bytes, from 0 to 1 PiB")
		}
		sizes[tp] = max(sizes[tp], n)
	}
	return sizes, nil
}

type sizeEntry struct {
	Partition string
	Size      json.RawMessage
}

func sizeEntries(raw []byte) (entries []sizeEntry, _ error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(raw, &fields); err != nil {
		return nil, err
	}
	if fields["brokers"] == nil {
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			entries = append(entries, sizeEntry{name, fields[name]})
		}
		return entries, nil
	}
	var brokers []struct {
		LogDirs []struct{ Partitions []sizeEntry }
	}
	err := json.Unmarshal(fields["brokers"], &brokers)
	for _, b := range brokers {
		for _, dir := range b.LogDirs {
			entries = append(entries, dir.Partitions...)
		}
	}
	return entries, err
}
