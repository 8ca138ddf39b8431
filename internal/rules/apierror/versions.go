package apierror

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// never is above every version.
const never = 1 << 14

// replacements lists the errors that Kafka replaces, because the sender of a request may not know them.
var replacements = map[kafka.ErrorCode]struct {
	by    kafka.ErrorCode
	below map[kmsg.Key]int16 // the first version that gets the error itself
}{
	ProducerFenced: {kafka.InvalidProducerEpoch, map[kmsg.Key]int16{
		kmsg.InitProducerID: 4, kmsg.AddPartitionsToTxn: 2, kmsg.AddOffsetsToTxn: 2, kmsg.EndTxn: 2, kmsg.Produce: never, kmsg.TxnOffsetCommit: never}},
	TransactionAbortable: {kafka.InvalidTxnState, map[kmsg.Key]int16{
		kmsg.InitProducerID: 5, kmsg.AddPartitionsToTxn: 4, kmsg.AddOffsetsToTxn: 4, kmsg.EndTxn: 4, kmsg.Produce: 11, kmsg.TxnOffsetCommit: 4}},
	kafka.KafkaStorageError:  {kafka.NotLeaderOrFollower, map[kmsg.Key]int16{kmsg.Fetch: 6}},
	kafka.OffsetNotAvailable: {kafka.LeaderNotAvailable, map[kmsg.Key]int16{kmsg.ListOffsets: 5}},
	// Java producers before 2.0 fail when they learn that a coordinator loads (KAFKA-7296).
	kafka.CoordinatorLoadInProgress: {kafka.CoordinatorNotAvailable, map[kmsg.Key]int16{kmsg.TxnOffsetCommit: 2}},
}

// ForVersion returns the code that Kafka sends for code in that version of a response.
func ForVersion(code kafka.ErrorCode, key kmsg.Key, version int16) kafka.ErrorCode {
	if code == kafka.NoError {
		return code
	}
	if r := replacements[code]; version < r.below[key] {
		return r.by
	}
	return code
}
