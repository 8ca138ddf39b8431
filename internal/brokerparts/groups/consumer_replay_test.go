package groups_test

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// differences has the values of "differs=", each with the reason why our answer is not Kafka's.
var differences = map[string]string{
	"order":        "rows are sorted or follow the request; Kafka uses the order of its hash tables, and puts some errors first",
	"ties":         "member ids, topic names and the order of group.consumer.assignors break ties; Kafka's hash tables do there",
	"limits":       "a very large pattern or subscription would hold up the whole broker",
	"parenthesis":  `the message names the unopened parenthesis; Kafka's says "internal error"`,
	"new-instance": "a member that rejoins with a new instance id keeps its partitions; Kafka leaves them unassigned for an epoch",
	"operations":   "groups have no configurations here, so DESCRIBE_CONFIGS and ALTER_CONFIGS do not apply",
	"kafka-3.9":    "classic groups, missing groups and the records of offsets follow Kafka 3.9",
	"hash":         "the hash of the subscribed topics is computed differently, so a log of Kafka's raises the group's epoch once",
}

// TestConsumerStories checks that our coordinator answers as Kafka 4 did. Where a directive says "differs=", it
// must answer otherwise. -rewrite changes only those answers of ours; TestRealConsumerStories records Kafka's.
func TestConsumerStories(t *testing.T) {
	eachConsumerStory(t, func(t *testing.T, path string) {
		s, _ := newOwnStory(t, kafkasLogOf(path))
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			kafkas, _, _ := strings.Cut(d.Expected, butHere)
			ours := s.play(t, d)
			switch why := (args{s.world, d}).str("differs", ""); {
			case why == "" && ours != kafkas:
				t.Errorf("%s: %s: Kafka:\n%s%s%s", d.Pos, d.Cmd, kafkas, butHere, ours)
			case why == "":
			case differences[why] == "":
				t.Errorf("%s: the table differences has no reason for %q", d.Pos, why)
			case ours == kafkas:
				t.Errorf("%s: the answer is Kafka's; remove differs=%s", d.Pos, why)
			default:
				return kafkas + butHere + ours
			}
			return kafkas
		})
	})
}

// noFailovers has the part of a story in which a failover would rightly change the answers. Directives count from 1.
var noFailovers = map[string]struct{ first, last int }{
	// A new coordinator starts the members' timers again. The last failover comes just before the time begins to
	// pass, so the timers that expire are those of loaded members.
	"session-timeout":   {8, 11},
	"rebalance-timeout": {8, 9},
	// It also finds at once that the old pattern's topics are gone, and resolves a new pattern without a delay.
	"patterns-changed": {5, 10},
}

// TestConsumerStoriesAcrossFailovers checks that the log holds all that answers depend on: a coordinator that
// fails over before each directive answers like one that never does.
func TestConsumerStoriesAcrossFailovers(t *testing.T) {
	eachConsumerStory(t, func(t *testing.T, path string) {
		quiet := noFailovers[filepath.Base(path)]
		steady, _ := newOwnStory(t, kafkasLogOf(path))
		moving, site := newOwnStory(t, kafkasLogOf(path))
		joining := false // a classic member is stored only with its assignment
		directive := 0
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			directive++
			spared := quiet.first <= directive && directive <= quiet.last
			if !joining && !spared {
				site.failover()
			}
			joining = d.Cmd == "join" || joining && d.Cmd != "sync"
			if got, want := moving.play(t, d), steady.play(t, d); got != want && d.Cmd != "records" {
				t.Fatalf("%s: %s:\n%sbut after a failover:\n%s", d.Pos, d.Cmd, want, got)
			}
			return d.Expected
		})
	})
}

// A member gets its whole timeout again from a new coordinator, and no more than that.
func TestFailoverRestartsMemberTimers(t *testing.T) {
	for name, setUp := range map[string][]string{
		"session":                 {"options session=4s", "beat A join topics=t"},
		"static member that left": {"options session=4s", "beat A join topics=t instance=a", "beat A epoch=-2"},
		"revocation":              {"beat A join topics=t rebalance=4s", "beat B join topics=t", "beat A"},
	} {
		t.Run(name, func(t *testing.T) {
			s, site := newOwnStory(t, "")
			play := func(line string) string { return s.play(t, mustParse(t, line)) }
			play("create t=2")
			for _, line := range setUp {
				play(line)
			}
			play("advance by=3s")
			site.failover()
			play("advance by=3999ms")
			if group := play("show admin"); !strings.Contains(group, " A epoch=") {
				t.Errorf("A was removed before its timeout:\n%s", group)
			}
			play("advance by=2ms")
			if group := play("show admin"); strings.Contains(group, " A epoch=") {
				t.Errorf("A is still a member after its timeout:\n%s", group)
			}
		})
	}
}

