package recovery

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// This file has the steps that remove single records from a compacted topic.

// Each record of keyedTopic has its value as its key, so only a tombstone removes it.
const keyedTopic = "k"

// removal says which record has deleted a key or aborted a transaction.
type removal struct {
	kind   string
	tp     kafka.TopicPartition
	end    int64 // after the tombstone or the marker
	undone bool  // a wrong move has written other records at its offset
}

func (h *history) createKeyed() {
	h.create(keyedTopic, 1, 3, "cleanup.policy", "compact", "segment.bytes", "200", "min.cleanable.dirty.ratio", "0", "delete.retention.ms", "1")
	time.Sleep(6 * time.Second) // followers add the partition once their current fetch ends
	h.writeSome()
	h.deleteKeys()
}

// deleteKeys writes tombstones for the oldest keys.
func (h *history) deleteKeys() {
	tp := kafka.TopicPartition{Topic: keyedTopic}
	p := h.partitions[tp]
	keys := slices.SortedFunc(maps.Keys(p.acked), func(a, b string) int { return int(p.acked[a] - p.acked[b]) })
	for _, key := range keys[:min(len(keys), 1+h.rng.IntN(3))] {
		delete(p.acked, key)
		h.unwanted[key] = true
		offset, err := h.produce(tp, h.encode(commitlog.NoProducerSpec(), key, nil), acksAll)
		if h.tell("delete the key %s at %d: %v", key, offset, err); err == nil {
			h.removed[key] = removal{kind: "deleted keys", tp: tp, end: offset + 1}
		}
	}
}

// transact begins a transaction, or aborts the one that is open. It takes the coordinator's part, too.
func (h *history) transact() {
	tp := kafka.TopicPartition{Topic: keyedTopic}
	if h.transaction == 0 {
		h.serial++
		h.transaction, h.unwanted[valueOf(h.serial)] = h.serial, true
		// Its producer id is far above those that brokers give out, and below those after the rebuild.
		spec := commitlog.BatchSpec{ProducerID: 1e6 + h.serial, LeaderEpoch: -1, Transactional: true}
		_, err := h.produce(tp, h.encode(spec, valueOf(h.serial), []byte(valueOf(h.serial))), acksAll)
		h.tell("write %s in a transaction: %v", valueOf(h.serial), err)
		return
	}
	leader := h.state(tp).Leader
	resp, err := ask[*kmsg.WriteTxnMarkersResponse](h.site, leader, &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: 1e6 + h.transaction, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: tp.Topic, Partitions: []int32{tp.Partition}}}}}})
	if err == nil {
		err = kerr.ErrorForCode(resp.Markers[0].Topics[0].Partitions[0].ErrorCode)
	}
	if h.tell("abort the transaction: %v", err); err == nil {
		h.removed[valueOf(h.transaction)], h.transaction = removal{kind: "aborted records", tp: tp, end: h.readLog(folder{tp, leader}).end}, 0
	}
}

// noteUndone marks the removals at whose offsets records have been acknowledged since an earlier state of the log.
func (h *history) noteUndone(earlier map[string]int64) {
	for value, offset := range h.partitions[kafka.TopicPartition{Topic: keyedTopic}].acked {
		if _, ok := earlier[value]; ok {
			continue
		}
		for removed, r := range h.removed {
			r.undone = r.undone || offset < r.end
			h.removed[removed] = r
		}
	}
}

func valueOf(serial int64) string { return fmt.Sprint("<record ", serial, ">") }

func (h *history) encode(spec commitlog.BatchSpec, key string, value []byte) []byte {
	b, err := spec.Encode(commitlog.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(key), Value: value})
	h.must(err)
	return b
}
