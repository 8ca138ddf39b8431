package recovery

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const recordsPerTopic = 60

// single is one broker that deletes and compacts without delay, on a ZooKeeper of its own.
type single struct {
	*clients
	zk     *testenv.ZKServer
	broker *testenv.KafkaServer
}

func startSingle(t *testing.T, settings ...string) *single {
	testenv.Require(t, testenv.Kafka)
	s := &single{zk: testenv.ZooKeeper(t)}
	s.broker = testenv.KafkaBroker(t, s.zk.Addr(), "3.9.1", append(settings, "log.retention.check.interval.ms=300", "log.initial.task.delay.ms=300",
		"log.cleaner.backoff.ms=200", "log.cleaner.min.cleanable.ratio=0", "log.index.size.max.bytes=4096", "auto.create.topics.enable=false")...)
	s.clients = &clients{T: t, seeds: []string{s.broker.Addr()}}
	return s
}

func (s *single) run(args ...string) string {
	s.Helper()
	return program.Must(s.T, append(args, "--zookeeper", s.zk.Addr())...)
}

// create makes a topic whose segments have a few records each.
func (s *single) create(topic string, settings ...string) {
	s.Helper()
	configs := map[string]*string{"segment.bytes": new("512")}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		configs[key] = &value
	}
	_, err := s.admin().CreateTopic(s.patiently(), 1, 1, configs, topic)
	must(s.T, err)
}

// alter changes a setting, and waits until the broker has it.
func (s *single) alter(topic, key, value string) {
	s.Helper()
	_, err := s.admin().AlterTopicConfigs(s.patiently(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	must(s.T, err)
	// The broker applies changes in order, and a topic's size limit shows when it has.
	s.awaitDeletion(func(canary string) { s.create(canary, "retention.ms=-1") }, func(canary string) {
		s.run("topics", "alter", canary, "--set", "retention.bytes=1")
	})
}

// fill writes records of the given age under so many different keys.
func (s *single) fill(topic string, keys int, age time.Duration) {
	s.Helper()
	producer := s.open(kgo.DisableIdempotentWrite())
	defer producer.Close()
	for i := range recordsPerTopic {
		r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, i%keys), Value: fmt.Append(nil, i), Timestamp: time.Now().Add(-age)}
		must(s.T, producer.ProduceSync(s.patiently(), r).FirstErr())
	}
}

// wantAll reads a topic from its start, and expects every record of fill.
func (s *single) wantAll(topics ...string) {
	s.Helper()
	for _, topic := range topics {
		consumer, got := s.open(kgo.ConsumeTopics(topic)), 0
		for ctx, last := s.patiently(), int64(-1); last < recordsPerTopic-1 && ctx.Err() == nil; {
			if start := s.start(topic); start > 0 {
				s.Fatalf("%s now starts at offset %d", topic, start)
			}
			consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got, last = got+1, r.Offset })
		}
		if consumer.Close(); got != recordsPerTopic {
			s.Fatalf("%s has %d of %d records", topic, got, recordsPerTopic)
		}
	}
}

func (s *single) start(topic string) (offset int64) {
	s.Helper()
	s.await("the start of "+topic, func(admin *kadm.Client) error {
		starts, err := admin.ListStartOffsets(s.Context(), topic)
		start, _ := starts.Lookup(topic, 0)
		offset = start.Offset
		return errors.Join(err, starts.Error())
	})
	return offset
}

// awaitDeletion fills a new topic, and returns once the broker has deleted some of it.
func (s *single) awaitDeletion(create, limit func(canary string)) {
	s.written++
	canary := fmt.Sprint("canary", s.written)
	create(canary)
	s.fill(canary, 1, 0)
	limit(canary)
	testenv.Eventually(s.T, "retention has run", func() bool { return s.start(canary) > 0 })
}

func (s *single) awaitCompaction(topic string) {
	testenv.Eventually(s.T, topic+" is compacted", func() bool {
		text, _ := os.ReadFile(filepath.Join(s.broker.LogDir(), "cleaner-offset-checkpoint"))
		return strings.Contains(string(text), topic+" ")
	})
}

// awaitCleaning returns once retention and compaction have had their chance at all topics.
func (s *single) awaitCleaning() {
	s.awaitDeletion(func(canary string) { s.create(canary, "cleanup.policy=compact,delete") }, func(canary string) {
		s.awaitCompaction(canary)
		s.run("topics", "alter", canary, "--set", "retention.bytes=1")
	})
}

