package snapshot_test

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func diff(t *testing.T, a, b *zkmeta.Tree, all bool) string {
	t.Helper()
	a, err := snapshot.Take(t.Context(), a, false)
	check(t, err)
	b, err = snapshot.Take(t.Context(), b, false)
	check(t, err)
	var out strings.Builder
	check(t, snapshot.PrintDiff(&out, snapshot.Diff(a, b, all)))
	return out.String()
}

func TestDiffIgnoresTheProgressOfAMigration(t *testing.T) {
	before, after := treetest.Healthy(), treetest.Healthy()
	after.Set(zkpaths.Migration, krafttest.Migration(20))
	if got := diff(t, before.Tree, after.Tree, false); !strings.HasPrefix(got, "/migration  new") {
		t.Errorf("a new migration: %q", got)
	}
	before.Set(zkpaths.Migration, krafttest.Migration(20))
	after.Set(zkpaths.Migration, krafttest.Migration(21))
	if got := diff(t, before.Tree, after.Tree, true); got != "" {
		t.Errorf("a later offset: %q", got)
	}
}

func TestDiff(t *testing.T) {
	type builder = *treetest.Builder
	set := func(path, data string) func(builder) { return func(g builder) { g.Set(path, []byte(data)) } }
	for _, c := range []struct {
		change        func(builder)
		want, withAll string
	}{
		{func(g builder) { g.State("pay", 0, 12, 12, 13) }, "pay-0  leader 11 -> 12, ISR [11,12,13] -> [12,13]", "0 -> 1"},
		{func(g builder) { g.State("pay", 0, 11, 11, 12, 13) }, "", "mzxid"},
		{func(g builder) { g.Topic("load", treetest.IDs{11}, treetest.IDs{12}) }, "topic load  new, 2 partitions", ""},
		{func(g builder) { g.Delete("/brokers/topics/pay") }, "topic pay  gone", ""},
		{func(g builder) { g.Delete("/brokers/topics/pay/partitions/1") }, "pay-1  leader 12 -> none, ISR [12,13,11] -> none", "leader_epoch"},
		{func(g builder) { g.Controller(12) }, "controller  broker 11 -> 12", "owner"},
		{func(g builder) { g.Broker(14, "d") }, `broker 14  new, endpoints ["PLAINTEXT://k14.example.net:9092"], rack "d"`, "timestamp"},
		{func(g builder) { g.Put(zkmeta.Znode{Path: "/brokers/topics", Code: zkpaths.NoAuth}) }, "", ""},
		{set("/brokers/topics/log", `{"version":2,"partitions":{"0":[11,12,13],"1":[13,11],"2":[12]},"adding_replicas":{"0":[13]}}`),
			"log-0  replicas [11,12] -> [11,12,13], adding none -> [13]\nlog-2  new, replicas [12]", ""},
		{set("/brokers/topics/log", "oops"), "topic log  data none -> oops\nlog-0  gone\nlog-1  gone", ""},
		{set("/admin/delete_topics/pay", ""), "topic pay  deletion none -> requested", ""},
		{set("/config/topics/pay", `{"config":{"retention.ms":"5"}}`), "topic pay  config retention.ms none -> 5", ""},
		{set("/config/topics/pay", `{ "config":{} }`), "", "data"},
		{set("/config/brokers/11", `{"config":{"ssl.key.password":"x"}}`), "broker 11  config ssl.key.password none -> (left out)", ""},
		{set("/config/changes/config_change_0000000000", "{}"), "", "config_change_0000000000  new"},
		{set("/admin/x", "\x1b[2J"), `/admin/x  new, data \x1b[2J`, ""},
	} {
		before, after := treetest.Healthy(), treetest.Healthy()
		c.change(after)
		if got := strings.TrimSpace(diff(t, before.Tree, after.Tree, false)); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
		if got := diff(t, before.Tree, after.Tree, true); !strings.Contains(got, c.withAll) {
			t.Errorf("with all, %q is missing from\n%s", c.withAll, got)
		}
	}
}
