package overview

import (
	"fmt"
	"image/color"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	gone   = "gone"
	locked = "locked"
	state0 = "/brokers/topics/t/partitions/0/state"
)

func state(leader int, isr string) string {
	return fmt.Sprintf(`{"version":1,"leader":%d,"leader_epoch":4,"controller_epoch":1,"isr":[%s]}`, leader, isr)
}

// read returns a healthy cluster of three brokers with the partitions t-0 and t-1, after some znodes were replaced.
func read(t *testing.T, changes map[string]string) (*zkmeta.Cluster, *Summary) {
	t.Helper()
	nodes := map[string]string{
		zkpaths.Controller: `{"version":1,"brokerid":1,"timestamp":"1000"}`, zkpaths.ControllerEpoch: "1",
		"/brokers/topics/t": `{"version":2,"partitions":{"0":[1,2],"1":[2,3]}}`,
		state0:              state(1, "1,2"), "/brokers/topics/t/partitions/1/state": state(2, "2,3"),
	}
	for id := range kafka.BrokerID(3) {
		nodes[zkpaths.BrokerPath(id+1)] = `{"version":1,"host":"b","port":9092}`
	}
	tree := zkmeta.NewTree()
	for path, data := range nodes {
		tree.Put(zkmeta.Znode{Path: path, Data: []byte(data)})
	}
	for path, data := range changes {
		switch data {
		case gone:
			tree.Delete(path)
		case locked:
			tree.Put(zkmeta.Znode{Path: path, Code: zkpaths.NoAuth})
		default:
			tree.Put(zkmeta.Znode{Path: path, Data: []byte(data)})
		}
	}
	c, err := zkmeta.Read(t.Context(), tree)
	if err != nil {
		t.Fatal(err)
	}
	return c, Summarize(c, nil)
}

func TestHealthAndCells(t *testing.T) {
	const minISR2 = `{"version":1,"config":{"min.insync.replicas":"2"}}`
	for _, tc := range []struct {
		changes       map[string]string
		health, cells string // the cells of t-0
	}{
		{nil, "well: all 2 partitions are led and in sync", "leader|isr|"},
		{map[string]string{state0: state(1, "1")}, "warning: 1 partition is under-replicated", "leader|out|"},
		{map[string]string{state0: state(1, "1"), "/config/topics/t": minISR2}, "error: 1 partition refuses writes with acks=all", "leader|out|"},
		{map[string]string{state0: state(1, "1"), "/config/brokers/1": minISR2}, "error: 1 partition refuses writes with acks=all", "leader|out|"},
		{map[string]string{state0: state(1, "1"), "/config/brokers/<default>": minISR2}, "error: 1 partition refuses writes with acks=all", "leader|out|"},
		{map[string]string{"/brokers/ids/2": gone}, "error: 1 partition has no leader; broker 2 is down; 1 partition is under-replicated", "leader|down|"},
		{map[string]string{"/brokers/ids/1": gone, state0: state(-1, "1"), zkpaths.Controller: gone},
			"error: there is no controller; 1 partition has no leader; broker 1 is down", "down last|out|"},
		{map[string]string{"/brokers/ids/1": gone}, "error: 1 partition has no leader; broker 1 is down", "down|isr|"}, // broker 2 could lead
		{map[string]string{state0: gone}, "error: 1 partition has no leader", "out|out|"},
		{map[string]string{state0: "{"}, "error: 1 znode cannot be read", "unknown|unknown|"},
		{map[string]string{zkpaths.BrokerIDs: locked}, "error: 1 znode cannot be read", "leader|isr|"},
		{map[string]string{"/admin/delete_topics/t": "", state0: state(-1, "1")}, "well: only a deletion is left; 2 partitions are being deleted", "offline|offline|"},
		{map[string]string{"/brokers/topics/t": `{"version":2,"partitions":{"0":[2,3,1],"1":[2,3]},"adding_replicas":{"0":[3]},"removing_replicas":{"0":[1]}}`},
			"well: all 2 partitions are led and in sync; 1 partition is being reassigned", "leader removing|isr|out adding"},
		{map[string]string{"/brokers/topics/t": `{"version":1,"partitions":{"0":[2,3,1],"1":[2,3]}}`,
			zkpaths.ReassignPartitions: `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2,3]}]}`},
			"well: all 2 partitions are led and in sync; 1 partition is being reassigned", "leader removing|isr|out adding"},
	} {
		c, s := read(t, tc.changes)
		if h := s.Health(nil); h.Level+": "+h.Says != tc.health {
			t.Errorf("%v: health %v, want %s", tc.changes, h, tc.health)
		}
		row, _ := s.Row(c, kafka.TopicPartition{Topic: "t"})
		var cells []string
		for _, cell := range s.Cells(row, []kafka.BrokerID{1, 2, 3}, nil) {
			cells = append(cells, strings.TrimSpace(string(cell.Role)+map[bool]string{true: " last"}[cell.Last]+" "+cell.Move))
		}
		if got := strings.Join(cells, "|"); got != tc.cells {
			t.Errorf("%v: cells %s, want %s", tc.changes, got, tc.cells)
		}
	}
}