// ownSite is our coordinator, with the topics that its broker would know.
type ownSite struct {
	story     *story
	config    consumergroup.Config
	topics    map[string]consumergroup.Topic
	revision  int64
	producers []string // transactional ids, by producer id
	kafkas    kafkasLog
}

// newOwnStory returns a story on our coordinator. If the file kafkasLog exists, topics get the ids that they have there.
func newOwnStory(t *testing.T, kafkasLog string) (*story, *ownSite) {
	s := newStory(t)
	o := &ownSite{story: s, config: consumergroup.DefaultConfig(), topics: map[string]consumergroup.Topic{}}
	data, err := os.ReadFile(kafkasLog)
	if err == nil {
		err = json.Unmarshal(data, &o.kafkas)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	o.config.HeartbeatInterval, o.config.MaxSize = 100*time.Millisecond, storyMaxSize
	s.site, s.quiet, s.o.Told = o, true, nil
	s.o.Known = func(tp kafka.TopicPartition) bool { return tp.Partition < o.topics[tp.Topic].Partitions }
	s.o.MemberID = func() string {
		s.ids++
		return fmt.Sprintf("00000000-0000-4000-8000-%012d", s.ids)
	}
	s.o.Consumer, s.o.Topics = &o.config, o
	o.configure(storySession, 0)
	return s, o
}

func (o *ownSite) failover() { o.story.directive(&datadriven.TestData{Cmd: "failover"}) }

func (o *ownSite) configure(session, assignmentInterval time.Duration) {
	o.config.SessionTimeout, o.config.AssignmentInterval = session, assignmentInterval
	o.failover()
}

func (o *ownSite) createTopic(name string, partitions int32) (id [16]byte) {
	n := len(o.story.topics)
	binary.BigEndian.PutUint32(id[:], uint32(n+1))
	if n < len(o.kafkas.TopicIDs) {
		copy(id[:], o.kafkas.TopicIDs[n])
	}
	o.topics[name] = consumergroup.Topic{Name: name, ID: id, Partitions: partitions}
	o.revision++
	return id
}

func (o *ownSite) growTopic(name string, partitions int32) {
	o.topics[name] = consumergroup.Topic{Name: name, ID: o.topics[name].ID, Partitions: partitions}
	o.revision++
}

func (o *ownSite) deleteTopic(name string) {
	var gone []kafka.TopicPartition
	for n := range o.topics[name].Partitions {
		gone = append(gone, kafka.TopicPartition{Topic: name, Partition: n})
	}
	delete(o.topics, name)
	o.revision++
	o.story.do(o.story.c.TopicsDeleted(o.story.now, gone))
}

func (o *ownSite) advance(d time.Duration) { o.story.advance(d) }

func (o *ownSite) beginTransaction(id string) (producer int64, epoch int16) {
	if !slices.Contains(o.producers, id) {
		o.producers = append(o.producers, id)
	}
	return int64(slices.Index(o.producers, id)), 0
}

func (o *ownSite) endTransaction(id string, commit bool) {
	line := fmt.Sprintf("marker producer=%d", slices.Index(o.producers, id))
	if commit {
		line += " commit"
	}
	o.story.directive(mustParse(o.story.t, line))
}

func (o *ownSite) log() []byte { return o.story.log }

func (o *ownSite) loadKafkas() {
	o.story.log = slices.Clone(o.kafkas.Batches)
	o.failover()
}

func (o *ownSite) Named(name string) (consumergroup.Topic, bool) {
	t, ok := o.topics[name]
	return t, ok
}

func (o *ownSite) WithID(id kafka.TopicID) (consumergroup.Topic, bool) {
	for _, t := range o.topics {
		if t.ID == id {
			return t, true
		}
	}
	return consumergroup.Topic{}, false
}

func (o *ownSite) All() []consumergroup.Topic { return slices.Collect(maps.Values(o.topics)) }

func (o *ownSite) Revision() int64 { return o.revision + 1 }
