package controller_test

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A refusal without a code of its own, such as a full quota, has the same code as the writes that are rolled back with
// it. Whichever write it hits, only that topic fails, and with ZooKeeper's reason.
func TestQuotaRefusesOneOfTwoNewTopics(t *testing.T) {
	names := []string{"a", "b"}
	for refused, name := range names {
		for _, path := range []string{zkpaths.TopicConfigPath(name), zkpaths.TopicPath(name)} {
			s := newScripted(t)
			s.Active().Store.Inject(sim.Fault{Op: "create", Path: path, Code: zkpaths.Failed, Times: -1})
			var rows []events.NewTopicResult
			s.handle(events.CreateTopics{
				Topics: []events.NewTopic{{Name: "a", Partitions: 1, ReplicationFactor: 1}, {Name: "b", Partitions: 1, ReplicationFactor: 1}},
				Reply:  func(r []events.NewTopicResult) { rows = r },
			})
			if len(rows) != 2 {
				t.Fatalf("CreateTopics returned %+v", rows)
			}
			if got := rows[refused].Message; !strings.Contains(got, path+": fault injected") {
				t.Errorf("%s is refused, and its topic gets %q", path, got)
			}
			if other := 1 - refused; rows[other].Error != kafka.NoError || !s.exists(zkpaths.TopicPath(names[other])) {
				t.Errorf("%s is refused, and topic %s gets %q, want it created", path, names[other], rows[other].Message)
			}
		}
	}
}
