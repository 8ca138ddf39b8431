package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// outcome is a case with a backup whose last change was at time 5000.
type outcome struct {
	name   string
	disks  []string
	backup znodes
	asks   string // words of the only question, or ""
	// layouts has the result, or one for each choice that has flags.
	layouts []string
	says    string // in the account of the first layout
}

func checkOutcomes(t *testing.T, tests []outcome) {
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			b := test.backup.backupAt(t, 5000)
			r, open := answered(t, test.disks, b)
			if (test.asks == "") != (open == nil) || len(open) > 1 || !strings.Contains(open.Error(), test.asks) {
				t.Fatalf("got %s and the questions %q, want %q", r.layout(), open, test.asks)
			}
			results := []*Result{r}
			if open != nil {
				results = nil
				for _, c := range open[0].Choices {
					if len(c.Flags) > 0 {
						r, _ := answered(t, test.disks, b, c.Flags...)
						results = append(results, r)
					}
				}
			}
			var layouts []string
			for _, r := range results {
				layouts = append(layouts, r.layout())
			}
			if test.layouts != nil && !slices.Equal(layouts, test.layouts) {
				t.Fatalf("got %q, want %q", layouts, test.layouts)
			}
			if test.says != "" && !strings.Contains(cmp.Or(results...).String(), test.says) {
				t.Errorf("%q is not in\n%s", test.says, results[0])
			}
		})
	}
}

func TestBackupAsEvidence(t *testing.T) {
	const current, old = "1,2 t-0 0..20 e0@0 hw=20 id=A mod=9000", "3 t-0 0..10 e0@0 hw=10 id=A "
	moved, without, with := assigning("t", "A", "1,2"), []string{"t-0 [1 2] [1 2]"}, []string{"t-0 [1 2 3] [1 2]"}
	checkOutcomes(t, []outcome{
		{"moved off a broker that was down", []string{current, old + "mod=4999"}, moved, "", without, "It has topic t with the id " + topicIDs["A"] + ", 1 partition and t-0 on [1,2]"},
		{"moved there after the backup", []string{current, old + "mod=5000"}, moved, "", with, ""},
		{"only the broker's clock is earlier", []string{current, old + "mod=4999 time=1..5001"}, moved, "", with, ""},
		{"a scan without the broker's clock", []string{current, old + "undated"}, moved, "", with, "A backup settles nothing about their folders"},
		{"still assigned", []string{current, old + "mod=4999"}, assigning("t", "A", "1,2,3"), "", with, ""},
		{"an earlier topic", []string{current, "3 t-0 0..90 e7@0 time=1..2 id=B mod=10", "3 t-1 0..9 e0@0 id=B mod=10"}, moved, "", without, ""},
		{"an earlier topic without ids", []string{"1,2 t-0 0..0 mod=20", "3 t-0 0..9 e0@0 mod=10 time=1..2", "3 t-1 0..9 e0@0 mod=10"}, assigning("t", "", "1,2"), "", without, ""},
		{"created again after the backup", []string{"1,2 t-0 0..20 e0@0 id=A mod=10", "3 t-0 0..5 e0@0 id=B mod=9000"}, moved, "has the topic ids", nil, ""},
		{"an unassigned folder continues the others", []string{"1,2 t-0 0..5 e0@0 id=A mod=20", old + "mod=10"}, moved, "these folders would lead", nil, ""},
		{"an unassigned folder has a committed tail", []string{"1,2 t-0 0..8 e0@0 e1@5 id=A mod=20", old + "mod=10"}, moved, "do not agree", nil, ""},
		{"the assigned disks are lost", []string{old + "mod=10", "1,2 t-1 0..0 id=A mod=9000"}, assigning("t", "A", "4,5", "1,2"), "these folders would lead",
			[]string{"t-0 [3] [3], t-1 [1 2] [1 2]", "t-0 [1 2] [1 2], t-1 [1 2] [1 2]"}, ""},
		{"one assigned disk is lost and one is empty", []string{"1 t-0 0..0 id=A mod=20", "2", old + "mod=10"}, moved, "these folders would lead", nil, ""},
	})
}

