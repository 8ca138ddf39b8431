package dashboard_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestAMistypedIDIsNotABrokerThatIsDown(t *testing.T) {
	const moveToNine = `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[9,2]}]}`
	for name, tc := range map[string]struct{ path, data, partition string }{
		"reassignment":         {zkpaths.ReassignPartitions, moveToNine, "orders-0"},
		"topic":                {zkpaths.TopicPath("pay"), `{"version":1,"partitions":{"0":[2,9]}}`, "pay-0"},
		"topic with no leader": {zkpaths.TopicPath("pay"), `{"version":1,"partitions":{"0":[9]}}`, "pay-0"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := startDevInBubble(t)
				d.zk.Set(tc.path, []byte(tc.data))
				await(t, "the id", func() bool { return len(d.cluster().Brokers) == 4 })
				synctest.Wait()
				home := d.page("/?follow=" + tc.partition)
				for id, want := range map[string]string{"#health": "broker 9 is not registered", "#facts": "3 brokers",
					"#map": "Broker 9 · not registered", "#broker-9": "the id may be wrong"} {
					if got := home.one(id).text(); !strings.Contains(got, want) {
						t.Errorf("%s says %q, want %q", id, got, want)
					}
				}
				pages := []string{"/?follow=" + tc.partition, "/partition/" + tc.partition, "/partitions?broker=9"}
				for _, step := range home.one("#replay-steps").all("a") {
					pages = append(pages, step.attrs["href"])
				}
				if len(pages) == 3 {
					t.Error("there is no replay")
				}
				saysDown := regexp.MustCompile(`(?:[>"]|· |: )down[<",]`)
				styles := regexp.MustCompile(`class="[^"]*"|<p id="legend".*`)
				for _, address := range pages {
					if page := styles.ReplaceAllString(d.get(address), ""); saysDown.MatchString(page) {
						at := saysDown.FindStringIndex(page)[1]
						t.Errorf("%s has %s", address, page[at-80:at])
					}
				}
				if says := d.cluster().Health.Says; !strings.Contains(says, "broker 9 is down") {
					t.Errorf("the JSON differs from the manual: %s", says)
				}
			})
		})
	}
}

func TestABrokerThatHasRunIsDown(t *testing.T) {
	const (
		state      = "/brokers/topics/t/partitions/0/state"
		firstState = `{"version":1,"leader":1,"leader_epoch":0,"controller_epoch":1,"isr":[1]}`
		laterState = `{"version":1,"leader":1,"leader_epoch":1,"controller_epoch":1,"isr":[1]}`
		down       = "broker 2 is down"
		doubtful   = "broker 2 is not registered"
	)
	for name, tc := range map[string]struct {
		znodes map[string]string
		left   bool // according to the timeline
		want   string
	}{
		"no trace":        {nil, false, doubtful},
		"seen leaving":    {nil, true, down},
		"has settings":    {map[string]string{"/config/brokers/2": `{"version":1,"config":{}}`}, false, down},
		"left the ISR":    {map[string]string{state: laterState}, false, down},
		"is in the ISR":   {map[string]string{state: strings.Replace(firstState, "[1]", "[1,2]", 1)}, false, down},
		"unreadable ISR":  {map[string]string{state: "{"}, false, down},
		"added below 2.4": {map[string]string{state: laterState, zkpaths.ReassignPartitions: `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2]}]}`}, false, doubtful},
	} {
		t.Run(name, func(t *testing.T) {
			tree, ring := zkmeta.NewTree(), timeline.NewRing()
			base := map[string]string{zkpaths.BrokerPath(1): `{"version":1,"host":"b","port":9092}`,
				zkpaths.TopicPath("t"): `{"version":1,"partitions":{"0":[1,2]}}`, state: firstState}
			for _, znodes := range []map[string]string{base, tc.znodes} {
				for path, data := range znodes {
					tree.Put(zkmeta.Znode{Path: path, Data: []byte(data)})
				}
			}
			if tc.left {
				ring.Add(timeline.Event{Name: "BrokerChange", Left: []kafka.BrokerID{2}})
			}
			if got := saved(t, tree, ring).page("/").one("#health").text(); !strings.Contains(got, tc.want) {
				t.Errorf("%s; want %s", got, tc.want)
			}
		})
	}
}

func TestThePagesDoubtTheSameIDsAsDoctor(t *testing.T) {
	const state = `{"version":1,"leader":11,"leader_epoch":0,"controller_epoch":1,"isr":[11]}`
	for name, tc := range map[string]struct {
		topics         []string
		state          zkpaths.Stat // the topics were written at zxid 10
		health, doctor string
	}{
		"written into an old topic": {[]string{"a"}, zkpaths.Stat{Version: 1, Mzxid: 9}, "broker 19 is not registered", "the id is wrong"},
		"in two new topics":         {[]string{"a", "b"}, zkpaths.Stat{Mzxid: 11}, "broker 19 is down", "not registered, with replicas"},
		"left the ISR":              {[]string{"a"}, zkpaths.Stat{Version: 1, Mzxid: 11}, "broker 19 is down", "not registered, with replicas"},
	} {
		t.Run(name, func(t *testing.T) {
			tree := zkmeta.NewTree()
			tree.Put(zkmeta.Znode{Path: zkpaths.BrokerPath(11), Data: []byte(`{"version":1,"host":"b","port":9092}`)})
			for _, topic := range tc.topics {
				path := zkpaths.TopicPath(topic)
				tree.Put(zkmeta.Znode{Path: path, Data: []byte(`{"version":1,"partitions":{"0":[11,19]}}`), Stat: zkpaths.Stat{Mzxid: 10}})
				tree.Put(zkmeta.Znode{Path: path + "/partitions/0/state", Data: []byte(state), Stat: tc.state})
			}
			if got := saved(t, tree, timeline.NewRing()).page("/").one("#health").text(); !strings.Contains(got, tc.health) {
				t.Errorf("%s; want %s", got, tc.health)
			}
			cluster, err := zkmeta.Read(t.Context(), tree)
			if err != nil {
				t.Fatal(err)
			}
			findings := doctor.CheckLoaded(t.Context(), cluster, doctor.Options{}).Findings
			if !slices.ContainsFunc(findings, func(f report.Finding) bool { return strings.Contains(f.Says, tc.doctor) }) {
				t.Errorf("doctor does not say %q: %+v", tc.doctor, findings)
			}
		})
	}
}
