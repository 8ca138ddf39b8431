package recovery

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestObstacles(t *testing.T) {
	const tooOld, emptied = "too old for their offsets or epochs", "do not agree on the newest replica of t-0"
	for _, test := range []struct {
		name    string
		disks   []string
		backup  znodes
		cause   string // "" if Build must not refuse
		choices string // their flags without the word --ignore; TestPrices has their order
	}{
		{"a replica behind", []string{"1 t-0 0..3 e0@0 time=1..3", "2 t-0 0..9 e0@0 e1@3 time=1..9"}, nil, "", ""},
		{"behind the leader's start", []string{"1 t-0 0..3 e0@0 time=1..3", "2 t-0 3..9 e0@3 time=4..9"}, nil, "", ""},
		{"behind a compacted leader", []string{"1 t-0 0..3 e0@0 time=1..3", "2 t-0 0..9 e0@0 time=7..9 compacted"}, nil, "", ""},
		{"retention has run on one broker", []string{"1 t-0 9..9 e1@9", "2 t-0 0..9 e1@0 time=1..9", "3 t-0 0..2 e1@0 time=1..2"}, nil, "", ""},
		{"emptied and behind", []string{"1 t-0 3..3 e0@3", "2 t-0 3..9 e1@3 time=4..9"}, nil, "", ""},
		{"a folder without an id yet", []string{"1 t-0 0..0", "2 t-0 0..8 e0@0 time=4..5 id=A"}, nil, "", ""},
		{"a small offsets topic", []string{"1,2,3 __consumer_offsets-0 0..0"}, nil, "", ""},

		{"two ids", []string{"1 t-0 0..9 e5@0 time=1..3 id=A", "2 t-0 0..2 e0@0 time=4..5 id=B"}, nil, "has the topic ids", "t@1 | t@2"},
		{"two ids on one broker", []string{"1 t-1 0..9 e5@0 time=1..3 id=A", "1 t-0 0..2 e0@0 time=4..5 id=B", "2"}, nil, "has the topic ids", "t:1@1 | t:0@1"},
		{"old folder would lead", []string{"1 t-0 0..9 e5@0 time=1..3", "2 t-0 0..2 e0@0 time=4..5"}, nil, tooOld, "t@1 | t@2"},
		{"and shares no offsets", []string{"1 t-0 7..9 e5@7 time=1..3", "2 t-0 0..2 e0@0 time=4..5"}, nil, tooOld, "t@1 | t@2"},
		{"and is compacted", []string{"1 t-0 0..9 e5@0 time=1..3 compacted", "2 t-0 0..2 e0@0 time=4..5 compacted"}, nil, tooOld, "t@1 | t@2"},
		{"and only the new one has an id", []string{"1 t-0 0..9 e5@0 time=1..3", "2 t-0 0..2 e0@0 time=4..5 id=B"}, nil, tooOld, "t@1 | t@2"},
		{"old folder would diverge", []string{"1 t-0 0..2 e0@0 time=1..3", "2 t-0 0..9 e0@0 time=4..5"}, nil, tooOld, "t@1 | t@2"},
		{"old folders on two brokers", []string{"1,3 t-0 0..9 e5@0 time=1..3", "3 t-1 0..1 e0@0 time=2..2", "2 t-0 0..2 e0@0 time=4..5"}, nil, tooOld, "t@1 t@3 | t@2"},
		{"an idle new partition beside an old folder", []string{"1 t-0 0..9 e5@0 time=1..3", "1 t-1 0..1 e0@0 time=4..4", "2 t-0 0..2 e0@0 time=6..7"}, nil, tooOld, "t:0@1 | t:1@1 t@2"},
		{"emptied folder would lead", []string{"1 t-0 9..9 e5@9", "2 t-0 0..2 e0@0 time=4..5"}, nil, emptied, "t@2 | t@1"},
		{"emptied folder would skip records", []string{"1 t-0 3..3 e0@3", "2 t-0 0..9 e0@0 time=4..5"}, nil, emptied, "t@1 | t@2"},

		{"damaged", []string{"1 t-0 0..9 e0@0 damaged", "2 t-0 0..9 e0@0"}, nil, "t-0 on broker 1 is damaged: a bad batch", "t@1 | "},
		{"damaged and still the newest", []string{"1 t-0 0..9 e0@0 damaged", "2 t-0 0..5 e0@0"}, nil, "is damaged", " | t@2 | t@1"},
		{"all damaged", []string{"1 t-0 0..4 e0@0 damaged", "2 t-0 0..5 e0@0 damaged"}, nil, "t-0 on broker 2 is damaged", " | t@1"},
		{"migration", []string{"1 __cluster_metadata-0 0..0"}, nil, "migration to KRaft", " | __cluster_metadata"},

		{"gap in ids", []string{"1,3 t-0 0..0"}, nil, "ids have a gap", " | --brokers 1,3"},
		{"broker of the backup", []string{"1 t-0 0..0"}, oldTopic("1", nil), "the backup also has broker 2", " | --brokers 1"},
		{"hole", []string{"1 t-1 0..0"}, nil, "some partitions of topic t are on no disk", " | --brokers 1"},
		{"uneven", []string{"1,2 t-0 0..0", "1 t-1 0..0"}, nil, "a reassignment was under way", " | --brokers 1,2"},
		{"few replicas of offsets", []string{"1,2 __consumer_offsets-0 0..0"}, nil, "has 2 replicas, fewer than", " | --brokers 1,2"},
		{"lone future folder", []string{"1 t-0 0..0", "2 t-0.empty-future future"}, nil, "in a log directory that was not scanned", " | --brokers 1,2"},
		{"not a replica", []string{"1 backup-20260101 0..0"}, nil, "most partitions of backup", "backup:20260101"},
	} {
		t.Run(test.name, func(t *testing.T) {
			d := disksOf(test.disks...)
			_, err := Build(d, Options{Backup: test.backup.backup(t)})
			var obstacles Undecided
			if test.cause == "" && err == nil {
				return
			} else if test.cause == "" || !errors.As(err, &obstacles) || !strings.Contains(obstacles[0].Cause, test.cause) {
				t.Fatalf("got %v, want %q", err, test.cause)
			}
			var choices []string
			for _, c := range obstacles[0].Choices {
				if len(c.Ignore) == 0 {
					choices = append(choices, strings.TrimPrefix(strings.Join(c.Flags, " "), "--ignore "))
					continue
				}
				choices = append(choices, strings.Join(c.Ignore, " "))
				if _, open := answered(t, test.disks, nil, c.Flags...); open != nil && !strings.Contains(open.Error(), "the last partitions") {
					t.Errorf("%v leads to %v", c.Flags, open)
				}
			}
			if got, want := slicesx.SortedSet(choices), slicesx.SortedSet(strings.Split(test.choices, " | ")); !slices.Equal(got, want) {
				t.Errorf("the choices are %q, want %q", got, test.choices)
			}
		})
	}
}

