package consumergroup

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// Record is a record of the offsets topic. A nil Value is a tombstone.
type Record struct{ Key, Value []byte }

// A key begins with the type of its record, and then has the group's id. Each value has version 0, in the
// flexible encoding.
const (
	epochKey           = 3  // ConsumerGroupMetadata
	topicsKey          = 4  // ConsumerGroupPartitionMetadata, which only Kafka 4.0 writes
	subscriptionKey    = 5  // ConsumerGroupMemberMetadata, with a member's id
	assignmentEpochKey = 6  // ConsumerGroupTargetAssignmentMetadata
	targetKey          = 7  // ConsumerGroupTargetAssignmentMember, with a member's id
	progressKey        = 8  // ConsumerGroupCurrentMemberAssignment, with a member's id
	patternKey         = 16 // ConsumerGroupRegularExpression, with the pattern
)

func (g *Group) key(kind int16, more ...string) []byte {
	key := kbin.AppendString(kbin.AppendInt16(nil, kind), g.id)
	for _, s := range more {
		key = kbin.AppendString(key, s)
	}
	return key
}

func (g *Group) tombstone(kind int16, more ...string) Record {
	return Record{Key: g.key(kind, more...)}
}

// Tombstones returns the records that delete a group without members.
func (g *Group) Tombstones() []Record {
	return []Record{g.tombstone(assignmentEpochKey), g.tombstone(topicsKey), g.tombstone(epochKey)}
}

// Unchanged returns a record that changes nothing. Once it is committed, so are all earlier ones.
func (g *Group) Unchanged() Record { return g.epochRecord() }

func newValue() []byte { return kbin.AppendInt16(nil, 0) }

// appendTags ends a structure. None has more than one tagged field, whose tag is 0. It is left out if it is nil.
func appendTags(v, field []byte) []byte {
	if field == nil {
		return append(v, 0)
	}
	return append(kbin.AppendUvarint(append(v, 1, 0), uint32(len(field))), field...)
}

// taggedNumber encodes a tagged field whose default is 0.
func taggedNumber(n int64) []byte {
	if n == 0 {
		return nil
	}
	return kbin.AppendInt64(nil, n)
}

func appendNumbers(v []byte, numbers []int32) []byte {
	v = kbin.AppendCompactArrayLen(v, len(numbers))
	for _, n := range numbers {
		v = kbin.AppendInt32(v, n)
	}
	return v
}

func appendNames(v []byte, names []string) []byte {
	v = kbin.AppendCompactArrayLen(v, len(names))
	for _, name := range names {
		v = kbin.AppendCompactString(v, name)
	}
	return v
}

// appendPartitions encodes partitions by topic. If epochs is not nil, each topic has theirs as a tagged field.
func appendPartitions(v []byte, partitions []partition, epochs assignment) []byte {
	var topics []byte
	count := 0
	for id, numbers := range byTopic(slices.Values(partitions)) {
		var tagged []byte
		if epochs != nil {
			tagged = appendNumbers(nil, slicesx.Map(numbers, func(n int32) int32 { return epochs[partition{id, n}] }))
		}
		topics = appendTags(appendNumbers(kbin.AppendUuid(topics, id), numbers), tagged)
		count++
	}
	return append(kbin.AppendCompactArrayLen(v, count), topics...)
}

func (g *Group) epochRecord() Record {
	return Record{g.key(epochKey), appendTags(kbin.AppendInt32(newValue(), g.epoch), taggedNumber(g.topicsHash))}
}

func (g *Group) assignmentEpochRecord() Record {
	return Record{g.key(assignmentEpochKey), appendTags(kbin.AppendInt32(newValue(), g.assignmentEpoch), taggedNumber(g.assignedAt))}
}

func (g *Group) subscriptionRecord(m *member) Record {
	v := kbin.AppendCompactNullableString(newValue(), m.instanceID)
	v = kbin.AppendCompactNullableString(v, m.rackID)
	v = kbin.AppendCompactString(v, m.clientID)
	v = kbin.AppendCompactString(v, m.clientHost)
	v = appendNames(v, m.topicNames)
	v = kbin.AppendCompactString(v, m.pattern)
	v = kbin.AppendInt32(v, m.rebalanceTimeoutMS)
	v = kbin.AppendCompactNullableString(v, m.assignor)
	// The metadata of a classic member must be an explicit null. Kafka takes a member without the field for a classic one.
	return Record{g.key(subscriptionKey, m.id), appendTags(v, []byte{0})}
}

func (g *Group) targetRecord(m *member) Record {
	return Record{g.key(targetKey, m.id), appendTags(appendPartitions(newValue(), m.target, nil), nil)}
}

func (g *Group) progressRecord(m *member) Record {
	v := kbin.AppendInt32(newValue(), m.epoch)
	v = kbin.AppendInt32(v, m.previousEpoch)
	v = kbin.AppendInt8(v, int8(m.state))
	for _, a := range []assignment{m.assigned, m.revoking} {
		v = appendPartitions(v, slices.Collect(maps.Keys(a)), a)
	}
	return Record{g.key(progressKey, m.id), appendTags(v, nil)}
}

func (g *Group) patternRecord(pattern string, r resolution) Record {
	v := appendNames(newValue(), r.topics)
	v = kbin.AppendInt64(v, r.version)
	v = kbin.AppendInt64(v, r.at)
	return Record{g.key(patternKey, pattern), appendTags(v, nil)}
}
