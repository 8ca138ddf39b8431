package recovery

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
)

// One record or one millisecond decides whether the first replica may lead without asking.
func TestDoubtsAtTheirLimits(t *testing.T) {
	for _, test := range []struct{ leader, follower, doubt string }{
		// The follower's tail begins at offset 10.
		{"0..15 e1@0 e2@10", "0..30 e1@0 hw=9", ""},
		{"0..15 e1@0 e2@10", "0..30 e1@0 hw=10", ""},
		{"0..15 e1@0 e2@10", "0..30 e1@0 hw=11", "has committed the records from offset 10 to 10"},
		{"0..15 e1@0 e2@10", "0..30 e1@0 hw=0 unlisted", "has dropped its high watermark"},
		{"0..15 e1@0 e2@10", "0..30 e1@0 cleaned=11", "has committed the records from offset 10 to 10"},
		// The follower was elected last, but took no record.
		{"0..15 e1@0 e2@10", "0..10 e1@0 e3@10", ""},
		{"0..15 e1@0 e2@10", "0..11 e1@0 e3@11", "has reached the later leader epoch 3"},
		// Only the follower knows its last epoch, and the leader may come from a restored backup.
		{"0..15 e1@0 e3@10 mod=6", "0..12 e1@0 e2@10 mod=5", "of which the other has none"},
		// Compaction can make an epoch seem to begin later, but not before a batch of an earlier one.
		{"0..25 e4@0 e5@23 cleaned=13", "0..23 e4@0 e5@22 cleaned=23", "has offset 22 in another leader epoch"},
		{"0..25 e4@0 e5@23 cleaned=23", "0..23 e4@0 e5@22 cleaned=23", ""},
		{"0..25 e4@0 e5@21 cleaned=22", "0..23 e4@0 e5@22 cleaned=23", ""},
		{"0..25 e4@0 e5@22 cleaned=23", "0..24 e4@0 e5@23 cleaned=24", ""},
		{"0..99 e4@0 e5@22 cleaned=60", "0..24 e4@0 e5@23 cleaned=13", "has offset 22 in another leader epoch"},
		// Neither epochs nor checksums can be compared.
		{"0..600 hw=6", "0..5", ""},
		{"0..600 hw=5", "0..5", ""},
		{"0..600 hw=4", "0..5", "has not committed as much"},
		// Only epochs and times can be compared.
		{"0..600 e0@0 time=1..9", "0..5 e0@0 time=1..8", ""},
		{"0..600 e0@0 time=1..9", "0..5 e0@0 time=1..9", ""},
		{"0..600 e0@0 time=1..9", "0..5 e0@0 time=1..10", "has the later last record"},
		// The follower is below the leader's start, but was written after the leader's first record: it was started empty.
		{"6..12 e2@6 time=10000..40000", "0..1 e0@0 time=30000..30000", "has records of other times"},
		{"6..12 e2@6 time=10000..40000", "0..1 e0@0 time=9000..9000", ""},
		// The same between compacted logs without epochs.
		{"0..44 hw=44 cleaned=37 time=10000..40000", "0..5 cleaned=4 time=30000..31000", "has records of other times"},
		{"0..44 hw=44 cleaned=37 time=10000..40000", "0..5 cleaned=4 time=9000..31000", ""},
		// Without epochs, nothing tells a start that was raised from one that an earlier folder has left in the checkpoint.
		{"5..6 hw=6 raised", "0..6 hw=6", "no leader epochs show"},
		{"5..6 hw=6", "0..6 hw=6", ""},
		// The leader's start may be from before its log was truncated.
		{"9..10 e0@9", "0..10 e0@0", ""},
		{"9..10 e0@9", "0..10 e0@0 fell", "may be from an earlier log"},
		// The follower has deleted all its records.
		{"5..9 e0@5", "5..5 e0@5", ""},
		{"5..9 e0@5", "6..6 e0@6", "would never fetch those below offset 6"},
		{"5..9 e0@5", "8..8 e0@8", "would never fetch those below offset 8"},
		{"5..9 e0@5", "9..9 e0@9", ""},
		{"5..9 e0@5", "10..10 e0@10", "has reached offset 10"},
	} {
		replicas := disksOf(linesOf([]int{1, 2}, test.leader, test.follower)...).topics[0].partitions[0]
		got := doubts(replicas[0], replicas)[replicas[1]]
		if !strings.Contains(got, test.doubt) || test.doubt == "" && got != "" {
			t.Errorf("%q beside %q: the doubt is %q, want %q", test.follower, test.leader, got, test.doubt)
		}
	}
}

