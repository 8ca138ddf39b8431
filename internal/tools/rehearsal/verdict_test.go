package rehearsal

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// In these cases the controller of the copy has no trouble, but the cluster would.
func TestHiddenHarm(t *testing.T) {
	offsets := []edit{func(g *treetest.Builder) { g.Topic(kafka.OffsetsTopic, ids{11, 12}) }}
	short := []edit{configured("topics/pay", minISRKey, "4")}
	for name, c := range map[string]struct {
		given  []edit
		change Change
		want   string
	}{
		"no controller":         {[]edit{without(zkpaths.Controller)}, Stop{ids{12}}, "error no-controller /controller"},
		"stuck controller":      {[]edit{without("/brokers/ids/12")}, Stop{ids{14}}, "warning controller-behind pay-1"},
		"unknown ISR":           {[]edit{without(zkpaths.PartitionStatePath(log0))}, Stop{ids{11}}, "warning controller-behind log-0"},
		"unclean at failover":   {append([]edit{configured("topics/log", uncleanKey, "true")}, offline...), Stop{ids{14}}, "error unclean-election log-0: failover"},
		"further below min ISR": {short, Stop{ids{12}}, "error under-min-isr pay-0,pay-1"},
		"no further below":      {short, plan(pay0, 12, 13, 14), ""},
		"target stopped":        {[]edit{moving}, Stop{ids{14}}, "warning never-completes pay-0: broker 14"},
		"target lost":           {[]edit{moving}, Lose{ids{13}}, "warning never-completes pay-0: broker 13"},
		"source stopped":        {[]edit{moving}, Stop{ids{11}}, ""},
		"bad entry at failover": {[]edit{set(zkpaths.ReassignPartitions, strings.Replace(requested, "14", "13", 1))}, Restart{ids{11}}, "warning differs-from-kafka pay-0"},
		"offsets deleted":       {offsets, Delete{Topics: []string{kafka.OffsetsTopic}}, "error internal-topic __consumer_offsets: lost"},
		"offsets grown":         {offsets, Alter{Topics: []string{kafka.OffsetsTopic}, Partitions: 2}, "error internal-topic __consumer_offsets: wrong ones"},
		"offsets expire": {append(offsets, configured("topics/"+kafka.OffsetsTopic, "cleanup.policy", "compact")), Alter{Topics: []string{kafka.OffsetsTopic}, DeleteConfig: []string{"cleanup.policy"}},
			"error internal-topic __consumer_offsets: retention deletes|warning shorter-retention __consumer_offsets"},
	} {
		t.Run(name, func(t *testing.T) {
			found(t, run(t, given(c.given...), c.change, Options{}), strings.FieldsFunc(c.want, func(r rune) bool { return r == '|' })...)
		})
	}
}

func TestAnswer(t *testing.T) {
	stated := DefaultSettings()
	stated.Origins = map[string]string{minISRKey: "server.properties"}
	for _, c := range []struct {
		given    []edit
		change   Change
		settings Settings
		want     string
	}{
		{nil, Restart{ids{12}}, DefaultSettings(), "safe, if min.insync.replicas is 1 "},
		{nil, Restart{ids{12}}, stated, "safe: "},
		{[]edit{configured("topics/log", minISRKey, "1")}, Stop{ids{12}}, DefaultSettings(), "safe: "},
		{[]edit{without(zkpaths.Controller)}, plan(pay0, 12, 13, 14), stated, "safe, if a controller is elected first: "},
		{nil, Delete{Topics: pay}, DefaultSettings(), "destructive: it would succeed, and DELETE all records of 2 partitions"},
		{[]edit{solo(12), denied(zkpaths.ConfigUsers)}, Restart{ids{12}}, stated, "possible as far as the znodes could be read: 1 partition would refuse writes for a time"},
		{nil, Stop{ids{17, 18, 19}}, stated, "not rehearsed: broker 17 and 2 more: "},
		{offline, Stop{ids{12}}, stated, "not safe: broker 12: the broker is not registered"},
		{nil, plan(pay0, 11, 12, 13), stated, "safe: the plan is already carried out"},
		{nil, plan(pay0, 12, 11, 13), stated, "safe: 1 partition would change"},
	} {
		if r := run(t, given(c.given...), c.change, Options{Settings: c.settings}); !strings.HasPrefix(r.Says, c.want) {
			t.Errorf("%+v: got %q, want %q", c.change, r.Says, c.want)
		}
	}
}

func TestRowsThatMatchThePlanAreNotCountedAsChanges(t *testing.T) {
	c := Reassign{Moves: append(plan(pay0, 11, 12, 13).Moves, plan(log0, 11, 13).Moves...)}
	for _, byZnode := range []bool{false, true} {
		r := run(t, given(), c, Options{ByZnode: byZnode})
		equal(t, "2,1", len(r.Moves), r.Moves["pay-0"].LeaderEpochs)
		equal(t, "1 partition would change, 0 leaders would move, and 1 partition already matching the plan would only get a new leader epoch", r.effect())
		equal(t, "new leader epoch only,", r.notes()["pay-0"].text, r.notes()["log-0"].text)
	}
}

func TestInferVersion(t *testing.T) {
	for _, v := range []kafka.ProtocolVersion{kafka.V2_6IV0, kafka.V2_7IV2, kafka.V3_9IV0} {
		stated := Settings{Version: v, MinISR: 1, Origins: map[string]string{versionKey: "flag"}}
		tree := run(t, given(), Failover{}, Options{Settings: stated, InferRelease: true, After: true}).After
		r := run(t, tree, Failover{}, Options{InferRelease: true})
		equal(t, v.String()+",0", r.Assumed[0].Value, r.Writes["topic"])
	}
}

// Hiding or damaging a znode that shows the danger must not lead to exit code 0.
func TestUnreadableDanger(t *testing.T) {
	for _, path := range []string{zkpaths.Config, zkpaths.ConfigTopics, "/config/topics/log", zkpaths.Brokers, zkpaths.BrokerTopics,
		"/brokers/topics/log", "/brokers/topics/log/partitions", "/brokers/topics/log/partitions/0", zkpaths.PartitionStatePath(log0)} {
		for _, damage := range []edit{denied(path), set(path, "{")} {
			tree, err := zkmeta.Copy(t.Context(), given(configured("topics/log", minISRKey, "2"), damage), zkmeta.KafkaRoots())
			if err != nil {
				t.Fatal(err)
			}
			if r := run(t, tree, Stop{ids{12}}, Options{}); r.Exit.Code() == 0 {
				t.Errorf("%s: exit %s: %s", path, r.Exit, r.Says)
			}
		}
	}
}
