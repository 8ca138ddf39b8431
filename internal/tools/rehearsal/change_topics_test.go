package rehearsal

import (
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

// These events list a directory that grows with the number of topics, so there must not be one for each topic.
func TestManyTopicsNeedFewListings(t *testing.T) {
	var names []string
	for i := range 100 {
		names = append(names, fmt.Sprint("t", i))
	}
	tree := given(func(g *treetest.Builder) {
		for _, name := range names {
			g.Topic(name, ids{11, 12, 13})
		}
	})
	for _, change := range []Change{Delete{Topics: names}, Alter{Topics: names, Partitions: 2, SetConfig: map[string]string{"segment.ms": "3600000"}}} {
		for _, byZnode := range []bool{false, true} {
			r := run(t, tree, change, Options{ByZnode: byZnode, Steps: true})
			listings := 0
			for _, step := range r.StepList {
				switch step.Event {
				case "TopicChange", "TopicDeletion", "ConfigChange":
					listings++
				}
			}
			if listings == 0 || listings > 10 || !*r.Accepted || len(r.Predicted) != len(names) {
				t.Errorf("%T, by znode %t: %d listings, %d answers, findings %s", change, byZnode, listings, len(r.Predicted), text(r.Findings))
			}
		}
	}
}