func TestRefillOfManyPartitions(t *testing.T) {
	var disks []string
	for p := range 100 {
		disks = append(disks, fmt.Sprintf("1,2 t-%d 0..90 e0@0 cleaned=70", p), fmt.Sprintf("3 t-%d 0..9 e0@0", p))
	}
	r, _ := answered(t, disks, nil)
	if moves := r.Refill.Moves; len(moves) != 1 || moves[0].Broker != 3 {
		t.Errorf("the moves are %v", moves)
	}
	assigned := 0
	for _, command := range r.Refill.Reassignments {
		assigned += strings.Count(command, ",3]")
		if len(command) > 4000 {
			t.Errorf("a command of %d bytes cannot be pasted", len(command))
		}
	}
	if assigned != 100 {
		t.Errorf("%d replicas are assigned again: %q", assigned, r.Refill.Reassignments)
	}
}

func TestMissedCompaction(t *testing.T) {
	const cleaned, left = "1,2 t-0 0..90 e0@0 cleaned=70", "t-0 [1 2] [1 2]"
	kept := []string{"t-0 [1 2 3] [1 2]"}
	withPolicy := func(policy string) znodes {
		return assigning("t", "", "1,2,3").and(znodes{zkpaths.TopicConfigPath("t"): config("cleanup.policy", policy)})
	}
	checkOutcomes(t, []outcome{
		{"ends below the cleaner", []string{cleaned, "3 t-0 0..69 e0@0"}, nil, "", []string{left}, "could bring back deleted keys and aborted records: t-0 on broker 3"},
		{"ends at the cleaner", []string{cleaned, "3 t-0 0..70 e0@0"}, nil, "", kept, ""},
		{"truncates to below the cleaner", []string{"1,2 t-0 0..190 e0@0 e1@60 cleaned=70", "3 t-0 0..80 e0@0 hw=60"}, nil, "", []string{left}, ""},
		{"only a follower has cleaned", []string{"1 t-0 0..90 e0@0", "2 t-0 0..90 e0@0 cleaned=70", "3 t-0 0..9 e0@0"}, nil, "", []string{"t-0 [1 2] [1]"}, ""},
		{"the replica that is not compacted leads alone", []string{"1,3 t-0 0..90 e0@0 cleaned=70", "2 t-0 0..90 e0@0"}, nil, "", []string{"t-0 [1 2 3] [2]"},
			"t-0 on broker 1, t-0 on broker 3; the leader still serves"},
		{"the least compacted replica leads", []string{"1,3 t-0 0..90 e0@0 cleaned=70", "2 t-0 0..90 e0@0 cleaned=30", "4 t-0 0..80 e0@0"}, nil, "", []string{"t-0 [1 2 3 4] [2 1 3]"}, ""},
		{"is assigned in the backup", []string{cleaned + " mod=9000", "3 t-0 0..9 e0@0 mod=10"}, assigning("t", "", "1,2,3"), "", []string{left}, ""},
		{"was started empty in the same epoch", []string{"1 t-0 0..90 e0@0 cleaned=70 time=0..9000", "2 t-0 0..90 e0@0 cleaned=70 time=1..9000", "3 t-0 0..1 e0@0 time=5002..5002"}, nil, "do not agree", nil, ""},
		{"has the first batch that the cleaner has shortened", []string{cleaned + " time=1..9000", "3 t-0 0..1 e0@0 time=5001..5001"}, nil, "", []string{left}, ""},
		{"the backup compacts the topic", []string{cleaned, "3 t-0 0..9 e0@0"}, withPolicy("compact"), "", []string{left}, ""},
		{"the backup does not", []string{cleaned, "3 t-0 0..9 e0@0"}, withPolicy("delete"), "the backup's settings do not call for", []string{kept[0], left}, ""},
		{"starts empty", []string{cleaned, "3 t-0 0..0"}, nil, "", kept, ""},
		{"ends below the leader's start", []string{"1,2 t-0 20..90 e0@20 cleaned=70", "3 t-0 0..20 e0@0"}, nil, "", kept, ""},
		{"an earlier scan leaves it open", []string{cleaned + " undated", "3 t-0 0..69 e0@0 undated"}, nil, "may have missed a compaction", []string{left, kept[0]}, ""},
		{"an earlier scan rules it out", []string{cleaned + " undated", "3 t-0 0..70 e0@0 undated"}, nil, "", kept, ""},
	})
}

