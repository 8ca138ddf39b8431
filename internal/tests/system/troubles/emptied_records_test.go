package troubles

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func recordText(r *kgo.Record) string { return fmt.Sprintf("%d:%s=%s", r.Offset, r.Key, r.Value) }

// storedRecords reads a broker's segments of a topic's first partition.
func (c *cluster) storedRecords(id int, topic string) (records []string) {
	for _, segment := range c.folders(id, topic+"-0/*.log") {
		data, err := os.ReadFile(segment)
		if errors.Is(err, fs.ErrNotExist) { // the cleaner has just replaced it
			return c.storedRecords(id, topic)
		}
		c.must(err)
		response := &kmsg.FetchResponseTopicPartition{RecordBatches: data}
		parsed, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, response, kgo.DefaultDecompressor(), nil)
		c.must(parsed.Err)
		for _, r := range parsed.Records {
			records = append(records, recordText(r))
		}
	}
	return records
}

// consumeUntil reads a topic from its start to the given record.
func (c *cluster) consumeUntil(topic, last string) (records []string) {
	consumer := c.client(kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(c.Context(), testenv.Patience)
	defer cancel()
	for !slices.Contains(records, last) && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { records = append(records, recordText(r)) })
	}
	return records
}
