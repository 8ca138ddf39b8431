package recovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// linesOf gives the replicas of t-0 to the brokers in an order.
func linesOf(order []int, replicas ...string) (lines []string) {
	for i, r := range replicas {
		lines = append(lines, fmt.Sprint(order[i], " t-0 ", r, " id=A"))
	}
	return lines
}

func stateOf(t *testing.T, r *Result) kafka.Leadership {
	return must(zkmeta.Read(t.Context(), r.Tree)).Partition(kafka.TopicPartition{Topic: "t"}).State.Payload
}

func TestLeader(t *testing.T) {
	for _, test := range []struct{ name, loser, winner string }{
		{"longer", "0..5 e0@0", "0..6 e0@0"},
		{"far longer", "0..5 e0@0", "0..600 e0@0"},
		{"later epoch", "0..9 e0@0 hw=5", "0..6 e0@0 e1@5"},
		{"has forgotten an epoch without records", "0..5 e0@0 e1@5", "0..8 e0@0"},
		{"has lost the records before its last epoch", "0..3 e0@0 e2@8", "0..8 e0@0 e1@5"},
		{"never had a record", "0..0 e7@0", "0..1 e0@0"},
		{"all records deleted, but a producer is remembered", "0..5 e0@0 hw=5", "9..9 e1@9 producer=2000"},
		{"records after all were deleted", "5..5 e1@5", "5..8 e0@5 e2@8"},
		{"checksums outweigh the producers' clocks", "0..5 e0@0 time=1..9", "0..6 e0@0 time=1..2"},
		{"first records deleted", "2..5 e0@2", "0..5 e0@0"},
		{"no epochs", "0..5", "0..6"},
		{"no epochs and no times", "0..5 untimed", "0..6 untimed"},
		{"no epochs, and far more committed", "0..5", "0..600 hw=5"},
		{"has copied a compacted log", "0..900 e0@0 e1@800", "0..2000 e0@0 e1@500 compacted"},
		{"released scans", "0..5 e0@0 released", "0..6 e0@0 e1@5 released"},
	} {
		for _, order := range [][]int{{1, 2}, {2, 1}} {
			d := disksOf(linesOf(order, test.loser, test.winner)...)
			r, err := Build(d, Options{})
			if want := kafka.BrokerID(order[1]); err != nil {
				t.Errorf("%s: %v", test.name, doubts(d.topics[0].partitions[0][want-1], d.topics[0].partitions[0]))
			} else if state := stateOf(t, r); state.Leader != want || !slices.Equal(state.ISR, []kafka.BrokerID{want}) {
				t.Errorf("%s: got %+v, want broker %d alone", test.name, state, want)
			}
		}
	}
}

// In each case the first replica wins by its epochs or its length, and one piece of evidence speaks against it.
func TestEvidenceAgainstALeader(t *testing.T) {
	for _, test := range []struct {
		name, doubt string
		replicas    []string
	}{
		{"a deposed leader in an old format", "has other records, for example at offset 100", []string{"0..130 own=100 time=1..5 hw=100", "0..120 own=100 time=1..9 hw=120"}},
		{"the same, beyond the checksums", "has not committed as much", []string{"0..300 own=100 time=1..9 hw=100", "0..120 own=100 time=1..5 hw=100"}},
		{"the same, in format v0", "no timestamp shows", []string{"0..300 own=100 untimed hw=300", "0..120 own=100 untimed"}},
		{"the format was lowered", "has other records", []string{"0..110 e0@0 time=1..5", "0..130 own=100 time=1..9"}},
		{"started empty at epoch 0", "has records of leader epoch 0", []string{"0..100 e3@0 time=1..5", "0..30 e0@0 time=6..9"}},
		{"started empty in the same epoch", "has other records, for example at offset 0", []string{"0..100 e0@0 time=1..9", "0..30 e0@0 own=0 time=1..9"}},
		{"the same, after retention", "records of other times", []string{"10..100 e0@10 time=6..9", "0..60 e0@0 own=0 time=1..5"}},
		{"written on an empty ZooKeeper", "have gone back", []string{"0..3 e1@0 time=1..3", "0..8 e0@3 own=0 fell time=1..9"}},
		{"written on a restored backup", "has the later last record", []string{"0..30 e1@0 e7@10 time=1..5", "0..15 e1@0 time=1..9"}},
		{"the same, in one epoch", "has other records, for example at offset 10", []string{"0..30 e1@0 time=1..9", "0..15 e1@0 own=10 time=1..5"}},
		{"the same, in one epoch of two starts", "has offset 10 in another leader epoch", []string{"0..300 e1@0 e2@10", "0..20 e1@0 e2@15"}},
		{"an unclean election", "has committed the records from offset 10 to 29", []string{"0..15 e1@0 e2@10", "0..30 e1@0 hw=30"}},
		{"the same, before a checkpoint", "is one of several replicas", []string{"0..15 e1@0 e2@10", "0..30 e1@0", "0..30 e1@0"}},
		{"a leader that only wrote", "has reached the later leader epoch 1", []string{"0..8 e0@0 e2@8", "0..6 e0@0 e1@5"}},
		{"nothing dates an emptied log", "no timestamp shows", []string{"9..9 e5@9", "0..5 e0@0"}},
		{"a checkpoint of an earlier log", "only a checkpoint of the other", []string{"3..9 e0@0", "0..5 e0@0"}},
		{"a tail in released scans", "without high watermarks and checksums", []string{"0..15 e1@0 e2@10 released", "0..30 e1@0 released"}},
		{"an old format in released scans", "without high watermarks and checksums", []string{"0..150 released", "0..120 released"}},
	} {
		for _, order := range [][]int{{1, 2, 3}, {2, 1, 3}} {
			lines := linesOf(order, test.replicas...)
			d := disksOf(lines...)
			replicas := d.topics[0].partitions[0]
			if got := doubts(replicas[order[0]-1], replicas)[replicas[order[1]-1]]; !strings.Contains(got, test.doubt) {
				t.Errorf("%s: the doubt is %q, want %q", test.name, got, test.doubt)
			}
			_, err := Build(d, Options{})
			obstacles, _ := errors.AsType[Undecided](err)
			if len(obstacles) != 1 || len(obstacles[0].Candidates) != len(replicas) {
				t.Errorf("%s: got %+v", test.name, obstacles)
				continue
			}
			_, err = Check(d, oldTopic("1", nil).backup(t))
			wantError(t, err, "do not agree on the newest replica of t-0")
			var led []kafka.BrokerID
			for _, c := range obstacles[0].Choices {
				if len(c.Flags) > 0 {
					r, _ := answered(t, lines, nil, c.Flags...)
					led = append(led, stateOf(t, r).ISR...)
				}
			}
			if rescan := len(obstacles[0].Choices[0].Flags) == 0; !slices.Contains(led, 1) || !slices.Contains(led, 2) || rescan != strings.Contains(test.name, "released") {
				t.Errorf("%s: the choices %+v lead to the ISRs %v", test.name, obstacles[0].Choices, led)
			}
		}
	}
}

