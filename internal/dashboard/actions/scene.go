package actions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// script is a story before it has brokers and a topic. In its texts {topic} stands for the topic,
// {a}, {b} and {c} for the brokers, {lag} for how long it takes to leave an ISR, and {lag time}
// for replica.lag.time.max.ms. A line break begins a paragraph.
type script struct {
	name, title, teaches, recap string
	topic                       string // the topic's name without "story-"
	moves                       bool   // it needs /admin/reassign_partitions
	steps                       []scriptStep
}

type scriptStep struct {
	title, text, look, waiting string
	plans                      func(stage) []*Plan
	// condition describes the cluster once it is in the state that the step promises, and returns "" until then.
	condition func(view) (string, error)
}

func placeholders(topic, a, b, c string, lag time.Duration) *strings.Replacer {
	return strings.NewReplacer("{topic}", topic, "{a}", a, "{b}", b, "{c}", c, "{lag}", lagRule(lag), "{lag time}", fmt.Sprintf("%g s", lag.Seconds()))
}

func (s script) story(words *strings.Replacer) Story {
	story := Story{Name: s.name, Title: s.title, Teaches: s.teaches, Recap: s.recap}
	for _, step := range s.steps {
		story.Steps = append(story.Steps, Step{Title: words.Replace(step.title), Text: words.Replace(step.text), Look: words.Replace(step.look)})
	}
	return story
}

// castSize is the number of brokers in every story.
const castSize = 3

// scene is a script with its brokers and topic. Only the story's goroutine changes it.
type scene struct {
	cluster.Inside
	script script
	story  Story
	plans  [][]*Plan // by step
	waits  []string  // by step
	tp     kafka.TopicPartition
	// If the controller is one of them, it is c, which no story kills: a failover would distract.
	a, b, c kafka.BrokerID

	// What the steps have done, for the conditions and the cleanup.
	created        bool
	paused, killed []kafka.BrokerID
	before         Load // the producer's figures at the last fault
	frozen         *cluster.Frozen
	frozenEpoch    int32
	answer         chan kafka.ErrorCode // of the frozen controller to the work that it was given
}

// newScene checks that the cluster can play a script, and changes nothing.
func (v *session) newScene(ctx context.Context, script script) (*scene, error) {
	if err := v.checkScript(ctx, script); err != nil {
		return nil, err
	}
	cast, err := v.cast(ctx)
	if err != nil {
		return nil, err
	}
	topic, err := v.freeTopic(ctx, "story-"+script.topic)
	if err != nil {
		return nil, err
	}
	s := &scene{Inside: v.Inside, script: script, tp: kafka.TopicPartition{Topic: topic}, a: cast[0], b: cast[1], c: cast[2], answer: make(chan kafka.ErrorCode, 1)}
	words := placeholders(topic, list(cast[:1]), list(cast[1:2]), list(cast[2:]), v.LagTime())
	s.story = script.story(words)
	for i, step := range script.steps {
		plans := step.plans(stage{s, v})
		for _, plan := range plans {
			s.story.Steps[i].Commands = append(s.story.Steps[i].Commands, plan.Commands...)
		}
		s.plans, s.waits = append(s.plans, plans), append(s.waits, words.Replace(step.waiting))
	}
	return s, nil
}

// checkCluster looks only at the options, so the cluster need not run yet.
func checkCluster(v cluster.Inside) error {
	switch {
	case len(v.BrokerIDs()) < castSize:
		return fmt.Errorf("a story needs %d brokers; start dev with --brokers %[1]d", castSize)
	case !v.KeepsRecords():
		return errNoRecords
	case !v.DeletesTopics():
		return fmt.Errorf("a story deletes its topic at the end, but %w", errNoDeletion)
	}
	return nil
}

func (v *session) checkScript(ctx context.Context, script script) error {
	if err := checkCluster(v.Inside); err != nil {
		return err
	}
	if err := v.admin().CheckWritable(ctx); err != nil {
		return fmt.Errorf("a story needs a controller in ZooKeeper mode: %w", err)
	}
	busy, err := v.exists(ctx, zkpaths.ReassignPartitions)
	if busy && script.moves {
		return errors.New(moveBusy)
	}
	return err
}

// cast returns the brokers of a story in the order a, b, c.
func (v *session) cast(ctx context.Context) ([]kafka.BrokerID, error) {
	if err := v.Ready(ctx); err != nil {
		return nil, err
	}
	healthy, err := v.Healthy(ctx)
	if err != nil {
		return nil, err
	}
	if len(healthy) < castSize {
		return nil, fmt.Errorf("a story needs %d live brokers without faults; restart or resume broker %s first", castSize, list(kafka.Without(v.BrokerIDs(), healthy)))
	}
	controller, _, err := v.controller(ctx)
	if slices.Contains(healthy, controller) {
		healthy = append(kafka.Without(healthy, []kafka.BrokerID{controller}), controller)
	}
	return healthy[:castSize], err
}

// freeTopic returns base, with a number if that is taken.
func (v *session) freeTopic(ctx context.Context, base string) (string, error) {
	for n, name := 2, base; ; n, name = n+1, base+strconv.Itoa(n) {
		taken, err := v.topicRemains(ctx, name)
		if err != nil || !taken {
			return name, err
		}
	}
}

// topicRemains reports whether a topic or its mark for deletion exists.
func (v *session) topicRemains(ctx context.Context, name string) (bool, error) {
	if there, err := v.exists(ctx, zkpaths.TopicPath(name)); there || err != nil {
		return there, err
	}
	return v.exists(ctx, zkpaths.DeleteTopicPath(name))
}