// On a restored backup, broker 2 has kept its own offsets 27 to 29, has fetched the later ones, and has compacted.
func TestForkThatCompactionHides(t *testing.T) {
	const first, second = "1 t-0 0..32 e2@0 e3@27 hw=32 time=1..2 cleaned=25", "2 t-0 0..32 e2@0 e3@30 hw=32 time=1..2 cleaned=30"
	for _, test := range []struct {
		name  string
		disks []string
		want  string
	}{
		{"no log to fetch it from", []string{first, second}, "[t@2] gives up 5 committed records | [t@1] gives up 5 committed records"},
		{"the other one has compacted", []string{"1 t-0 0..32 e2@0 e3@27 hw=32 time=1..2 cleaned=30", "2 t-0 0..32 e2@0 e3@30 hw=32 time=1..2 cleaned=25"},
			"[t@2] gives up 5 committed records | [t@1] gives up 5 committed records"},
		{"fetched from a compacted log", []string{first, second, "3 t-0 0..32 e2@0 e3@27 hw=32 time=1..2 cleaned=30"}, ""},
	} {
		got := ""
		if _, open := answered(t, test.disks, nil); open != nil {
			got = open[0].summary()
		}
		if got != test.want {
			t.Errorf("%s: got the choices %q, want %q", test.name, got, test.want)
		}
	}
}

// Both have offset 11 in the same epoch, which a restored backup has given out twice. Broker 1 has compacted it.
func TestForkThatASparedBatchShows(t *testing.T) {
	for _, cleaned := range []string{"cleaned=2", "cleaned=13"} {
		for checksum, asks := range map[uint32]bool{1: false, 2: true} {
			replicas := disksOf(linesOf([]int{1, 2}, "0..14 e2@0 cleaned=13", "0..14 e2@0 "+cleaned)...).topics[0].partitions[0]
			replicas[0].SparedBatches = []logscan.Batch{{Offset: 11, Checksum: checksum}}
			if other := replicas[1]; other.Cleaned > 11 {
				other.SparedBatches = []logscan.Batch{{Offset: 11, Checksum: 1}}
			} else {
				other.LastBatches[11-other.Cleaned].Checksum = 1
			}
			if got := leaders(replicas); (len(got) == 0) != asks {
				t.Errorf("with %s and the checksum %d, the leaders are %v", cleaned, checksum, got)
			}
		}
	}
}

// Brokers 2 and 3 have other records at offset 0, which broker 1 would make them both delete.
func TestForkBelowTheLeadersStart(t *testing.T) {
	for differs, asks := range map[uint32]bool{0: false, 1: true} {
		replicas := disksOf("1 t-0 1..2 e0@1", "2,3 t-0 0..2 e0@0").topics[0].partitions[0]
		replicas[2].FirstBatch.Checksum += differs
		replicas[2].LastBatches[0].Checksum += differs
		if got := leaders(replicas); (len(got) == 0) != asks {
			t.Errorf("the checksums differ by %d, and the leaders are %v", differs, got)
		}
		if got := priceBeside(replicas[0], replicas[1:]); got.Committed != int64(differs) {
			t.Errorf("the checksums differ by %d, and the price is %+v", differs, got)
		}
	}
}

// A follower cuts its epochs at the start that it accepts. If they begin later still, it has dropped them.
func TestStartBesideEpochsThatWereDropped(t *testing.T) {
	for begin, asks := range map[int64]bool{0: false, 5: false, 6: true} {
		replicas := disksOf("1 t-0 5..7 e1@5", "2 t-0 0..7 e1@0").topics[0].partitions[0]
		replicas[1].Epochs[0].Start = begin
		if got := doubts(replicas[0], replicas)[replicas[1]]; strings.Contains(got, "may be from an earlier log") != asks {
			t.Errorf("its epochs begin at %d, and the doubt is %q", begin, got)
		}
	}
}

