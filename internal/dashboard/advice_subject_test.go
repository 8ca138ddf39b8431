package dashboard_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestFindingsThatAreNamedAfterAZnodeReachTheirPages(t *testing.T) {
	t.Parallel()
	request := func(partition, replicas string) func(*treetest.Builder) {
		return func(b *treetest.Builder) {
			b.Set(zkpaths.ReassignPartitions, []byte(`{"version":1,"partitions":[{"topic":"pay","partition":`+partition+`,"replicas":`+replicas+`}]}`))
		}
	}
	const topic, first, second = "/topic/pay", "/partition/pay-0", "/partition/pay-1"
	for _, tc := range []struct {
		finding string
		cause   func(*treetest.Builder)
		pages   []string
	}{
		{"stuck-reassignment", request("0", "[11,19]"), []string{topic, first}},
		{"request-ignored", request("1", "[11,12]"), []string{topic, second}},
		{"nothing-to-do", request("0", "[11,12,13]"), []string{topic, first}},
		{"unknown-partition", request("7", "[11]"), []string{topic}},
		{"election-left-over", func(b *treetest.Builder) {
			b.Set(zkpaths.PreferredElection, []byte(`{"version":1,"partitions":[{"topic":"pay","partition":1}]}`))
		}, []string{topic, second}},
		{"deletion-waits", func(b *treetest.Builder) {
			b.Delete(zkpaths.BrokerPath(13))
			b.Set(zkpaths.DeleteTopicPath("pay"), nil)
		}, []string{topic, first, second}},
		{"min-isr-unreachable", func(b *treetest.Builder) {
			b.Set(zkpaths.TopicConfigPath("pay"), zkpaths.EncodeConfig(map[string]string{"min.insync.replicas": "4"}))
		}, []string{topic, first, second}},
		{"state-without-partition", func(b *treetest.Builder) { b.State("pay", 7, 11, 11) }, []string{topic}},
	} {
		t.Run(tc.finding, func(t *testing.T) {
			b := treetest.Healthy()
			tc.cause(b)
			s := saved(t, b.Tree, timeline.NewRing())
			for _, address := range []string{topic, first, second, "/topic/log", "/partition/log-0"} {
				got := strings.Contains(s.get(address), `data-key="`+tc.finding+" ")
				if want := slices.Contains(tc.pages, address); got != want {
					t.Errorf("%s has the finding: %v, want %v", address, got, want)
				}
			}
		})
	}
}
