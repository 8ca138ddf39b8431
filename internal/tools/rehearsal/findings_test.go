package rehearsal

import (
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const requested = `{"version":1,"partitions":[{"topic":"pay","partition":0,"replicas":[12,13,14]}]}`

var (
	byZnode = Options{ByZnode: true}
	old     = Settings{Version: kafka.V2_2IV0, MinISR: 1}
	pay     = []string{"pay"}
	offline = []edit{without("/brokers/ids/12"), state(log0, -1, 12), state(kafka.TopicPartition{Topic: "pay", Partition: 1}, 13, 13, 11)}
)

func underRun(g *treetest.Builder) { g.Controller(1000) }

func unclean(entity, value string) edit {
	return set(zkpaths.ConfigBrokers+"/"+entity, string(zkpaths.EncodeConfig(map[string]string{uncleanKey: value})))
}

var findingCases = map[string]struct {
	given  []edit
	change Change
	opts   Options
	want   string // separated by |
}{
	"no such broker":     {nil, Restart{ids{11, 19}}, Options{}, "error unknown-broker broker 19"},
	"no such partition":  {nil, plan(kafka.TopicPartition{Topic: "pay", Partition: 7}, 11), Options{}, "error unknown-partition pay-7"},
	"no such topic":      {nil, Delete{Topics: []string{"x"}}, byZnode, "error unknown-partition x"},
	"if it exists":       {nil, Delete{Topics: []string{"x"}, IfExists: true}, Options{}, ""},
	"deletion is off":    {nil, Delete{Topics: pay}, Options{Settings: old}, "error refused pay: delete.topic.enable"},
	"deletion and move":  {[]edit{moving, set("/admin/delete_topics/pay", "")}, Delete{Topics: pay}, Options{}, "warning queued-for-deletion pay|error deletion-waits pay: the topic is being reassigned"},
	"being deleted":      {[]edit{set("/admin/delete_topics/pay", "")}, plan(pay0, 12, 13, 14), Options{}, "warning queued-for-deletion pay"},
	"fewer replicas":     {nil, plan(pay0, 12, 13), Options{}, "warning mixed-replication-factor pay: 2 to 3"},
	"one rack":           {[]edit{func(g *treetest.Builder) { g.Broker(15, "d") }}, plan(log0, 14, 15), Options{}, `warning one-rack log-0: "d"`},
	"another move":       {[]edit{moving}, plan(log0, 11, 13), Options{}, "error reassignment-in-progress pay-0"},
	"beside it":          {[]edit{moving}, plan(log0, 11, 13), byZnode, ""},
	"additional":         {[]edit{moving}, Reassign{plan(pay0, 11, 13, 14).Moves, true}, Options{}, ""},
	"the same again":     {[]edit{moving}, Reassign{plan(pay0, 12, 13, 14).Moves, true}, Options{}, ""},
	"request znode":      {[]edit{set(zkpaths.ReassignPartitions, requested)}, plan(log0, 11, 13), byZnode, "error reassignment-in-progress /admin/reassign_partitions|warning controller-behind pay-0"},
	"replaced znode":     {[]edit{moving, set(zkpaths.ReassignPartitions, requested)}, Cancel{}, byZnode, "warning differs-from-kafka /admin/reassign_partitions"},
	"bad entry":          {[]edit{set(zkpaths.ReassignPartitions, strings.Replace(requested, "14", "13", 1))}, Failover{}, Options{}, "warning differs-from-kafka pay-0"},
	"too large":          {nil, Reassign{Moves: slices.Repeat(plan(pay0, 12, 13, 14).Moves, 25_000)}, byZnode, "error plan-too-large plan: 2 pieces"},
	"nothing to cancel":  {nil, Cancel{}, Options{}, "error refused plan"},
	"nobody catches up":  {nil, plan(pay0, 12, 13, 14), Options{CatchUp: CatchUpNone}, "error never-completes pay-0: 14"},
	"no source":          {offline, plan(log0, 13, 14), Options{}, "error never-completes log-0: no leader to copy from: broker 12"},
	"old, by request":    {nil, plan(pay0, 12, 13, 14), Options{Settings: old}, "error refused pay-0: --by-znode"},
	"old, by znode":      {nil, plan(log0, 13, 14), Options{Settings: old, ByZnode: true}, ""},
	"not preferred":      {[]edit{state(pay0, 12, 12)}, Elect{}, byZnode, "error preferred-not-available pay-0: 11 is out of sync"},
	"unclean, asked":     {offline, Elect{Unclean: true}, Options{}, "warning unclean-election log-0"},
	"unclean, enabled":   {offline, Alter{Topics: []string{"log"}, SetConfig: map[string]string{uncleanKey: "true"}}, Options{}, "error unclean-election log-0"},
	"unclean, static":    {[]edit{state(log0, 11, 11)}, Stop{ids{11}}, Options{Settings: Settings{Version: kafka.V3_9IV0, MinISR: 1, UncleanElection: true}}, "error unclean-election log-0"},
	"unclean, run":       {[]edit{state(log0, 11, 11), underRun, unclean("<default>", "true")}, Stop{ids{11}}, Options{}, "error unclean-election log-0"},
	"one broker says no": {[]edit{state(log0, 11, 11), underRun, unclean("<default>", "true"), unclean("13", "false")}, Stop{ids{11}}, Options{}, "error would-lose-leader broker 11: log-0"},
	"no live replica":    {[]edit{solo(19), state(kafka.TopicPartition{Topic: "solo"}, -1, 19)}, Elect{Unclean: true}, Options{}, "error never-completes solo-0: 19"},
	"lagging follower":   {[]edit{state(log0, 11, 11)}, Stop{ids{11}}, Options{}, "error would-lose-leader broker 11: log-0"},
	"it catches up":      {[]edit{state(log0, 11, 11)}, Stop{ids{11}}, Options{CatchUp: CatchUpAll}, ""},
	"offline before":     {offline, Lose{ids{14}}, Options{}, ""},
	"the second stop":    {nil, Stop{ids{11, 12}}, Options{}, "error would-lose-leader broker 12: log-0"},
	"static min ISR":     {nil, Stop{ids{12}}, Options{Settings: Settings{Version: kafka.V3_9IV0, MinISR: 2}}, "error under-min-isr log-0"},
	"dynamic min ISR":    {[]edit{configured("brokers/<default>", minISRKey, "2")}, Lose{ids{12}}, Options{}, "error under-min-isr log-0"},
	"raised min ISR":     {nil, Alter{Topics: pay, SetConfig: map[string]string{minISRKey: "4"}}, Options{}, "error under-min-isr pay-0,pay-1"},
	"invalid setting":    {nil, Alter{Topics: pay, SetConfig: map[string]string{minISRKey: "x"}}, Options{}, "error refused pay: INVALID_CONFIG"},
	"fewer partitions":   {nil, Alter{Topics: pay, Partitions: 1}, Options{}, "error refused pay: INVALID_PARTITIONS"},
	"grown on the dead":  {[]edit{solo(11)}, Alter{Topics: []string{"solo"}, Partitions: 2, Assignment: []ids{{11}, {19}}}, byZnode, "error never-completes solo-1: 19"},
	"no election":        {[]edit{denied(zkpaths.BrokerIDs)}, Failover{}, Options{}, "error no-auth /brokers/ids|error no-controller /controller: /brokers/ids"},
	"KRaft":              {[]edit{set(zkpaths.Controller, `{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":4}`)}, Failover{}, Options{}, "error kraft-controller /controller"},
}

func TestFindings(t *testing.T) {
	for name, c := range findingCases {
		t.Run(name, func(t *testing.T) {
			found(t, run(t, given(c.given...), c.change, c.opts), strings.FieldsFunc(c.want, func(r rune) bool { return r == '|' })...)
		})
	}
}

// With a leftover /migration, the election waits for a timer.
func TestTimersRun(t *testing.T) {
	leftover := zkpaths.EncodeMigration(zkpaths.MigrationState{KRaftController: 3000, KRaftEpoch: 1, MetadataOffset: 9, MetadataEpoch: 1})
	found(t, run(t, given(set(zkpaths.Migration, string(leftover))), Stop{ids{12}}, Options{}))
}

// The controller puts off writing a large topic.
func TestLargeTopic(t *testing.T) {
	var c Reassign
	for p := range int32(150) {
		c.Moves = append(c.Moves, plan(kafka.TopicPartition{Topic: "big", Partition: p}, 13, 14).Moves...)
	}
	r := run(t, given(func(g *treetest.Builder) { g.Topic("big", slices.Repeat([]ids{{11, 12}, {12, 11}}, 75)...) }), c, Options{})
	found(t, r, "warning concentrated-leaders broker 13: 150 of the 150")
	equal(t, "150,300", len(r.Moves), r.Copy.Replicas)
	for _, m := range r.Moves {
		equal(t, "[13,14],13", m.Replicas, m.LeaderAfter)
	}
}

func TestPrint(t *testing.T) {
	r := run(t, given(solo(11), func(g *treetest.Builder) {
		g.Topic(strings.Repeat("a", 80), slices.Repeat([]ids{{11, 12}}, 30)...)
	}), Lose{ids{11}}, Options{Steps: true})
	var out strings.Builder
	if err := r.Print(&out, report.Style{}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"not safe: 1 partition would have no leader\n", "NOTE\nsolo-0 ", "and 15 more", "step 1: BrokerChange (watch on /brokers/ids)", "min.insync.replicas=1"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
	for line := range strings.Lines(out.String()) {
		if len(line) > report.Width+1 {
			t.Errorf("too wide: %s", line)
		}
	}
}
