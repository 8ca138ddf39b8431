package consumergroup

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"iter"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Topic is what assignors know of a topic.
type Topic struct {
	Name       string
	ID         kafka.TopicID
	Partitions int32
}

// Topics are the topics that a broker knows.
type Topics interface {
	Named(name string) (Topic, bool)
	WithID(id kafka.TopicID) (Topic, bool)
	All() []Topic
	// Revision is never 0, and changes whenever the topics may have.
	Revision() int64
}

// hashOf returns a number that differs for other topics, in whatever order they come. It is 0 for none.
// Unlike Kafka's hash, it leaves out the racks of replicas, which neither assignor uses.
func hashOf(topics []Topic) (sum int64) {
	for _, t := range topics {
		h := fnv.New64a()
		h.Write(binary.BigEndian.AppendUint32(t.ID[:], uint32(t.Partitions)))
		h.Write([]byte(t.Name)) // after the count, so that its bits are mixed well
		sum += int64(h.Sum64())
	}
	return sum
}

// partition names its topic by id, so a topic that is created again has other partitions.
type partition struct {
	topic kafka.TopicID
	n     int32
}

func (p partition) compare(q partition) int {
	return cmp.Or(bytes.Compare(p.topic[:], q.topic[:]), cmp.Compare(p.n, q.n))
}

// byTopic returns the numbers of some partitions for each of their topics, all sorted.
func byTopic(partitions iter.Seq[partition]) iter.Seq2[kafka.TopicID, []int32] {
	return func(yield func(kafka.TopicID, []int32) bool) {
		var numbers []int32
		sorted := slices.SortedFunc(partitions, partition.compare)
		for i, p := range sorted {
			numbers = append(numbers, p.n)
			if i+1 < len(sorted) && sorted[i+1].topic == p.topic {
				continue
			}
			if !yield(p.topic, numbers) {
				return
			}
			numbers = nil
		}
	}
}
