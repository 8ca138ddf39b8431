package recovery

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// summary lists what each priced choice leaves out and what it costs. A star marks the recommended one.
func (o Obstacle) summary() string {
	return strings.Join(slicesx.Map(slicesx.Filter(o.Choices, func(c Choice) bool { return c.Price != nil }), func(c Choice) string {
		return fmt.Sprintf("%s%v %v", map[bool]string{true: "*"}[c.Recommended], c.Ignore, *c.Price)
	}), " | ")
}

func TestPrices(t *testing.T) {
	const none = "gives up no committed record"
	for _, test := range []struct {
		name  string
		disks []string
		want  string
	}{
		{"a replay with old timestamps after a leader's crash", []string{"3 t-0 0..111 e0@0 time=8..9 hw=101 mod=10", "1,2 t-0 0..161 e0@0 e1@101 time=8..2 hw=161 mod=20"},
			"*[t@3] " + none + ", and 10 uncommitted | [t@1 t@2] gives up 60 committed records"},
		{"the same, but the short tail was written last, as on a restored backup", []string{"3 t-0 0..111 e0@0 time=8..9 hw=101 mod=30", "1,2 t-0 0..161 e0@0 e1@101 time=8..2 hw=161 mod=20"},
			"[t@3] gives up 10 records that may have been committed | [t@1 t@2] gives up 60 committed records"},
		{"the same, in scans without the brokers' clocks", []string{"3 t-0 0..111 e0@0 time=8..9 hw=101 undated", "1,2 t-0 0..161 e0@0 e1@101 time=8..2 hw=161 undated"},
			"[t@3] gives up 10 records that may have been committed | [t@1 t@2] gives up 60 committed records"},
		{"a tail on two brokers", []string{"2,3 t-0 0..30 e1@0 hw=10 mod=1", "1 t-0 0..50 e1@0 e2@10 hw=50 mod=2"},
			"[t@2 t@3] gives up 20 records that may have been committed | [t@1] gives up 40 committed records"},
		{"an unclean election", []string{"1 t-0 0..15 e1@0 e2@10 hw=15 mod=2", "2 t-0 0..30 e1@0 hw=28 mod=1"},
			"[t@1] gives up 5 committed records | [t@2] gives up 18 committed records and 2 records that may have been committed"},
		{"a wrong clock", []string{"2 t-0 0..5000 e0@0 time=1..5 hw=5000", "1 t-0 0..2000 e0@0 time=1..9"}, "*[t@1] " + none + " | [t@2] gives up 3000 committed records"},
		{"started empty, before a checkpoint", []string{"1 t-0 0..30 e4@0 mod=2", "2 t-0 0..100 e3@0 hw=100 mod=1"},
			"[t@1] gives up 30 records that may have been committed | [t@2] gives up 100 committed records"},
		{"started empty in the same epoch", []string{"1 t-0 0..130 e0@0 own=0 hw=130", "2 t-0 0..60 e0@0 hw=60"},
			"[t@2] gives up 60 committed records | [t@1] gives up 130 committed records"},
		{"expired on one side", []string{"2 t-0 300..300 e1@300", "1 t-0 100..200 e0@100 hw=200"},
			"[t@2] " + none + ", and serves 100 records that may have been deleted | [t@1] gives up 100 committed records"},
		{"a deposed leader in an old format", []string{"2 t-0 0..120 own=100 time=1..9 hw=120", "1 t-0 0..130 own=100 time=1..5 hw=100"},
			"[t@1] gives up 30 records that may have been committed | [t@2] gives up 20 committed records"},
		{"created again after the loss", []string{"1,2 t-0 0..100 e5@0 hw=100 id=A mod=1", "3 t-0 0..5 e0@0 hw=5 id=B mod=2"},
			"[t@3] gives up 5 committed records, and serves 100 records that may have been deleted | [t@1 t@2] gives up 100 committed records"},
		{"compacted, and created again without topic ids", []string{"2 t-0 0..23 e0@0 e1@18 e2@20 time=0..5 cleaned=22 mod=6", "1 t-0 0..18 e0@0 time=0..9 hw=18 cleaned=15 mod=10"},
			"[t@1] gives up 18 committed records | [t@2] gives up 22 committed records and 1 record that may have been committed"},
		{"created again beside empty folders", []string{"3 t-0 0..0 id=A mod=1", "1,2 t-0 0..5 e0@0 hw=5 id=B mod=2"}, "*[t@3] " + none + " | [t@1 t@2] gives up 5 committed records"},
		{"created again, and not yet used", []string{"3 t-0 0..9 e0@0 hw=9 id=A mod=1", "1,2 t-0 0..0 id=B mod=2"},
			"[t@1 t@2] " + none + ", and serves 9 records that may have been deleted | [t@3] gives up 9 committed records"},
	} {
		if _, open := answered(t, test.disks, nil); len(open) != 1 {
			t.Errorf("%s: the questions are %+v", test.name, open)
		} else if got := open[0].summary(); got != test.want {
			t.Errorf("%s:\n got %s\nwant %s", test.name, got, test.want)
		}
	}
}