func TestEqualReplicasJoinTheISR(t *testing.T) {
	for _, test := range []struct {
		replicas []string
		want     string // the replicas and the ISR
	}{
		{[]string{"0..5 e0@0", "0..5 e0@0 e3@5", "0..5 e0@0"}, "[1 2 3] [2 1 3]"},
		{[]string{"0..5 e0@0", "0..4 e0@0", "0..5 e0@0"}, "[1 2 3] [1 3]"},
		{[]string{"0..0", "0..0 e2@0"}, "[1 2] [1 2]"},
		{[]string{"7..7 e1@7", "7..7 e1@7"}, "[1 2] [1 2]"},
		{[]string{"0..5 untimed", "0..5 untimed"}, "[1 2] [1 2]"},
		{[]string{"2..5 e0@2", "0..5 e0@0", "0..5 e0@0"}, "[2 3 1] [2 3]"},
		{[]string{"4..9 e0@0 start", "2..9 e0@0 start"}, "[1 2] [2 1]"}, // tiered storage has the rest
		{[]string{"0..5 e0@0 released", "0..5 e0@0 released"}, "[1 2] [1]"},
	} {
		d := disksOf(linesOf([]int{1, 2, 3}, test.replicas...)...)
		d.hasRemoteIndexCache = true
		r := rebuilt(t, d, nil)
		if got := fmt.Sprint(r.Partitions[0].Replicas, stateOf(t, r).ISR); got != test.want {
			t.Errorf("%q: got %s, want %s", test.replicas, got, test.want)
		}
	}
}

func TestGoneBroker(t *testing.T) {
	gone := Options{Brokers: []kafka.BrokerID{1, 2}, Gone: []kafka.BrokerID{1}}
	r := must(Build(disksOf("1,2 t-0 0..5 e0@0", "1 t-1 0..0", "1 t-2 0..9 e0@0", "2 t-2 0..6 e0@0 e1@5"), gone))
	for _, p := range r.Partitions {
		if got := fmt.Sprint(p.Replicas, p.ISR); got != "[2] [2]" {
			t.Errorf("%+v", p)
		}
	}
	if len(r.Copies) > 0 || !strings.Contains(r.String(), "lost: by --gone, the replicas on broker 1") {
		t.Errorf("%+v\n%s", r.Copies, r)
	}
	r = must(Build(disksOf("1 t-0 0..100 e0@0", "2 t-0 50..100 e0@50", "1 t-1 100..200 e0@100", "2 t-1 300..300 e1@300"), gone))
	if want := "older records that the leader lacks: t-0 on broker 1 (offsets 0 to 49), t-1 on broker 1 (offsets 100 to 199)"; !strings.Contains(r.String(), want) {
		t.Errorf("%q is not in\n%s", want, r)
	}
	newer := []string{"1 t-0 0..6 e0@0", "2 t-0 0..5 e0@0"}
	_, err := Build(disksOf(newer...), gone)
	wantError(t, err, "are on a broker that --gone names: t-0 on broker 1")
	must(Build(must(combine(scansOf(newer...), []string{"t@1"})), gone))
	for _, ids := range [][]kafka.BrokerID{{3}, {1, 2}} {
		_, err = Build(disksOf(newer...), Options{Gone: ids})
		wantError(t, err, "name only scanned brokers, and not all")
	}
}
