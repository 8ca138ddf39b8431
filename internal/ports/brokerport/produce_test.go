package brokerport_test

import (
	"cmp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The codes are those of Kafka's UnifiedLog.append and LogValidator.
func TestSettingsRefuseWritesAsInKafka(t *testing.T) {
	plain := func() []byte { return batch(strings.Repeat("x", 930)) } // 1,000 bytes
	zstd := func() []byte {
		packed, err := commitlog.Batch(plain()).Repack(commitlog.Zstd, 0)
		if err != nil {
			t.Fatal(err)
		}
		return packed
	}
	for _, tc := range []struct {
		name, release, protocol, settings string
		records                           []byte
		want                              kafka.ErrorCode
		logStart                          int64
	}{
		{"a batch that fills a segment", "3.9", "", "segment.bytes=1000", plain(), kafka.NoError, 0},
		{"a batch above a segment", "3.9", "", "segment.bytes=999", plain(), apierror.RecordListTooLarge, -1},
		{"a batch above a segment in 2.3", "2.3", "", "segment.bytes=999", plain(), apierror.RecordListTooLarge, -1},
		{"a batch that the broker compresses to fit", "3.9", "", "segment.bytes=999 compression.type=gzip", plain(), kafka.NoError, 0},
		{"a batch that the broker unpacks", "3.9", "", "segment.bytes=999 compression.type=uncompressed", zstd(), apierror.RecordListTooLarge, -1},
		{"a batch above both limits", "3.9", "", "segment.bytes=999 max.message.bytes=999", plain(), kafka.MessageTooLarge, -1},
		{"a limit of 0", "3.9", "", "max.message.bytes=0", batch(""), kafka.MessageTooLarge, -1},
		{"zstd under protocol 2.1", "3.9", "2.1", "", zstd(), kafka.NoError, 0},
		{"zstd under protocol 2.0", "3.9", "2.0", "", zstd(), kafka.UnsupportedCompressionType, -1},
		{"a topic with zstd under protocol 2.0", "3.9", "2.0", "compression.type=zstd", plain(), kafka.UnsupportedCompressionType, -1},
		{"zstd that becomes gzip under protocol 2.0", "3.9", "2.0", "compression.type=gzip", zstd(), kafka.NoError, 0},
		{"no key in 2.4", "2.4", "", "cleanup.policy=compact", plain(), kafka.InvalidRecord, 0},
		{"no key in 2.3", "2.3", "", "cleanup.policy=compact", plain(), kafka.CorruptMessage, -1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			settings := map[string]string{}
			for pair := range strings.FieldsSeq(tc.settings) {
				key, value, _ := strings.Cut(pair, "=")
				settings[key] = value
			}
			protocol, err := kafka.ParseProtocolVersion(cmp.Or(tc.protocol, tc.release))
			if err != nil {
				t.Fatal(err)
			}
			b := start(t, brokerOptions{id: 1, release: tc.release, offersRelease: true, change: func(o *brokers.Options) {
				o.Version, o.Logs.Topic = protocol, brokers.DefaultTopicConfig().With(settings)
			}})
			b.lead(t, orders)
			row := ask[*kmsg.ProduceResponse](t, dial(t, b), produceTo(-1, "orders", 0, tc.records), 7).Topics[0].Partitions[0]
			if code := kafka.ErrorCode(row.ErrorCode); code != tc.want || row.LogStartOffset != tc.logStart {
				t.Errorf("%s with the log start offset %d, want %s with %d", code, row.LogStartOffset, tc.want, tc.logStart)
			}
		})
	}
}

func TestGroupRecordsMustFitIntoASegment(t *testing.T) {
	_, c := leaderWith(t, "segment.bytes", "1000")
	ask[*kmsg.ProduceResponse](t, c, produceTo(-1, "orders", 0, batch("a")), 11) // it waits until the broker has read its topics' settings
	for size, want := range map[int]kafka.ErrorCode{10: kafka.NoError, 2000: apierror.InvalidCommitOffsetSize} {
		row := ask[*kmsg.OffsetCommitResponse](t, c, commitOf(1, strings.Repeat("x", size)), 8).Topics[0].Partitions[0]
		if code := kafka.ErrorCode(row.ErrorCode); code != want {
			t.Errorf("a commit with %d bytes of metadata: %s, want %s", size, code, want)
		}
	}
}