// oneDeadBroker has broker 3 with the folders of two topics that were created again, and of 40 partitions
// that were started empty. It is also a replica of one topic that nothing happened to.
func oneDeadBroker() (lines []string, backup znodes) {
	backup = assigning("fine", "A", "1,2,3")
	lines = []string{"1,2 fine-0 0..9 e0@0 hw=9 id=A mod=9000", "3 fine-0 0..5 e0@0 hw=5 id=A mod=5000"}
	for name, count := range map[string]int{"large": 500, "small": 3} {
		for n := range count {
			lines = append(lines, fmt.Sprintf("1,2 %s-%d 0..%d e0@0 hw=%[3]d id=B mod=9000", name, n, n%2), fmt.Sprintf("3 %s-%d 0..%d e1@0 hw=%[3]d id=A mod=5000", name, n, n%3))
		}
		backup = backup.and(assigning(name, "B", slices.Repeat([]string{"1,2"}, count)...))
	}
	for i := range 20 {
		name := fmt.Sprint("emptied", i)
		for n := range 2 {
			lines = append(lines, fmt.Sprintf("%d %s-%d 0..3 e5@0 hw=3 id=A mod=9000", 1+n, name, n), fmt.Sprintf("3 %s-%d 0..10 e1@0 hw=10 id=A mod=5000", name, n))
		}
		backup = backup.and(assigning(name, "A", "1", "2"))
	}
	return lines, backup
}

func TestOneQuestionForOneDeadBroker(t *testing.T) {
	lines, backup := oneDeadBroker()
	_, open := answered(t, lines, nil)
	if len(open) != 1 || !strings.HasPrefix(open[0].Cause, "543 folders on broker 3") {
		t.Fatalf("%d questions: %v", len(open), open)
	}
	i := slices.IndexFunc(open[0].Choices, func(c Choice) bool { return slices.Contains(c.Ignore, "large@3") })
	c := open[0].Choices[i]
	if len(c.Flags) != 2 || c.Recommended || *c.Price != (Price{Committed: 902}) {
		t.Errorf("%v, recommended %t, %v", c.Flags, c.Recommended, c.Price)
	}
	decided, open := answered(t, lines, nil, c.Flags...)
	if open != nil || len(decided.LeftOut) != 543 || !strings.Contains(decided.layout(), "fine-0 [1 2 3] [1 2]") {
		t.Fatalf("%v, then %v", c.Flags, open)
	}
	// The flags of --ignore do the same, and so does a backup from after the broker's death.
	var flags []string
	for _, selector := range c.Ignore {
		flags = append(flags, ignoreFlags(selector)...)
	}
	if r, open := answered(t, lines, nil, flags...); r.layout() != decided.layout() {
		t.Errorf("with --ignore: %v", open)
	}
	r, open := answered(t, lines, backup.backupAt(t, 6000))
	if open != nil || len(r.LeftOut) != 543 || r.LeftOut[0].By != byBackup {
		t.Fatalf("with a newer backup: %v", open)
	}
	if want := "known: from the backup, that 543 folders on broker 3 had been given up"; !strings.Contains(r.String(), want) || !strings.Contains(r.String(), "emptied0-0 on [1]") {
		t.Errorf("%q is not in\n%s", want, r)
	}
	if _, open = answered(t, lines, backup.backupAt(t, 4000)); len(open) != 1 || !strings.Contains(fmt.Sprint(open[0].Evidence), "decides nothing. It has topic emptied0 with the id "+topicIDs["A"]) {
		t.Errorf("with an older backup: %v", open)
	}
}

