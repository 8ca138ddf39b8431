package brokerport

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

// Settings is a broker's static configuration, as in server.properties. Missing keys have Kafka's defaults.
type Settings map[string]string

// Check returns an error for the first illegal value. Keys that are neither
// used nor described here are not checked.
func (s Settings) Check() error {
	for _, key := range slices.Sorted(maps.Keys(s)) {
		if k, _ := configkeys.OfKafka(key); k.By != 0 || k.Is(configkeys.Listed) {
			if why := k.Check(s[key]); why != "" {
				return fmt.Errorf("%s: %s; correct it in the broker's configuration", key, why)
			}
		}
	}
	return nil
}

// text returns a setting, or its default.
func (s Settings) text(key string) string {
	if v, ok := s[key]; ok {
		return strings.TrimSpace(v)
	}
	k, _ := configkeys.OfKafka(key)
	return k.Default
}

// number returns a numeric setting that has passed Check.
func (s Settings) number(key string) int64 {
	n, _ := strconv.ParseInt(s.text(key), 10, 64)
	return n
}

func (s Settings) bool(key string) bool { return strings.EqualFold(s.text(key), "true") }

// ProduceBytes returns the size limit for unanswered Produce requests: queued.max.request.bytes,
// which in Kafka covers all requests, or 256 MiB.
func (s Settings) ProduceBytes() int64 {
	if n := s.number("queued.max.request.bytes"); n > 0 {
		return n
	}
	return 256 << 20
}

func (s Settings) milliseconds(key string) time.Duration {
	return time.Duration(min(s.number(key), math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}

// Groups returns the options of the group coordinator, without MemberID and the hooks for partitions.
func (s Settings) Groups() groups.Options {
	o := groups.DefaultOptions()
	o.MinSessionTimeout, o.MaxSessionTimeout = s.milliseconds("group.min.session.timeout.ms"), s.milliseconds("group.max.session.timeout.ms")
	o.MaxSize = int(s.number("group.max.size"))
	o.InitialRebalanceDelay = s.milliseconds("group.initial.rebalance.delay.ms")
	o.OffsetsRetention = time.Duration(s.number("offsets.retention.minutes")) * time.Minute
	o.RetentionCheck, o.CommitTimeout = s.milliseconds("offsets.retention.check.interval.ms"), s.milliseconds("offsets.commit.timeout.ms")
	o.MaxOffsetMetadata = int(s.number("offset.metadata.max.bytes"))
	return o
}

// Transactions returns the options of the transaction coordinator.
func (s Settings) Transactions() brokers.TransactionOptions {
	return brokers.TransactionOptions{MaxTimeout: s.milliseconds("transaction.max.timeout.ms"), IDExpiration: s.milliseconds("transactional.id.expiration.ms"),
		AbortCheck:     s.milliseconds("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
		ExpiryCheck:    s.milliseconds("transaction.remove.expired.transaction.cleanup.interval.ms"),
		NoVerification: !s.bool("transaction.partition.verification.enable"), OffsetsPartitions: int32(s.number("offsets.topic.num.partitions"))}
}

// Logs returns the options for storing and replicating records.
func (s Settings) Logs() brokers.LogOptions {
	o := brokers.LogOptions{
		Topic: s.Topic(), Fetchers: int(s.number("num.replica.fetchers")), FetchMinBytes: int(s.number("replica.fetch.min.bytes")),
		FetchMaxBytes: int(s.number("replica.fetch.response.max.bytes")), FetchPartitionBytes: int(s.number("replica.fetch.max.bytes")),
		FetchBackoff: s.milliseconds("replica.fetch.backoff.ms"), Checkpoint: s.milliseconds("replica.high.watermark.checkpoint.interval.ms"),
		RetentionCheck: s.milliseconds("log.retention.check.interval.ms"),
		// Kafka allows 0 for these, which would mean the default here.
		InitialTaskDelay: max(s.milliseconds("log.initial.task.delay.ms"), time.Millisecond),
		CleanerBackoff:   max(s.milliseconds("log.cleaner.backoff.ms"), time.Millisecond),

		NoCleaner: !s.bool("log.cleaner.enable"),
	}
	for _, dir := range strings.Split(s.text("log.dirs"), ",") {
		if dir = strings.TrimSpace(dir); dir != "" {
			o.Dirs = append(o.Dirs, dir)
		}
	}
	if dir, ok := s["log.dir"]; ok && len(o.Dirs) == 0 {
		o.Dirs = []string{strings.TrimSpace(dir)}
	}
	return o
}

// Topic returns the configuration of a topic without overrides.
func (s Settings) Topic() brokers.TopicConfig {
	set := s.TopicDefaults()
	set["producer.id.expiration.ms"] = s.text("producer.id.expiration.ms")
	return brokers.DefaultTopicConfig().With(set)
}

// Over returns the settings with the dynamic configuration applied, first that of all brokers
// and then this broker's own. It ignores static keys and invalid values.
func (s Settings) Over(all, own map[string]string) Settings {
	out := maps.Clone(s)
	if out == nil {
		out = Settings{}
	}
	for _, set := range []map[string]string{all, own} {
		for key, value := range set {
			if k, _ := configkeys.OfKafka(key); k.Is(configkeys.Listed|configkeys.Dynamic) && k.Check(value) == "" {
				out[key] = value
			}
		}
	}
	return out
}

// TopicDefaults returns the topic defaults that are set explicitly, under their topic keys.
func (s Settings) TopicDefaults() map[string]string {
	out := map[string]string{}
	for k := range configkeys.All() {
		if v, ok := s.inMilliseconds(k.Name); ok && k.Topic != "" {
			out[k.Topic] = v
		}
	}
	return out
}

// inMilliseconds returns a setting, converted if it is set in a larger unit.
func (s Settings) inMilliseconds(key string) (string, bool) {
	if v, ok := s[key]; ok {
		return strings.TrimSpace(v), true
	}
	for _, c := range configkeys.Coarser(key) {
		if v, ok := s[c.Name]; ok {
			n, err := strconv.ParseInt(strings.TrimSpace(v), 10, 64)
			if err != nil {
				return "", false
			}
			if n > 0 {
				n *= c.Millis
			}
			return strconv.FormatInt(n, 10), true
		}
	}
	return "", false
}

// MaxConnections returns how many connections one listener keeps open.
func (s Settings) MaxConnections() int { return int(s.number("max.connections")) }
