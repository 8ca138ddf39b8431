package problem

import (
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Outcome says what the controller did about a Problem.
type Outcome string

// The outcomes. Each reads as the verb of Problem.Subject.
const (
	Refused  Outcome = "refused"  // it will not be done, and the request is gone
	Ignored  Outcome = "ignored"  // the znode stays as it was written, but has no effect
	Waits    Outcome = "waits"    // it is done when the reason is gone
	Accepted Outcome = "accepted" // it was done, although it looks like a mistake
)

// The outcomes of an outcome.Result. A Problem never has them.
const (
	Done        Outcome = "done"
	NothingToDo Outcome = "nothing to do"
)

// Problem is something that the controller refuses, ignores or waits for.
type Problem struct {
	Subject string  `json:"subject"` // such as "reassignment of orders-0", or a path
	Outcome Outcome `json:"outcome"`
	Reason  string  `json:"reason"`
	Remedy  string  `json:"remedy,omitempty"`

	// What it concerns, for filters. All are optional.
	Path       string           `json:"path,omitempty"`
	Topic      string           `json:"topic,omitempty"`
	Partitions []int32          `json:"partitions,omitempty"` // of Topic; none means all
	Brokers    []kafka.BrokerID `json:"brokers,omitempty"`

	// Key is set if the problem outlasts its event. It lasts until a later row with that key replaces it or has
	// Ended, or until the controller's term ends.
	Key   string `json:"key,omitempty"`
	Ended bool   `json:"ended,omitempty"`
}

// String returns the problem as a sentence, without the remedy.
func (p Problem) String() string {
	reason := strings.TrimSuffix(p.Reason, ".") // some of Kafka's messages have a period, and a remedy may follow
	switch {
	case p.Ended && p.Outcome == Waits:
		return p.Subject + " no longer waits"
	case p.Ended:
		return p.Subject + " is no longer " + string(p.Outcome)
	case p.Outcome == Accepted:
		return p.Subject + " accepted, although " + reason
	}
	return p.Subject + " " + string(p.Outcome) + ": " + withSubject(reason)
}

// withSubject completes a reason that was written to follow a path, such as "is not JSON".
func withSubject(reason string) string {
	switch verb, _, _ := strings.Cut(reason, " "); verb {
	case "is", "has", "lacks", "lists", "names", "cannot":
		return "it " + reason
	}
	return reason
}

// At returns a problem whose subject is a znode.
func At(path string, outcome Outcome, reason, remedy string) Problem {
	p := Problem{Subject: path, Outcome: outcome, Reason: reason, Remedy: remedy, Path: path}
	for _, dir := range []string{zkpaths.BrokerTopics, zkpaths.DeleteTopics, zkpaths.ConfigTopics} {
		if rest, ok := strings.CutPrefix(path, dir+"/"); ok {
			p.Topic, _, _ = strings.Cut(rest, "/")
		}
	}
	if tp, ok := zkpaths.ParsePartitionStatePath(path); ok {
		p.Partitions = []int32{tp.Partition}
	}
	if id, ok := zkpaths.ParseBrokerPath(path); ok {
		p.Brokers = []kafka.BrokerID{id}
	}
	return p
}

// OfPartitions returns a problem of some partitions of one topic, whose subject begins with what.
func OfPartitions(what string, ps []*statemachine.Partition, brokers []kafka.BrokerID) *Problem {
	names := slicesx.Map(ps, func(p *statemachine.Partition) kafka.TopicPartition { return p.TopicPartition })
	return &Problem{
		Subject:    what + humanize.List(names),
		Topic:      ps[0].Topic.Name,
		Partitions: slicesx.Map(ps, func(p *statemachine.Partition) int32 { return p.Partition }),
		Brokers:    slicesx.SortedSet(brokers),
	}
}

// OfReassignment returns a problem with an entry of /admin/reassign_partitions.
func OfReassignment(tp kafka.TopicPartition, outcome Outcome, reason, remedy string) Problem {
	return Problem{Subject: "reassignment of " + tp.String(), Outcome: outcome, Reason: reason, Remedy: remedy,
		Path: zkpaths.ReassignPartitions, Topic: tp.Topic, Partitions: []int32{tp.Partition}}
}

// Line is a line of the log. That of a Problem also gets the outcome, path, reason and remedy as fields.
type Line struct {
	Level   logrus.Level
	Message string        // see logging.Repeats
	Fields  logrus.Fields // may be nil
}

// Info returns a Line for what needs no action.
func Info(message string, fields logrus.Fields) Line {
	return Line{logrus.InfoLevel, message, fields}
}

// Warning returns a Line for what the controller or the cluster may still put right.
func Warning(message string, fields logrus.Fields) Line {
	return Line{logrus.WarnLevel, message, fields}
}

// Failure returns a Line for what only the user can put right.
func Failure(message string, fields logrus.Fields) Line {
	return Line{logrus.ErrorLevel, message, fields}
}

// Fields returns the log fields that name a partition.
func Fields(tp kafka.TopicPartition) logrus.Fields {
	return logrus.Fields{"topic": tp.Topic, "partition": tp.Partition}
}