func TestCausesStayApart(t *testing.T) {
	_, open := answered(t, []string{
		"3 t-0 0..9 e0@0 hw=9 id=A mod=1", "1 t-0 0..2 e0@0 hw=2 id=B mod=2",
		"1 u-0 0..9 e0@0 hw=9 id=A mod=1", "3 u-0 0..2 e0@0 hw=2 id=B mod=2",
		"3 v-0 0..0 id=A mod=1", "1 v-0 0..2 e0@0 hw=2 id=B mod=2",
		"2 w-0 0..5 e0@0 damaged", "2 w-1 0..5 e0@0 damaged", "2 x-0 0..5 e0@0 damaged", "1 w-0 0..5 e0@0", "1 w-1 0..5 e0@0", "1 x-0 0..5 e0@0"}, nil)
	got := slicesx.Map(open, func(o Obstacle) string { return fmt.Sprint(len(o.Candidates), o.Choices[0].Recommended) })
	if want := []string{"2 false", "2 false", "2 true", "6 false"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q: %v", got, want, open)
	}
}

func TestAnswersFitOnlyTheirQuestion(t *testing.T) {
	lines := []string{"1,2 t-0 0..9 e0@0 hw=9 id=A mod=1", "3,4 t-0 0..2 e0@0 hw=2 id=B mod=2"}
	_, open := answered(t, lines, nil)
	first, second := open[0].Choices[0].Flags, open[0].Choices[1].Flags
	build := func(lines []string, answers ...string) error {
		d := disksOf(lines...)
		d.Answer(answers)
		_, err := Build(d, Options{Brokers: []kafka.BrokerID{1, 2, 3, 4}})
		return err
	}
	wantError(t, build(lines, first[1], second[1]), "answer the same question")
	wantError(t, build(lines, first[1], "typo"), "--answer typo fits no question")
	// The brokers have taken more records since the question was asked.
	err := build([]string{"1,2 t-0 0..10 e0@0 hw=9 id=A mod=1", "3,4 t-0 0..3 e0@0 hw=2 id=B mod=2"}, first[1])
	wantError(t, err, "has the topic ids")
	wantError(t, err, first[1]+" fits no question")
}

// Broker 3 may follow broker 1, but shows that the first record of broker 2's tail was replicated.
func TestTailThatAKeptReplicaSharesMayBeCommitted(t *testing.T) {
	_, open := answered(t, []string{"1 t-0 0..15 e1@0 e2@10 hw=15 mod=6", "2 t-0 0..12 e1@0 hw=10 mod=5 time=2001..9000", "3 t-0 0..11 e1@0 hw=10 mod=4"}, nil)
	if len(open) != 1 {
		t.Fatalf("the questions are %+v", open)
	}
	if c := open[0].Choices[0]; c.Recommended || *c.Price != (Price{MaybeCommitted: 2}) {
		t.Errorf("%s %v (recommended: %t)", c.When, c.Price, c.Recommended)
	}
}