// Broker 1 has fetched a log in which the cleaner had left nothing of epoch 1, which broker 2 ends in.
func TestEpochThatWasCompactedAway(t *testing.T) {
	const leader, behind, question = "1 t-0 0..34 e0@0 e2@8 cleaned=23", "2 t-0 0..8 e0@0 e1@6 hw=8", "do not agree"
	checkOutcomes(t, []outcome{
		{"a third replica has the epoch", []string{leader, behind, "3 t-0 0..32 e0@0 e1@6 e2@8 cleaned=23"}, nil, "", []string{"t-0 [1 3] [1]"}, ""},
		{"no third replica", []string{leader, behind}, nil, question, nil, ""},
		{"the third has only a part of it", []string{leader, behind, "3 t-0 0..32 e0@0 e1@6 e2@7 cleaned=23"}, nil, question, nil, ""},
		{"the third is not compacted that far", []string{leader, behind, "3 t-0 0..32 e0@0 e1@6 e2@8 cleaned=7"}, nil, question, nil, ""},
		{"no checksum ties the third to the leader", []string{leader, behind, "3 t-0 0..23 e0@0 e1@6 e2@8 cleaned=23"}, nil, question, nil, ""},
	})
}

func TestTailsOfSeveralReplicas(t *testing.T) {
	const leader, first = "1 t-0 0..30 e0@0 e1@10 e2@20", "2 t-0 0..12 e0@0"
	checkOutcomes(t, []outcome{
		{"each in its own epoch", []string{leader, first, "3 t-0 0..22 e0@0 e1@10"}, nil, "", []string{"t-0 [1 2 3] [1]"}, ""},
		{"both in one epoch", []string{leader, first, "3 t-0 0..11 e0@0"}, nil, "do not agree", nil, ""},
		{"one goes on in a later epoch", []string{leader, first, "3 t-0 0..14 e0@0 e1@11"}, nil, "do not agree", nil, ""},
	})
}

// The follower has the offsets 10 and 11 in an epoch that the leader lacks.
func TestResentBatchShowsThatATailWasNotCommitted(t *testing.T) {
	for resent, asks := range map[int]bool{10: false, 11: true} {
		replicas := disksOf(linesOf([]int{1, 2}, "0..15 e1@0 e3@10 mod=6", "0..12 e1@0 e2@10 mod=5")...).topics[0].partitions[0]
		replicas[0].LastBatches[13].Checksum = replicas[1].LastBatches[resent].Checksum
		if got := doubts(replicas[0], replicas)[replicas[1]]; (got != "") != asks {
			t.Errorf("the leader has the batch of offset %d, and the doubt is %q", resent, got)
		}
	}
}

// The leader's last record is the one that was sent again, so the follower's next one has a later timestamp.
func TestResentBatchOutweighsTimestamps(t *testing.T) {
	replicas := disksOf(linesOf([]int{1, 2}, "0..11 e1@0 e2@10 mod=6 time=1..3", "0..12 e1@0 mod=5 time=1..4")...).topics[0].partitions[0]
	if got := doubts(replicas[0], replicas)[replicas[1]]; !strings.Contains(got, "has the later last record") {
		t.Errorf("without a resent batch, the doubt is %q", got)
	}
	replicas[0].LastBatches[10] = replicas[1].LastBatches[10]
	if got := doubts(replicas[0], replicas)[replicas[1]]; got != "" {
		t.Errorf("with one, the doubt is %q", got)
	}
}

func TestFollowerOfEpochsThatWentBackIsNamed(t *testing.T) {
	for follower, named := range map[string]bool{"2 t-0 0..0": true, "2 t-0 0..10 e3@0 fell": false} {
		guessed := strings.Join(rebuilt(t, disksOf("1 t-0 0..10 e3@0 fell", follower), nil).Guessed, "\n")
		if strings.Contains(guessed, "have gone back: t-0 on broker 2") != named {
			t.Errorf("with %q, the guesses are:\n%s", follower, guessed)
		}
	}
}

func TestRecordsBelowALeadersStartAreCopied(t *testing.T) {
	for _, test := range []struct {
		lines []string
		why   string
	}{
		{[]string{"1 t-0 2..3 e5@0 raised"}, "only its checkpoint"},
		{[]string{"1 t-0 2..3 e5@2 raised"}, ""},
		{[]string{"1 t-0 2..3 e5@2 raised", "2 t-0 0..3 e5@0"}, "truncate the offsets 0 to 1"},
	} {
		copies := rebuilt(t, disksOf(test.lines...), nil).Copies
		if (len(copies) > 0) != (test.why != "") || len(copies) > 0 && !strings.Contains(copies[0].Folders[0].Why, test.why) {
			t.Errorf("%q: the copies are %+v, want %q", test.lines, copies, test.why)
		}
	}
}
