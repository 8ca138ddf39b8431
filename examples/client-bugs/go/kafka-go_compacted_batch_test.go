package bugs_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	kafkago "github.com/segmentio/kafka-go"
)

// https://github.com/segmentio/kafka-go/pull/813
//
// Compaction has removed the last record of a segment's last batch. The reader asks for that offset,
// gets only the same batch again, and never goes on.
func TestCompactedBatch(t *testing.T) {
	kafka := startCluster(t, "--brokers", "1", "--set", "log.cleaner.backoff.ms=50",
		"--topic", "prices:1:1:cleanup.policy=compact:segment.bytes=120:min.cleanable.dirty.ratio=0")
	writer := &kafkago.Writer{Addr: kafkago.TCP(kafka.bootstrap()...), Topic: "prices", RequiredAcks: kafkago.RequireAll, BatchSize: 3}
	defer writer.Close()
	for _, keys := range []string{"abc", "dce", "fgh"} { // a batch and a segment each
		var batch []kafkago.Message
		for _, key := range strings.Split(keys, "") {
			batch = append(batch, kafkago.Message{Key: []byte(key), Value: []byte("v")})
		}
		check(t, writer.WriteMessages(t.Context(), batch...))
	}

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	for slices.Contains(readAll(ctx, t, kafka), 2) { // until the first c is gone
		time.Sleep(50 * time.Millisecond)
	}
}

// readAll returns the offsets of the topic's records.
func readAll(ctx context.Context, t *testing.T, kafka *cluster) (offsets []int64) {
	reader := kafkago.NewReader(kafkago.ReaderConfig{Brokers: kafka.bootstrap(), Topic: "prices", MaxWait: 100 * time.Millisecond})
	defer reader.Close()
	for !slices.Contains(offsets, 8) {
		message, err := reader.ReadMessage(ctx)
		if err != nil {
			t.Fatalf("read after the offsets %v: %v", offsets, err)
		}
		offsets = append(offsets, message.Offset)
	}
	return offsets
}
