package problem_test

import (
	"reflect"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

func TestProblemReadsAsASentence(t *testing.T) {
	for _, c := range []struct {
		outcome problem.Outcome
		reason  string
		ended   bool
		want    string
	}{
		{problem.Refused, "there is no such topic", false, "/a refused: there is no such topic"},
		{problem.Waits, "broker 1 is down", false, "/a waits: broker 1 is down"},
		{problem.Accepted, "broker 1 is down", false, "/a accepted, although broker 1 is down"},
		{problem.Waits, "broker 1 is down", true, "/a no longer waits"},
		{problem.Ignored, "is not JSON", true, "/a is no longer ignored"},
		{problem.Ignored, "is not JSON", false, "/a ignored: it is not JSON"},
		{problem.Ignored, "has no version", false, "/a ignored: it has no version"},
		{problem.Ignored, "lacks a leader", false, "/a ignored: it lacks a leader"},
		{problem.Ignored, "lists nothing", false, "/a ignored: it lists nothing"},
		{problem.Ignored, "names no broker", false, "/a ignored: it names no broker"},
		{problem.Ignored, "cannot be read", false, "/a ignored: it cannot be read"},
		{problem.Ignored, "isr is empty", false, "/a ignored: isr is empty"},
	} {
		p := problem.Problem{Subject: "/a", Outcome: c.outcome, Reason: c.reason, Remedy: "repair it", Ended: c.ended}
		if got := p.String(); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

// The timeline filters problems by topic, partition and broker.
func TestPathSaysWhatAProblemConcerns(t *testing.T) {
	for path, want := range map[string]problem.Problem{
		"/brokers/topics/t":                    {Topic: "t"},
		"/brokers/topics/t/partitions/3/state": {Topic: "t", Partitions: []int32{3}},
		"/admin/delete_topics/t":               {Topic: "t"},
		"/config/topics/t":                     {Topic: "t"},
		"/brokers/ids/7":                       {Brokers: []kafka.BrokerID{7}},
		"/brokers/ids/seven":                   {},
		"/brokers/topics":                      {},
		"/brokers/topics2/t":                   {},
	} {
		want.Subject, want.Path = path, path
		want.Outcome, want.Reason, want.Remedy = problem.Ignored, "reason", "remedy"
		if got := problem.At(path, problem.Ignored, "reason", "remedy"); !reflect.DeepEqual(got, want) {
			t.Errorf("got %#v, want %#v", got, want)
		}
	}
}

func TestProblemOfPartitionsNamesEachBrokerOnce(t *testing.T) {
	state := statemachine.NewContext(statemachine.Options{})
	topic := state.AddTopic("t")
	state.SetAssignment(topic, 0, kafka.ReplicaAssignment{})
	state.SetAssignment(topic, 2, kafka.ReplicaAssignment{})

	got := *problem.OfPartitions("creation of ", topic.Partitions(), []kafka.BrokerID{3, 1, 3})
	want := problem.Problem{Subject: "creation of t-0, t-2", Topic: "t", Partitions: []int32{0, 2}, Brokers: []kafka.BrokerID{1, 3}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

func TestProblemOfAReassignmentNamesThePlanAndThePartition(t *testing.T) {
	got := problem.OfReassignment(kafka.TopicPartition{Topic: "t", Partition: 2}, problem.Refused, "reason", "remedy")
	want := problem.Problem{
		Subject: "reassignment of t-2", Outcome: problem.Refused, Reason: "reason", Remedy: "remedy",
		Path: "/admin/reassign_partitions", Topic: "t", Partitions: []int32{2},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

func TestASentenceLeavesItsPeriodToTheCaller(t *testing.T) {
	p := problem.Problem{Subject: "it", Outcome: problem.Refused, Reason: "The partition does not exist."}
	if got := p.String(); got != "it refused: The partition does not exist" {
		t.Errorf("got %q", got)
	}
}