func TestErrorsOfTheDoctorSpoilAHealthyLine(t *testing.T) {
	_, s := read(t, nil)
	got := s.Health([]report.Finding{{Severity: report.Error}, {Severity: report.Warning}})
	if want := (Health{"warning", "all 2 partitions are led and in sync; 1 finding needs attention"}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRows(t *testing.T) {
	c, s := read(t, map[string]string{"/brokers/topics/t/partitions/1/state": state(2, "2"),
		"/brokers/topics/U": `{"version":2,"partitions":{"2":[3],"10":[3]}}`, "/brokers/topics/U/partitions/2/state": state(3, "3")})
	for want, q := range map[string]Query{
		"U-2 U-10 t-0 t-1": {},
		"U-10 t-1 U-2 t-0": {UnwellFirst: true},
		"U-10":             {Filter: "u-1"},
		"U-10 t-1":         {Filter: "-1"},
		"t-0":              {Broker: new(kafka.BrokerID(1))},
		"t-1 t-0":          {Topic: "t", UnwellFirst: true},
		"":                 {Filter: "none"},
	} {
		for q.Limit = 1; q.Limit <= 3; q.Limit++ {
			var got []string
			for q.After = (Cursor{}); ; {
				page := s.Rows(c, q)
				if page.Skipped != len(got) || page.Matching != len(strings.Fields(want)) {
					t.Fatalf("%+v: %+v after %v", q, page, got)
				}
				for _, r := range page.Rows {
					got = append(got, r.Name().String())
				}
				var err error
				if q.After, err = ParseCursor(page.Next); err != nil || page.Next == "" {
					break
				}
			}
			if diff := cmp.Diff(want, strings.Join(got, " ")); diff != "" {
				t.Errorf("%+v: %s", q, diff)
			}
		}
	}
	for _, bad := range []string{"t", "-1", "t-", "t-x", "odd/t-1", "t-99999999999"} {
		if _, err := ParseCursor(bad); err == nil {
			t.Errorf("the cursor %q was accepted", bad)
		}
	}
}

func TestLagStaysVisibleInALongLog(t *testing.T) {
	c, s := read(t, nil)
	row, _ := s.Row(c, kafka.TopicPartition{Topic: "t"})
	cells := s.Cells(row, []kafka.BrokerID{1, 2}, Logs{1: {End: 1e9, HighWatermark: 1e9 - 500}, 2: {End: 1e9 - 500}})
	want := []Bar{{1e9, 0, 1e9 - 500, 0, 100, 50}, {1e9 - 500, 500, 1e9 - 500, 0, 50, 50}}
	if diff := cmp.Diff(want, []Bar{*cells[0].Bar, *cells[1].Bar}); diff != "" {
		t.Error(diff)
	}
}

func TestDenseMapTellsConditionsByShape(t *testing.T) {
	c, s := read(t, map[string]string{state0: state(1, "1")})
	picture, got := Dense(s.Each()), ""
	for y := range 3 {
		for x := range 3 * DenseSide {
			got += map[bool]string{true: ".", false: "#"}[picture.At(x, y) == color.Transparent]
		}
		got += "\n"
	}
	if want := "###.##......\n#.#.##......\n###.........\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if tp, ok := Nth(c, "", 1); !ok || tp.String() != "t-1" {
		t.Errorf("the second square is %v", tp)
	}
}
