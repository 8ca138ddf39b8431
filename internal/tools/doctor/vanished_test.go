package doctor

import (
	"context"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestHandEdits(t *testing.T) {
	const vanished, leftOver = "e topic-vanished|" + logPath + "|keep /config/topics/log", "w config-without-topic|/config/topics/log|log"
	for name, c := range map[string]struct {
		change func(tree)
		want   string
		texts  []string
	}{
		"the znodes were removed": {func(g tree) { g.Delete(logPath) }, vanished, []string{"reassign verify", "!zk delete /config",
			`"leader":13,"leader_epoch":1005002,"controller_epoch":5,"isr":[13]}' --at-version 1000`, `"partitions":{"0":[11,12],"1":[13,11]}`}},
		"a leader has restarted since": {func(g tree) { g.Delete(logPath); g.Delete("/brokers/ids/13"); g.Broker(13, "c") }, vanished, []string{"let doctor ask the brokers", "!zkcontroller zk"}},
		"a follower has restarted": {func(g tree) {
			g.Delete(logPath)
			g.Delete("/brokers/ids/12")
			g.Broker(12, "b")
			g.State("pay", 1, 12, 12, 13, 11)
		}, vanished, []string{"zk create"}},
		"it was deleted": {func(g tree) { g.Delete(logPath); g.Delete("/config/topics/log") }, "", nil},
		"its deletion was cut short": {func(g tree) { g.Delete(logPath); g.Set(zkpaths.DeleteTopicPath("log"), nil) },
			leftOver + "; w deletion-without-topic|/admin/delete_topics/log|log", nil},
		"it was deleted, and a creation failed": {func(g tree) { g.Delete(logPath); g.Delete("/config/topics/log"); g.config("topics/log", "a", "b") },
			leftOver, []string{"keep the node", "if no broker has"}},
		"a replica was written in": {func(g tree) { g.replace(logPath, "[11,12]", "[11,12,13]"); g.replace(logPath, "[13,11]", "[13,11,12]") },
			"e replicas-edited|log-0|from [11,12] to [11,12,13]", []string{`"partitions":{"0":[11,12],"1":[13,11]}`, `"replicas":[13,11,12]`}},
		"a reassigned replica lags": {func(g tree) {
			g.replace(logPath, "[11,12]", "[11,13]")
			g.State("log", 0, 11, 11)
			g.replace(logState, `"leader_epoch":2`, `"leader_epoch":4`)
		}, "e under-replicated|log-0|13", nil},
	} {
		t.Run(name, func(t *testing.T) {
			g := healthy()
			o := Options{Since: g.snapshot(), Wait: noPause}
			c.change(g)
			r := mustCheck(t, g.Tree, o)
			expect(t, r, c.want)
			expectText(t, r, c.texts...)
		})
	}
}

func TestVanishedTopicIsRestoredAsTheBrokersHaveIt(t *testing.T) {
	for leader, texts := range map[kafka.BrokerID][]string{
		12: {`"leader":12,"leader_epoch":1005002,"controller_epoch":5,"isr":[12]}`, `"partitions":{"0":[13,12]}`, "!reassign verify"},
		13: {"kafka-dump-log.sh", "!zkcontroller zk"}, // it has come back without the replica
		-1: {"kafka-dump-log.sh", "!zkcontroller zk"}, // the snapshot's leader is known to be outdated
	} {
		g := healthy()
		o := Options{Since: g.snapshot()}
		g.Delete(logPath)
		a := agreeing(g.snapshot())
		a.Topics.Value = slices.Insert(a.Topics.Value, 0, brokermeta.Topic{Name: "log", Partitions: []brokermeta.Partition{{Leader: leader, Replicas: ids{13, 12}}}})
		a.store(12, "log-0", 1)
		o.Ask = func(context.Context, *zkmeta.Cluster, brokermeta.Parts) *brokermeta.Cluster { return a.Cluster }
		r := mustCheck(t, g.Tree, o)
		expect(t, r, "e topic-vanished|"+logPath+"|log")
		expectText(t, r, texts...)
	}
}

func TestTopicsWithObserversAreNotJudged(t *testing.T) {
	g := healthy()
	g.lag13()
	g.config("topics/pay", "confluent.placement.constraints", `{"version":1,"replicas":[{"count":2}],"observers":[{"count":1}]}`)
	g.config("topics/log", "confluent.placement.constraints", `{"version":1,"replicas":[{"count":2}],"observers":[]}`)
	r := mustCheck(t, g.Tree, Options{})
	expect(t, r, "e under-replicated|log-1|1 partition")
	expectText(t, r, "topics with observers (pay)")

	g.config("brokers/<default>", "min.insync.replicas", "2")
	g.State("pay", 0, 11, 11)
	expectText(t, mustCheck(t, g.Tree, Options{}), "under-min-isr pay-0")
}
