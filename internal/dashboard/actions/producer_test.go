package actions_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// franz-go reports only the name of the error code, which says nothing of memory.
func TestLoadSaysThatMemoryIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "3.9", 10*time.Second, func(o *cluster.ClusterOptions) { o.LogMemory = 64 << 10 })
		r.check(r.cluster.CreateTopic(t.Context(), cluster.Topic{Name: "t", Partitions: 1, Replication: 3}))
		r.do("load", "topic=t&rate=100&size=1000")
		testenv.Eventually(r, "records are refused", func() bool { return r.Loads()[0].Failed > 0 })
		if why := r.Loads()[0].LastError; !strings.Contains(why, "memory is full: delete a topic") {
			t.Errorf("the load shows %q", why)
		}
	})
}