func TestBadInput(t *testing.T) {
	file := func(line, cluster string) string {
		scan, name := scansOf(line)[0], filepath.Join(t.TempDir(), "scan.json")
		scan.ClusterID = cluster
		must(0, os.WriteFile(name, must(json.Marshal(scan)), 0o600))
		return name
	}
	one := file("1 t-0 0..0", "x")
	for _, test := range []struct {
		files, ignore []string
		brokers       []kafka.BrokerID
		want          string
	}{
		{[]string{one, file("2", "y")}, nil, nil, "give the scans of one cluster"},
		{[]string{one, file("1", "x")}, nil, nil, "are both scans of broker 1"},
		{[]string{one}, []string{"t@2"}, nil, "--ignore t@2 matches no replica"},
		{[]string{one}, nil, []kafka.BrokerID{1, 2}, "--brokers names brokers 1 and 2, but"},
		{[]string{file("1 t-0 0..1 e2000000000@0", "x")}, nil, nil, "too high to be real"},
	} {
		d, err := Open(test.files, test.ignore)
		if err == nil {
			_, err = Build(d, Options{Brokers: test.brokers})
		}
		wantError(t, err, test.want)
	}
	_, err := Build(must(combine(scansOf("1 t-0 0..0", "1 t-1 0..0"), []string{"t:0"})), Options{Brokers: []kafka.BrokerID{1}})
	wantError(t, err, "--ignore leaves no broker for t-0")
}

// BenchmarkBuild has one topic that was created again, so that a third of its folders are ignored.
// The time per partition must not grow with their number.
func BenchmarkBuild(b *testing.B) {
	for _, count := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			scans := scansOf("1 t-0 0..9 e5@0 time=1..3", "2,3 t-0 0..2 e0@0 time=4..5")
			for _, s := range scans {
				s.Replicas = slices.Repeat([]logscan.Replica{s.Replicas[0]}, count)
				for i := range s.Replicas {
					s.Replicas[i].Partition = int32(i)
				}
			}
			for b.Loop() {
				if _, err := Build(must(combine(scans, nil)), Options{}); err == nil {
					b.Fatal("the old folders were not found")
				}
				must(Build(must(combine(scans, []string{"t@1"})), Options{}))
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*count), "ns/partition")
		})
	}
}