func (s *single) snapshot() string {
	name := filepath.Join(s.TempDir(), "old.jsonl")
	s.run("snapshot", "save", name)
	return name
}

// scan returns the file with the scan of the stopped broker.
func (s *single) scan() string {
	name := filepath.Join(s.TempDir(), "broker-1.json")
	must(s.T, os.WriteFile(name, []byte(program.Must(s.T, "recover", "scan", s.broker.LogDir())), 0o600))
	return name
}

type deferred struct {
	Topics, Doubts []string
	Command        string
}

// rebuild replaces ZooKeeper's data with what "recover build" makes, and starts the broker.
func (s *single) rebuild(args ...string) []deferred {
	s.Helper()
	s.zk.Kill()
	must(s.T, os.RemoveAll(s.zk.DataDir()))
	out := program.Must(s.T, append([]string{"recover", "build", "--brokers", "1", "--data-dir", s.zk.DataDir(), "-o", "json"}, args...)...)
	var result struct {
		Deferred []deferred
		Lost     []string
	}
	must(s.T, json.Unmarshal([]byte(out), &result))
	if strings.Contains(fmt.Sprint(result.Lost), "remote-log-index-cache") {
		s.Errorf("a cache is listed as lost: %q", result.Lost)
	}
	must(s.T, s.zk.Restart())
	must(s.T, s.broker.Start())
	return result.Deferred
}

// restoreTopic removes a topic's znodes, and returns what "recover topic" planned before it put them back.
func (s *single) restoreTopic(topic, snapshot string) (plan string) {
	s.Helper()
	s.run("zk", "delete", "-R", "--force", "/brokers/topics/"+topic)
	s.run("zk", "delete", "--force", "/config/topics/"+topic)
	restore := []string{"recover", "topic", topic, "--from", snapshot, "--timeout", testenv.Patience.String()}
	plan = s.run(append(restore, "--dry-run")...)
	s.run(restore...)
	return plan
}

func TestOutdatedSettingsDeleteNothing(t *testing.T) {
	const month = 30 * 24 * time.Hour
	s := startSingle(t)
	s.create("compacted")
	s.create("raised", "retention.ms=3600000")
	s.create("events", "cleanup.policy=compact")
	s.create("unchanged", "retention.ms=86400000")
	old := s.snapshot()
	s.run("topics", "alter", "compacted", "--set", "cleanup.policy=compact")
	s.run("topics", "alter", "raised", "--set", "retention.ms=-1")
	s.alter("events", "cleanup.policy", "delete")
	s.fill("compacted", recordsPerTopic, month)
	s.fill("raised", recordsPerTopic, month)
	s.fill("events", 5, 0)
	s.fill("unchanged", recordsPerTopic, 0)
	s.awaitCompaction("compacted")

	t.Run("recover topic", func(t *testing.T) {
		s := &single{&clients{T: t, seeds: s.seeds, written: 100}, s.zk, s.broker}
		plan := s.restoreTopic("events", old)
		s.awaitCleaning()
		s.wantAll("events")
		if !strings.Contains(plan, "topics alter events --set cleanup.policy=compact") {
			t.Errorf("the command for later is not in\n%s", plan)
		}
	})

	s.broker.Kill()
	scan, outdated := s.scan(), []string{"compacted", "events", "raised"}
	out, code := program.Run(t, "recover", "check", scan, "--backup", old, "-o", "json")
	for _, topic := range append(outdated, "unchanged") {
		if code != 1 || strings.Contains(out, "settings of topic "+topic) != slices.Contains(outdated, topic) {
			t.Errorf("check is wrong about %s, and exits with %d:\n%s", topic, code, out)
		}
	}
	later := s.rebuild(scan, "--backup", old)
	s.awaitCleaning()
	s.wantAll("compacted", "raised", "events", "unchanged")
	for _, d := range later {
		if len(d.Doubts) == 0 {
			s.run(strings.Fields(d.Command)[1:]...)
		}
	}
	s.awaitCleaning()
	s.wantAll("compacted", "raised", "events", "unchanged")
	if got := s.run("zk", "get", "--raw", "/config/topics/unchanged"); !strings.Contains(got, `"retention.ms":"86400000"`) || strings.Contains(got, "retention.bytes") {
		t.Errorf("after the later step, the settings are %s", got)
	}
}
