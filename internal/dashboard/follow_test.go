package dashboard_test

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestDrawingStaysWithAPartitionThatTheElectionChanged(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	d.createOnTwo("many", 1200) // more than a change lists or counts
	d.zk.Set(zkpaths.TopicPath("pay"), []byte(`{"version":2,"partitions":{"0":[2,1],"1":[2,1]}}`))
	await(t, "the new topic", func() bool { return d.page("/").follows() == "pay-0" })
	d.fault("kill", 2)
	await(t, "the election", func() bool { return strings.Contains(d.page("/?follow=pay-1").one("#news").text(), "left") })
	elected := d.page("/").follows()
	for drawn, want := range map[string]string{
		"pay-1":     "pay-1",     // it has a new leader
		"many-1198": "many-1198", // its ISR has shrunk
		"many-1199": elected,     // it has no replica on broker 2
	} {
		if got := d.pageDrawing(drawn).follows(); got != want {
			t.Errorf("the reader of %s gets %s, want %s", drawn, got, want)
		}
	}
}
