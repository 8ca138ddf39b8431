package kafka

import "unicode/utf16"

// OffsetsTopic stores committed offsets. The leader of a group's partition is its coordinator.
const OffsetsTopic = "__consumer_offsets"

// TransactionTopic stores the state of transactions. The leader of a transactional id's partition, which
// GroupPartition gives too, is its coordinator.
const TransactionTopic = "__transaction_state"

// JavaHash returns Java's String.hashCode of s.
func JavaHash(s string) int32 {
	var h int32
	for _, u := range utf16.Encode([]rune(s)) {
		h = 31*h + int32(u)
	}
	return h
}

// GroupPartition returns which of the n partitions of OffsetsTopic stores a group; n must be positive.
func GroupPartition(group string, n int32) int32 {
	h := JavaHash(group)
	if h = max(h, -h); h < 0 { // math.MinInt32 cannot be negated
		return 0
	}
	return h % n
}
