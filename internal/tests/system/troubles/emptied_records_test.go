package troubles

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func recordText(r *kgo.Record) string { return fmt.Sprintf("%d:%s=%s", r.Offset, r.Key, r.Value) }

// storedRecords reads a broker's segments of a topic's first partition.
func (c *cluster) storedRecords(id int, topic string) []string {
	return c.readSegments(filepath.Join(c.brokers[id].dir, "disk?", topic+"-0"))
}

// savedRecords reads the copy of a topic's first partition in dir.
func (c *cluster) savedRecords(dir, topic string) []string {
	return c.readSegments(filepath.Join(dir, topic+"-0"))
}

func (c *cluster) readSegments(folderPattern string) (records []string) {
	segments, err := filepath.Glob(filepath.Join(folderPattern, "*.log"))
	c.must(err)
	for _, segment := range segments {
		data, err := os.ReadFile(segment)
		if errors.Is(err, fs.ErrNotExist) { // the cleaner has just replaced it
			return c.readSegments(folderPattern)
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
