package zkshell

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const plan = `{"version":1,"partitions":[{"topic":"pay","partition":0,"replicas":[12]}]}`

func TestMisplacedRequestIsWrittenWithANote(t *testing.T) {
	sequential := func(p, data string) Request {
		return Request{Op: zkpaths.CreateSequential, Path: p, Data: []byte(data)}
	}
	for _, tc := range []struct {
		request Request
		note    string // its end
	}{
		{create("/admin/reassign_partition", plan), "did you mean /admin/reassign_partitions?"},
		{create("/admin/reassign-partitions", plan), "did you mean /admin/reassign_partitions?"},
		{create("/reassign_partitions", plan), "did you mean /admin/reassign_partitions?"},
		{sequential("/admin/reassign_partitions", plan), "leave out --sequential"},
		{create("/admin/preferred_replica_election/pay", ""), "only the data of /admin/preferred_replica_election; write the request there"},
		{set("/admin/delete_topics", "pay\n"), "create /admin/delete_topics/pay"},
		{set("/admin/delete_topics", "pay\x1b[2J"), "create /admin/delete_topics/TOPIC"},
		{create("/admin/delete_topic", "pay"), "did you mean /admin/delete_topics/pay?"},
		{create("/delete_topics/pay", ""), "did you mean /admin/delete_topics/pay?"},
		{set("/brokers/topics", "pay"), "create /brokers/topics/TOPIC"},
		{sequential("/isr_change_notification", "{}"), "create /isr_change_notification/isr_change_ with --sequential"},

		{create("/admin/reassign_partitions", plan), ""},
		{create("/admin/delete_topics/pay", ""), ""},
		{set("/admin/delete_topics", ""), ""},
		{remove("/delete_topics"), ""},
		{create("/configs", "{}"), ""},
		{sequential("/lock", ""), ""},
		{create("/admin/policies", "{}"), ""},
	} {
		g := treetest.Healthy()
		for _, p := range []string{zkpaths.DeleteTopics, zkpaths.ISRNotifications, zkpaths.PreferredElection, "/delete_topics"} {
			g.Set(p, nil)
		}
		c, err := Prepare(t.Context(), serve(t, g.Tree), tc.request)
		if err == nil {
			_, err = c.Apply(t.Context())
		}
		if err != nil {
			t.Errorf("%s: %v", tc.request.Path, err)
		} else if !strings.HasSuffix(c.Note, tc.note) || (c.Note == "") != (tc.note == "") {
			t.Errorf("%s: the note is %q, want %q", tc.request.Path, c.Note, tc.note)
		}
	}
}

func TestRefusalOfAMisplacedRequestNamesItsPlace(t *testing.T) {
	g := treetest.Healthy()
	g.Set(zkpaths.DeleteTopics, nil)
	s := serve(t, g.Tree)
	write(t, s, create("/admin/delete_topics", "pay"), "the node exists; the controller reads only the children of /admin/delete_topics; create /admin/delete_topics/pay")
	write(t, s, create("/admin/delete_topic/pay", ""), "did you mean /admin/delete_topics/pay?")
	write(t, s, create("/admin/reassign_partition/pay", plan), "did you mean /admin/reassign_partitions?")
	write(t, s, set("/admin/reassign_partition", plan), "did you mean /admin/reassign_partitions?")
	write(t, s, create("/cluster/id", "{}"), `"zk set" changes it`)
}