func TestErasedRecords(t *testing.T) {
	const whole, erased, question = "3 t-0 0..100 e0@0 hw=100", "t-0 60..100 e0@60 raised hw=100", "would serve records below another replica's start"
	checkOutcomes(t, []outcome{
		{"a start inside a segment", []string{"1,2 " + erased, whole}, nil, "", []string{"t-0 [1 2 3] [1 2]"}, "known: that DeleteRecords has erased the records of t-0 below offset 60"},
		{"the same, in an earlier scan", []string{"1,2 " + erased + " undated", whole + " undated"}, nil, "", []string{"t-0 [1 2 3] [1 2]"}, ""},
		{"the first scans cannot tell", []string{"1,2 " + erased + " released", whole + " released"}, nil, question, nil, ""},
		{"retention on every broker", []string{"1,2 t-0 60..100 e0@60", whole}, nil, "", []string{"t-0 [1 2 3] [3]"}, "guessed: that retention has deleted"},
		{"perhaps the retention of a leader with other segments", []string{"1 " + erased, "2 t-0 60..100 e0@60", whole}, nil, question, []string{"t-0 [1 2] [1 2]", "t-0 [1 2 3] [3]"}, ""},
		{"the same, but the third had accepted the start", []string{"1 " + erased, "2 t-0 60..100 e0@60", "3 t-0 0..100 e0@60"}, nil, "", []string{"t-0 [1 2 3] [2 1]"}, ""},
		{"a checkpoint of an earlier log", []string{"1,2 t-0 60..100 e0@0 raised", whole}, nil, "", []string{"t-0 [1 2 3] [3]"}, ""},
		{"the newest replica has not saved its start", []string{"1,2 t-0 6..99 e0@6 raised", whole}, nil, question, []string{"t-0 [1 2 3] [3]", "t-0 [1 2] [1 2]"},
			"warning: Records that may have been erased are served again: t-0 below offset 6"},
		{"no replica has saved its start", []string{"1,2 t-0 0..100 e0@60"}, nil, "", nil, "warning: These records are served, but lie before the first leader epoch of a replica: t-0 below offset 60."},
	})
}

func TestEmptiedReplica(t *testing.T) {
	const emptied, question = "3 t-0 8..8 e1@8 mod=50", "do not agree"
	checkOutcomes(t, []outcome{
		{"a later leader went on without its start", []string{"1,2 t-0 0..14 e1@0 e3@8 time=50..51 mod=51", emptied}, nil, "", []string{"t-0 [1 2] [1 2]"},
			"later leaders went on with the earlier ones: t-0 on broker 3"},
		{"in the same epoch", []string{"1,2 t-0 0..14 e1@0 time=50..51 mod=51", emptied}, nil, question, nil, ""},
		{"the others had accepted the start", []string{"1,2 t-0 0..14 e3@8 time=50..51 mod=51", emptied}, nil, question, nil, ""},
		{"the others began later", []string{"1,2 t-0 0..14 e1@0 e3@8 time=51..52 mod=52", emptied}, nil, question, nil, ""},
		{"their last record is not later", []string{"1,2 t-0 0..14 e1@0 e3@8 time=9..50 mod=51", emptied}, nil, question, nil, ""},
		{"their last write is not later", []string{"1,2 t-0 0..14 e1@0 e3@8 time=9..51 mod=50", emptied}, nil, question, nil, ""},
		{"their epochs went back", []string{"1,2 t-0 0..14 e1@0 e3@8 time=50..51 mod=51 fell", emptied}, nil, question, nil, ""},
	})
}

