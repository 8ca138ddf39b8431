package zkmeta_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestUnderRunDespiteAReassignmentThatNamesIt(t *testing.T) {
	for topic, want := range map[string]bool{
		`{"version":2,"partitions":{"0":[1,1000]},"adding_replicas":{"0":[1000]}}`: true,
		`{"version":2,"partitions":{"0":[1,1000]}}`:                                false, // a broker whose registration was deleted
	} {
		b := treetest.New()
		b.Broker(1, "")
		b.Controller(1000)
		b.Topic("t", []kafka.BrokerID{1})
		b.Set(zkpaths.TopicPath("t"), []byte(topic))
		if got := read(t, b.Tree).UnderRun(); got != want {
			t.Errorf("with %s: got %t, want %t", topic, got, want)
		}
	}
}
