package recovery

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestPartitionCounts(t *testing.T) {
	// Broker 3 had the last partition, and is lost.
	survivors := []string{"1 t-0 0..5 e0@0 mod=6000", "2 t-1 0..5 e0@0 mod=6000"}
	recreated := []string{"1,2 t-0 0..5 e0@0 time=6000..6000 mod=6000"}
	holed := []string{"1 t-0 0..5 e0@0 time=6000..7000 mod=7000", "2 t-2 0..0 mod=6000", "1 u-0 0..0", "2 u-1 0..0"}
	const offsets = kafka.OffsetsTopic
	for _, test := range []struct {
		name       string
		disks      []string
		backup     znodes
		flags      []string
		asks, says string
		count      int // after the answer that the numbers are right
	}{
		{"from a backup without ids", survivors, assigning("t", "", "1", "2", "3"), nil, "", "known: from the backup, that t has 3 partitions, more than the disks show", 3},
		{"an internal topic", []string{"1 " + offsets + "-0 0..0", "2"}, assigning(offsets, "", "1", "3"), nil, "", "has 2 partitions, more than", 2},
		{"probably created again since the backup", recreated, assigning("t", "", "1,2", "1,2"), nil, "", "guessed: the numbers of partitions", 1},
		{"the same, but a disk is missing", recreated, assigning("t", "", "1,2", "3,4"), nil, "t has 1 (the backup or an ignored folder shows 2)", "guessed: the numbers of partitions", 1},
		{"the same, but earlier records have expired", []string{"1,2 t-0 3..5 e0@3 time=6000..6000 mod=6000"}, assigning("t", "", "1,2", "1,2"), nil, "t has 1 (the backup", "", 1},
		{"the same, but one replica still has them", []string{"1 t-0 3..5 e0@3 time=6000..6000 mod=6000", "2 t-0 0..5 e0@0 time=6000..6000 mod=6000"}, assigning("t", "", "1,2", "1,2"), nil, "", "guessed: the numbers of partitions", 1},
		{"the same, but that one never had a record", []string{"1 t-0 3..5 e0@3 time=6000..6000 mod=6000", "2 t-0 0..0 mod=6000"}, assigning("t", "", "1,2", "1,2"), nil, "t has 1 (the backup", "", 1},
		{"surely created again", []string{recreated[0] + " id=B"}, assigning("t", "A", "1,2", "1,2"), nil, "", "", 1},
		{"more than an outdated backup has", survivors, assigning("t", "", "1").and(assigning("u", "", "3")), nil, "t has 2", "", 2},
		{"a hole", []string{"1 t-0 0..0", "2 t-1 0..0", "1 t-3 0..0", "2 t-4 0..0"}, nil, nil, "t has 5", "a missing disk may have had the last ones: 5 for t;", 5},
		{"a hole that a stopped broker explains", append(holed, "3 u-0 0..0 active=5999", "3 u-1 0..0"), nil, nil, "", "a missing disk may have had the last ones: 3 for t;", 5},
		{"the same, but it ran when the topic began", append(holed, "3 u-0 0..0 active=6000", "3 u-1 0..0"), nil, nil, "t has 3", "", 5},
		{"the same, but another topic lacks a folder", append(holed, "3 u-0 0..0 active=5999"), nil, nil, "t has 3", "", 5},
		{"a gap in the ids", []string{"1 t-0 0..0", "3 t-1 0..0"}, nil, nil, "t has 2", "2 for t;", 2},
		{"a replaced disk", append(survivors, "3"), nil, nil, "t has 2", "2 for t;", 2},
		{"replicated", []string{"1,3 t-0 0..0", "1 t-1 0..0"}, nil, nil, "", "2 for t;", 2},
		{"an internal topic and a missing disk", []string{"1,2,4 " + offsets + "-0 0..0"}, nil, nil, offsets + " has 1 (Kafka's default is 50)", "", 1},
		{"an internal topic alone", []string{"1,2,3 " + offsets + "-0 0..0"}, nil, nil, "", "guessed: that " + offsets + " has 1 partition, although Kafka's default is 50", 1},
		{"the flag", append(survivors, "3"), nil, []string{"--partitions", "t=4"}, "", "known: from --partitions, that t has 4 partitions", 4},
		{"the flag outweighs the backup", recreated, assigning("t", "", "1,2", "1,2"), []string{"--partitions", "t=1"}, "", "", 1},
		{"the last one is ignored", []string{"1 t-0 0..0 id=A", "2 t-1 0..0 id=A"}, nil, []string{"--ignore", "t:1"}, "", "lost: the records of t-1", 2},
		{"the same, without ids", survivors, nil, []string{"--ignore", "t:1"}, "t has 1 (the backup or an ignored folder shows 2)", "", 1},
		{"the same, of an earlier topic", []string{"1 t-0 0..0 id=A", "2 t-1 0..0 id=B"}, nil, []string{"--ignore", "t:1"}, "", "", 1},
	} {
		b := test.backup.backupAt(t, 5000)
		r, open := answered(t, test.disks, b, test.flags...)
		if (test.asks == "") != (open == nil) || len(open) > 1 || !strings.Contains(open.Error(), test.asks) {
			t.Errorf("%s: got the questions %q, want %q", test.name, open, test.asks)
			continue
		} else if open != nil {
			r, _ = answered(t, test.disks, b, append(test.flags, open[0].Choices[1].Flags...)...)
		}
		if len(r.Partitions) != test.count || !strings.Contains(r.String(), test.says) {
			t.Errorf("%s: got %s, want %d partitions and %q in\n%s", test.name, r.layout(), test.count, test.says, r)
		}
	}
	for counts, want := range map[string]string{"t 1": "the disks have partition 1; give a number from 2", "t 99999": "give a number from 2", "u 1": "no replica of that topic"} {
		var name string
		var n int32
		must(fmt.Sscan(counts, &name, &n))
		_, err := Build(disksOf(survivors...), Options{Partitions: map[string]int32{name: n}})
		wantError(t, err, want)
	}
}

// A copy of a replica's folder has its topic id.
func TestIgnoredCopyWithADateIsNoPartition(t *testing.T) {
	r, open := answered(t, []string{"1 t-0 0..5 e0@0 id=A", "1 t-261229 0..5 e0@0 id=A"}, nil, "--ignore", "t:261229")
	if open != nil {
		t.Fatal(open)
	}
	if len(r.Partitions) != 1 {
		t.Errorf("the topic has %d partitions", len(r.Partitions))
	}
}
