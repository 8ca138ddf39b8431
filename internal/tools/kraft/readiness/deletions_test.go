package readiness

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestADeletionThatDoesNotEndIsNotReady(t *testing.T) {
	g := krafttest.Base()
	g.Set(zkpaths.DeleteTopicPath("log"), nil)
	expect(t, g.Tree, Options{}, "warning deletion-pending")

	var later Options
	later.Now = func() time.Time { return time.UnixMilli(treetest.Mtime).Add(time.Hour) }
	expect(t, g.Tree, later, "error deletion-overdue, warning deletion-pending")

	z, _ := g.Get(zkpaths.TopicPath("log"))
	topic, err := zkpaths.DecodeTopic("log", z.Data)
	must(t, err)
	topic.Partitions[0].Adding = topic.Partitions[0].Replicas[:1]
	g.Set(z.Path, zkpaths.EncodeTopic(topic))
	expect(t, g.Tree, Options{}, "error deletion-during-move, warning deletion-pending")
}
