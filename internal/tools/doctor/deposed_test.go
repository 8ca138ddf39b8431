package doctor

import "testing"

// A restart could truncate the records of a replica, and the brokers may be right if their metadata differs too.
func TestOnlyALeaderOutsideTheReplicasIsRestarted(t *testing.T) {
	for name, c := range map[string]struct {
		brokers func(answers)
		want    []string
	}{
		"no replica": {func(a answers) { a.leadsToo(13, "two-0") },
			[]string{"restart broker 13", "if ZooKeeper was restored from a backup: start and stop no broker", "!views-differ"}},
		"a replica": {func(a answers) { a.leadsToo(12, "two-0") }, []string{"restart nothing", "!deposed-leader"}},
		"the brokers have the old replicas": {func(a answers) {
			a.seeTwo(ids{13, 12}, 13, ids{13, 12})
			a.Broker(13).View.Value.Leads = append(a.Broker(13).View.Value.Leads, parsed("two-0"))
		}, []string{"restart nothing", "!deposed-leader"}},
	} {
		t.Run(name, func(t *testing.T) {
			g, o := healthy(), Options{}
			answerScenario{znodes: two(ids{11, 12}, 11, ids{11, 12}), brokers: c.brokers}.stage(g, &o)
			expectText(t, mustCheck(t, g.Tree, o), c.want...)
		})
	}
}
