package groups_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The stories of the consumer protocol have the answers of Kafka 4, and beside them are logs that it wrote.
const (
	consumerStories = "testdata/kafka-" + testenv.Kafka4 + "/stories"
	consumerLogs    = "testdata/kafka-" + testenv.Kafka4 + "/logs"
)

// The settings of all stories, unless "options" changes them.
const (
	storySession = time.Minute
	storyMaxSize = 4
)

// butHere follows Kafka's answer to a directive with "differs=", and precedes ours.
const butHere = "but here:\n"

// site is where a story plays: our coordinator, or Kafka. Its calls return when the coordinator knows of the change.
type site interface {
	configure(session, assignmentInterval time.Duration)
	createTopic(name string, partitions int32) (id [16]byte)
	growTopic(name string, partitions int32)
	deleteTopic(name string)
	advance(time.Duration)
	// beginTransaction returns the producer of an open transaction that includes the offsets topic.
	beginTransaction(id string) (producer int64, epoch int16)
	endTransaction(id string, commit bool)
	// log returns the batches that the story has added to the offsets topic.
	log() []byte
	// loadKafkas replaces our coordinator by one that loads the log that Kafka had at this point.
	loadKafkas()
}

// story plays the directives of one file. Beyond the requests of TestStories, these are:
//
//	options session=D assignment-interval=D
//	create t=3, grow t=4, drop t    change topics
//	advance by=D
//	beat, show                      ConsumerGroupHeartbeat and ConsumerGroupDescribe
//	end P commit, end P abort       end the transaction that txn-commit began
//	records                         print the new records of the offsets topic
//	load-kafkas                     go on from the log that Kafka wrote
//
// A client's member id is its name, until an argument or an answer changes it. epoch=N holds for one request.
// Lists that have no order are printed sorted, unless the directive says "as-sent".
type story struct {
	*world
	site     site
	topics   []storyTopic      // also the deleted ones
	assigned map[string]string // by client: its last assignment
	printed  int               // bytes of the log
}

// storyTopic is printed in place of its id: t, and t#2 when it is created again.
type storyTopic struct {
	label string
	id    [16]byte
}

func newStory(t *testing.T) *story {
	return &story{world: newWorld(t), assigned: map[string]string{}}
}

func eachConsumerStory(t *testing.T, f func(t *testing.T, path string)) {
	paths, err := filepath.Glob(consumerStories + "/*")
	if err != nil || len(paths) == 0 {
		t.Fatalf("stories: %v, %v", paths, err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) { f(t, path) })
	}
}

// play returns what a directive prints.
func (s *story) play(t *testing.T, d *datadriven.TestData) string {
	s.t = t
	s.out.Reset()
	a := args{s.world, d}
	switch d.Cmd {
	case "options":
		s.site.configure(a.dur("session", storySession), a.dur("assignment-interval", 0))
	case "create":
		for _, arg := range d.CmdArgs {
			s.created(arg.Key, s.site.createTopic(arg.Key, int32(a.num(arg.Key, 0))))
		}
	case "grow":
		s.site.growTopic(d.CmdArgs[0].Key, int32(a.num(d.CmdArgs[0].Key, 0)))
	case "drop":
		s.site.deleteTopic(d.CmdArgs[0].Key)
	case "advance":
		s.site.advance(a.dur("by", 0))
	case "end":
		s.site.endTransaction(a.plain()[0], a.has("commit"))
	case "load-kafkas":
		s.site.loadKafkas()
	case "records":
		s.records()
	default:
		s.ask(a)
	}
	if a.has("as-sent") {
		return s.out.String()
	}
	return s.readable(s.out.String())
}

// ask sends a request and waits for its answer.
func (s *story) ask(a args) {
	name := a.plain()[0]
	isNew := s.clients[name] == nil
	who := s.client(name)
	if isNew && a.d.Cmd == "beat" {
		who.member = name
	}
	if member := a.escaped("member"); member != nil {
		who.member = *member
	}
	if a.has("instance") {
		who.instance = a.escaped("instance")
	}
	if text(who.instance) == "null" {
		who.instance = nil
	}
	remembered, once := who.generation, int32(a.num("epoch", int64(who.generation)))
	who.generation = once

	// The requests of TestStories would read these arguments in their own way.
	rest := *a.d
	rest.CmdArgs = slices.DeleteFunc(slices.Clone(rest.CmdArgs), func(arg datadriven.CmdArg) bool {
		return arg.Key == "member" || arg.Key == "instance" || arg.Key == "epoch"
	})
	switch a.d.Cmd {
	case "beat":
		s.beat(a, who)
	case "show":
		s.show(a, who)
	case "txn-commit":
		producer, epoch := s.site.beginTransaction(name)
		rest.CmdArgs = append(rest.CmdArgs,
			datadriven.CmdArg{Key: "producer", Vals: []string{strconv.FormatInt(producer, 10)}},
			datadriven.CmdArg{Key: "epoch", Vals: []string{strconv.Itoa(int(epoch))}})
		fallthrough
	default:
		s.request(args{s.world, &rest})
	}
	for s.remote != nil && s.out.Len() == 0 {
		s.remote.next(s.t)
	}
	if who.generation == once {
		who.generation = remembered
	}
}

var (
	classicID   = regexp.MustCompile(`-[0-9a-f]{8}-[0-9a-f-]{27}\b`)
	generatedID = regexp.MustCompile(`^[A-Za-z0-9_-]{22}$`)
)

// readable hides the random part of member ids, and sorts listed groups and the partitions of offsets.
func (s *story) readable(out string) string {
	if out == "" {
		return "ok\n"
	}
	for _, c := range s.clients {
		if generatedID.MatchString(c.member) {
			out = strings.ReplaceAll(out, c.member, "id-of-"+c.name)
		}
	}
	lines := strings.Split(classicID.ReplaceAllString(out, "-…"), "\n")
	for i, line := range lines {
		if strings.Contains(line, " <- ListGroups") || strings.Contains(line, " <- Offset") {
			lines[i] = normal(lines[i : i+1])[0]
		}
	}
	return strings.Join(lines, "\n")
}

func (s *story) created(name string, id [16]byte) {
	label := name
	for n := 2; s.idOf(label) != unknownTopic; n++ {
		label = fmt.Sprintf("%s#%d", name, n)
	}
	s.topics = append(s.topics, storyTopic{label, id})
}

var unknownTopic = [16]byte{0: 0xff}

func (s *story) idOf(label string) [16]byte {
	for _, t := range s.topics {
		if t.label == label {
			return t.id
		}
	}
	return unknownTopic
}

func (s *story) nameOf(id [16]byte) string {
	for _, t := range s.topics {
		if t.id == id {
			return t.label
		}
	}
	return fmt.Sprintf("%x", id)
}

// kafkasLog is what "load-kafkas" loads.
type kafkasLog struct {
	TopicIDs [][]byte // in the order of creation
	Batches  []byte
}

func kafkasLogOf(storyPath string) string {
	return filepath.Join(consumerLogs, filepath.Base(storyPath)+".json")
}