func TestDeletedTopics(t *testing.T) {
	const other, left, question = "1,2,3 u-0 0..0 id=B mod=10 active=9000", "3 t-0 0..9 e0@0 hw=9 id=A mod=10", "may have been deleted, since "
	u := assigning("u", "B", "1,2,3")
	outOfSync := znodes{"/brokers/topics/t/partitions/0/state": `{"controller_epoch":1,"leader":3,"version":1,"leader_epoch":0,"isr":[3]}`}
	both := []string{"t-0 [3] [3], u-0 [1 2 3] [1 2 3]", "u-0 [1 2 3] [1 2 3]"}
	checkOutcomes(t, []outcome{
		{"a newer backup lacks it", []string{other, left}, u, question + "the backup is newer", both, ""},
		{"the same, in an earlier scan", []string{other, "3 t-0 0..9 e0@0 id=A undated"}, u, question + "the backup is newer", both, ""},
		{"a newer backup has another id", []string{other, left}, u.and(assigning("t", "B", "1")), question + "the backup is newer", nil, ""},
		{"created after the backup", []string{other, "3 t-0 0..9 e0@0 id=A mod=6000 time=6000..6000"}, u, "", both[:1], ""},
		{"the backup has the request", []string{other, left}, u.and(assigning("t", "A", "3")).and(znodes{zkpaths.DeleteTopicPath("t"): ""}), question + "the backup has the request", both, "lost: the requests to delete topic t"},
		{"the same, and the folder was made again since", []string{other, "3 t-0 0..0 mod=6000"}, u.and(assigning("t", "", "3")).and(znodes{zkpaths.DeleteTopicPath("t"): ""}), question + "the backup has the request", both, ""},
		{"the same, but it has taken records", []string{other, "3 t-0 0..9 e0@0 mod=6000 time=6000..6000"}, u.and(assigning("t", "", "3")).and(znodes{zkpaths.DeleteTopicPath("t"): ""}), "", both[:1], ""},
		{"two of three replicas are gone", []string{other, left}, u.and(assigning("t", "A", "1,2,3")), question + "scanned brokers lack replicas", both, ""},
		{"one is gone, and the others were down", []string{other, "2,3 t-0 0..9 e0@0 id=A active=20"}, u.and(assigning("t", "A", "1,2,3")), question + "scanned brokers lack replicas", nil, ""},
		{"gone from a broker that has run since the backup", []string{"1,2 u-0 0..0 id=B active=20000", left + " active=20"}, u.and(assigning("t", "A", "1,3")).and(outOfSync), question + "scanned brokers", nil, ""},
		{"never on a broker that has stayed down", []string{other, left + " active=20"}, u.and(assigning("t", "A", "1,3")).and(outOfSync), "", both[:1], ""},
		{"the same, by a backup from before the last holder stopped", []string{"1,2 u-0 0..0 id=B", "4 u-0 0..0 id=B active=20000", left + " active=6000"}, u.and(assigning("t", "A", "1,3")).and(outOfSync),
			question + "only brokers that stopped", nil, ""},
		{"gone from brokers that stopped before its last record", []string{other, "4 t-0 0..9 e0@0 id=A mod=14001 time=1..14001 active=14001"}, u.and(assigning("t", "A", "1,2,4")), "", nil, ""},
		{"the same, but they may have run until then", []string{other, "4 t-0 0..9 e0@0 id=A mod=14001 time=1..14000 active=14001"}, u.and(assigning("t", "A", "1,2,4")), question + "scanned brokers", nil, ""},
		{"one is gone, and the others were up", []string{other, "2,3 t-0 0..9 e0@0 id=A"}, u.and(assigning("t", "A", "1,2,3")), "", nil, ""},
		{"moved to another broker", []string{other, "3 t-0 0..9 e0@0 id=A mod=6000 active=20"}, u.and(assigning("t", "A", "1")), "", both[:1], ""},
		{"its broker has run without it", []string{other, left + " unlisted"}, nil, question + "the brokers have run without", both, ""},
		{"one folder on a broker that was down", []string{other, left + " active=20"}, nil, question + "only brokers that stopped before others", both, ""},
		{"the same, but no broker has removed a replica since", []string{other + " points=8", left + " active=20 time=1..9"}, nil, "", both[:1], ""},
		{"one may have", []string{other + " points=9", left + " active=20 time=1..9"}, nil, question + "only brokers that stopped", nil, ""},
		{"one may have, by the broker's clock", []string{other + " points=10", left + " active=20 time=1..99"}, nil, question + "only brokers that stopped", nil, ""},
		{"one scan does not tell", []string{other + " points=8", "4", left + " active=20 time=1..9"}, nil, question + "only brokers that stopped", nil, ""},
		{"one folder on a broker that stopped with the others", []string{other, left + " active=4000"}, nil, "", both[:1], ""},
		{"one folder, as in the backup", []string{other, left + " active=20"}, u.and(assigning("t", "A", "3")), "", both[:1], ""},
		{"one folder on a broker that was up", []string{other, left}, nil, "", both[:1], ""},
		{"another broker was removing it", []string{other, "2,3 t-0 0..9 e0@0 id=A active=20", "1 t-0.a-delete delete"}, nil, question + "only brokers that stopped", nil, ""},
	})
}

func TestAccountOfATopicThatIsLeftOut(t *testing.T) {
	r, _ := answered(t, []string{"1 u-0 0..0", "1 t-0 0..5"}, assigning("t", "", "1").backupAt(t, 0), "--ignore", "t")
	wantSentences(t, r.Lost, "by --ignore, t-0 on broker 1; move these folders out of the log directories before a topic of the same name", "!on no disk", "!replication factor")
}

func TestBackupOfTheSameMillisecondRaisesAQuestion(t *testing.T) {
	if _, open := answered(t, []string{"1,2 t-0 0..0 mod=5"}, assigning("u", "", "1").backupAt(t, 5)); !strings.Contains(open.Error(), "may have been deleted") {
		t.Errorf("the questions are %q", open.Error())
	}
}
