package logscan

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
)

const samples = "../../../internal/brokerparts/commitlog/testdata"

func indexEntry(offset, position int) string {
	return string(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(offset)), uint32(position)))
}

func TestLogs(t *testing.T) {
	a, b, c := batch(0, 1, "a"), batch(1, 2, "b"), batch(2, 3, "c")
	flipped := func(s string) string { return s[:len(s)-2] + "X" + s[len(s)-1:] }
	const flushed, epochs = commitlog.RecoveryPointFile, "t-0/leader-epoch-checkpoint"
	inner := batch(900, 9, "a record that holds a batch")
	outer := batch(1, 2, inner)
	for name, tc := range map[string]struct {
		files      files
		start, end int64
		epoch      int32
		damage     string
	}{
		"no segment":               {files{"t-0/partition.metadata": ""}, 0, 0, -1, ""},
		"torn write":               {files{file(0, "log"): a + b + c[:30], flushed: checkpoint(2)}, 0, 2, 2, ""},
		"elected without records":  {files{file(0, "log"): a, epochs: "0\n2\n1 0\n7 1\n"}, 0, 1, 1, ""},
		"all records deleted":      {files{file(5, "log"): "", epochs: "0\n1\n4 5\n"}, 5, 5, 4, ""},
		"all records lost":         {files{file(5, "log"): "", epochs: "0\n2\n4 5\n7 9\n"}, 5, 5, 4, ""},
		"compaction begun":         {files{file(0, "log"): a, file(0, "log.swap"): b, file(1, "log"): b, file(2, "log"): ""}, 0, 2, 2, ""},
		"compaction half done":     {files{file(0, "log.swap"): a + b, file(1, "log"): b, file(2, "log"): c}, 0, 3, 3, ""},
		"compaction almost done":   {files{file(0, "log.swap"): b, file(2, "log"): "", file(9, "log.deleted"): c}, 0, 2, 2, ""},
		"index into a record":      {files{file(0, "log"): a + outer, file(0, "index"): indexEntry(1, strings.Index(a+outer, inner))}, 0, 2, 2, ""},
		"flushed batch damaged":    {files{file(0, "log"): a + flipped(b) + c, flushed: checkpoint(3)}, 0, 1, 1, "00.log has no valid batch at byte 69"},
		"first batch damaged":      {files{file(0, "log"): flipped(a), file(1, "log"): b, flushed: checkpoint(2)}, 0, 2, 2, "00.log has no valid batch at byte 0"},
		"segment missing":          {files{file(0, "log"): a, flushed: checkpoint(3)}, 0, 1, 1, "ends at offset 1, but the broker had flushed it up to 3"},
		"offset goes back":         {files{file(0, "log"): b + a, flushed: checkpoint(2), commitlog.LogStartOffsetFile: checkpoint(1)}, 1, 2, 2, ""},
		"epochs malformed":         {files{file(0, "log"): a, epochs: "0\n2\n1 0\n"}, 0, 1, 1, "leader-epoch-checkpoint is malformed"},
		"epoch negative":           {files{file(0, "log"): a, epochs: "0\n1\n-5 0\n"}, 0, 1, 1, "leader-epoch-checkpoint is malformed"},
		"epoch of a batch damaged": {files{file(0, "log"): a + batch(1, -7, "b")}, 0, 2, -1, ""},
		"topic id malformed":       {files{"t-0/partition.metadata": "version: 0\ntopic_id: x"}, 0, 0, -1, "has no valid topic id"},
	} {
		for _, o := range []Options{{}, {Verify: true}} {
			r := only(t, tc.files.write(t, t.TempDir()), o)
			if r.Start != tc.start || r.End != tc.end || r.LastEpoch != tc.epoch || !strings.Contains(r.Damage, tc.damage) || tc.damage == "" && r.Damage != "" {
				t.Errorf("%s, verify %t: %+v", name, o.Verify, r)
			}
		}
	}
}

// The scan would stop at the hole if it read the segment from its beginning.
func TestReadsOnlyTheTail(t *testing.T) {
	head, last := batch(0, 1, "a")+strings.Repeat("\x00", 100), batch(50, 2, "b")
	index := indexEntry(50, len(head)) + indexEntry(51, len(head+last)) + indexEntry(60, 9000) + indexEntry(0, 0)
	dir := files{file(0, "log"): head + last + batch(51, 2, "torn")[:40], file(0, "index"): index}.write(t, t.TempDir())
	for verify, want := range map[bool]struct {
		end        int64
		unverified int
	}{false: {51, 1}, true: {1, 0}} {
		s, err := Read(t.Context(), []string{dir}, Options{Verify: verify})
		must(t, err)
		if s.Replicas[0].End != want.end || s.Unverified != want.unverified {
			t.Errorf("verify %t: %+v", verify, s)
		}
	}
}

// Kafka does not recover the logs of such a directory, so it does not cut them either.
func TestCleanShutdownIsNotVerified(t *testing.T) {
	head, last := batch(0, 1, "a")+strings.Repeat("\x00", 100), batch(50, 2, "b")
	killed := files{file(0, "log"): head + last, file(0, "index"): indexEntry(50, len(head)), commitlog.RecoveryPointFile: checkpoint(51)}
	dir := killed.write(t, t.TempDir())
	if r := only(t, dir, Options{Verify: true}); r.End != 1 || r.Damage == "" {
		t.Errorf("after a kill: %+v", r)
	}
	files{cleanShutdownFile: ""}.write(t, dir)
	if r := only(t, dir, Options{Verify: true}); r.End != 51 || r.Damage != "" {
		t.Errorf("after a clean shutdown: %+v", r)
	}
}

// The last batches are found whatever the index has, and across segments.
func TestLastBatches(t *testing.T) {
	const count, perSegment = 100, 45
	for _, indexEvery := range []int{1, 7, count} {
		all, want := files{file(count, "log"): ""}, []Batch{}
		for n := range count {
			base, b := n-n%perSegment, batch(int64(n), 1, fmt.Sprint(n))
			if n > base && n%indexEvery == 0 {
				all[file(int64(base), "index")] += indexEntry(n-base, len(all[file(int64(base), "log")]))
			}
			all[file(int64(base), "log")] += b
			want = append(want, identify(b))
		}
		for _, o := range []Options{{}, {Verify: true}} {
			if r := only(t, all.write(t, t.TempDir()), o); !slices.Equal(r.LastBatches, want[count-lastBatches:]) || *r.FirstBatch != want[0] || r.EpochFell {
				t.Errorf("an index entry for every %d, verify %t: %+v", indexEvery, o.Verify, r)
			}
		}
	}
}

func TestSignsOfCompaction(t *testing.T) {
	run := func(from, to int64) (batches string) {
		for offset := from; offset < to; offset++ {
			batches += batch(offset, 1, "a")
		}
		return batches
	}
	for name, test := range map[string]struct {
		files files
		want  int64
	}{
		"none":                         {files{file(0, "log"): run(0, 50)}, 0},
		"a checkpoint":                 {files{file(0, "log"): run(3, 50), cleanerFile: checkpoint(9)}, 9},
		"a checkpoint of a longer log": {files{file(0, "log"): run(0, 5), cleanerFile: checkpoint(9)}, 5},
		"a gap among the last batches": {files{file(0, "log"): run(0, 5) + run(20, 25), cleanerFile: checkpoint(3)}, 20},
		"an empty first segment":       {files{file(0, "log"): "", file(7, "log"): run(7, 9)}, 7},
		"a gap before the first batch": {files{file(0, "log"): run(3, 50)}, 50 - lastBatches},
	} {
		r := only(t, test.files.write(t, t.TempDir()), Options{})
		if r.Cleaned != test.want || r.Compacted != (test.want > 0) || len(r.LastBatches) > 0 && r.LastBatches[0].Offset < test.want {
			t.Errorf("%s: want %d, got %+v", name, test.want, r)
		}
	}
}

func TestSparedBatches(t *testing.T) {
	first, second := batch(0, 1, "a"), batch(4, 1, "b")
	r := only(t, files{file(0, "log"): first + second + batch(9, 1, "c")}.write(t, t.TempDir()), Options{})
	if want := []Batch{identify(first), identify(second)}; !slices.Equal(r.SparedBatches, want) {
		t.Errorf("got %v, want %v", r.SparedBatches, want)
	}
}

func TestTimesOfFiles(t *testing.T) {
	for _, test := range []struct {
		marks    string
		savedAt  time.Duration
		unlisted bool
	}{{checkpoint(1), time.Hour, false}, {"0\n1\nu 0 1\n", time.Hour, true}, {"0\n1\nu 0 1\n", -time.Hour, false}, {"0\n0\n", time.Hour, true}, {"malformed", time.Hour, false}} {
		dir := files{file(0, "log"): batch(0, 1, "a"), file(1, "log"): "", commitlog.HighWatermarkFile: test.marks}.write(t, t.TempDir())
		for name, after := range map[string]time.Duration{file(0, "log"): 0, file(1, "log"): time.Minute, commitlog.HighWatermarkFile: test.savedAt} {
			must(t, os.Chtimes(filepath.Join(dir, name), noon, noon.Add(after)))
		}
		s, err := Read(t.Context(), []string{dir}, Options{})
		must(t, err)
		if r := s.Replicas[0]; r.Modified != noon.UnixMilli() || r.Unlisted != test.unlisted || s.LastActive != noon.Add(max(time.Minute, test.savedAt)).UnixMilli() {
			t.Errorf("%+v: %+v", test, s)
		}
	}
}

func TestSignsOfHistory(t *testing.T) {
	log := files{file(5, "log"): batch(5, 3, "a") + batch(6, 0, "b"), commitlog.HighWatermarkFile: checkpoint(9)}
	if r := only(t, log.write(t, t.TempDir()), Options{}); !r.EpochFell || r.HighWatermark != 7 || r.StartNotRaised {
		t.Errorf("%+v", r)
	}
	for start, want := range map[int64]bool{0: true, 5: true, 6: false} {
		log[commitlog.LogStartOffsetFile] = checkpoint(start)
		if r := only(t, log.write(t, t.TempDir()), Options{}); r.StartNotRaised != want || r.StartRaised == want || r.Start != max(start, 5) {
			t.Errorf("the checkpoint has %d: %+v", start, r)
		}
	}
}

func TestDamagedLengthTakesLittleMemory(t *testing.T) {
	const size = 64 << 20
	damaged := []byte(batch(1, 1, "b"))
	binary.BigEndian.PutUint32(damaged[lengthAt:], size-1000)
	dir := files{file(0, "log"): batch(0, 1, "a") + string(damaged)}.write(t, t.TempDir())
	must(t, os.Truncate(filepath.Join(dir, file(0, "log")), size))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	r := only(t, dir, Options{})
	runtime.ReadMemStats(&after)
	if taken := after.TotalAlloc - before.TotalAlloc; r.End != 1 || taken > size/8 {
		t.Errorf("%d bytes were allocated for %+v", taken, r)
	}
}

func TestSegmentsOfApacheKafka(t *testing.T) {
	paths := glob(t, samples, "apache-3.9.1/*.log")
	if len(paths) == 0 {
		t.Fatal("no samples")
	}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		must(t, err)
		dir := files{file(0, "log"): string(data), file(0, "index"): strings.Repeat("\x00", 1024)}.write(t, t.TempDir())
		r := only(t, dir, Options{})
		l, err := commitlog.Open(filepath.Join(dir, "t-0"), commitlog.Options{})
		must(t, err)
		if r.End == 0 || r.End != l.LogEndOffset() || r.LastEpoch != l.LatestEpoch() || r.FirstTime == 0 || r.Damage != "" {
			t.Errorf("%s ends at %d in epoch %d: %+v", path, l.LogEndOffset(), l.LatestEpoch(), r)
		}
		l.Abandon()
	}
}

// The samples are what clients sent. A broker gives each message the offset of its last record.
func TestOldMessageFormats(t *testing.T) {
	paths := glob(t, samples, "messagesets/*.set")
	if len(paths) == 0 {
		t.Fatal("no samples")
	}
	for _, path := range paths {
		set, err := os.ReadFile(path)
		must(t, err)
		end := int64(100)
		for rest := set; len(rest) > 0; rest = rest[lengthEnd+binary.BigEndian.Uint32(rest[lengthAt:]):] {
			end += 5
			binary.BigEndian.PutUint64(rest, uint64(end-1))
		}
		r := only(t, files{file(100, "log"): string(set) + string(set[:30])}.write(t, t.TempDir()), Options{})
		if r.Start != 100 || r.End != end || r.LastEpoch != -1 || r.Damage != "" || strings.Contains(path, "-v0-") && r.LastTime != 0 || strings.Contains(path, "java-v1-") && r.LastTime == 0 {
			t.Errorf("%s ends at %d: %+v", path, end, r)
		}
		if r := only(t, files{file(100, "log"): string(set) + batch(end, 4, "upgraded")}.write(t, t.TempDir()), Options{}); r.End != end+1 || r.LastEpoch != 4 {
			t.Errorf("%s and a batch: %+v", path, r)
		}
		binary.BigEndian.PutUint64(set, math.MaxInt64) // no checksum covers it
		if r := only(t, files{file(100, "log"): string(set)}.write(t, t.TempDir()), Options{}); r.End != 100 || r.LastTime != 0 {
			t.Errorf("%s with an impossible offset: %+v", path, r)
		}
	}
}

func TestProducerIDOfDeletedRecords(t *testing.T) {
	dir := files{}.write(t, t.TempDir())
	l, err := commitlog.Open(filepath.Join(dir, "t-0"), commitlog.Options{SegmentBytes: 100})
	must(t, err)
	defer l.Abandon()
	for _, id := range []int64{5, 7000, 6} {
		b, err := commitlog.BatchSpec{ProducerID: id}.Encode(commitlog.Record{Timestamp: noon.UnixMilli()})
		must(t, err)
		_, err = l.Append(b, 0, noon)
		must(t, err)
	}
	must(t, os.Remove(filepath.Join(dir, file(1, "log"))))
	s, err := Read(t.Context(), []string{dir}, Options{})
	must(t, err)
	if s.MaxProducerID != 7000 || s.Replicas[0].ProducerTime != noon.UnixMilli() {
		t.Errorf("%+v", s)
	}
}

// Whatever a replica's files hold, the scan succeeds, and Open accepts its output.
func FuzzRead(f *testing.F) {
	old, err := os.ReadFile(filepath.Join(samples, "messagesets/java-v1-gzip.set"))
	must(f, err)
	f.Add(batch(0, 1, "a")+batch(1, 2, "b"), batch(2, 2, "c"), indexEntry(1, 69), "0\n1\n1 0\n", checkpoint(2), false)
	f.Add(string(old), "", "", "version: 0\ntopic_id: Rj8qQd1TQm6Z0cX2yWvBfA", "", true)
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, first, second, index, small, offsets string, verify bool) {
		files{file(0, "log"): first, file(2, "log"): second, file(0, "index"): index, file(2, "index"): index, file(2, "snapshot"): small,
			"t-0/leader-epoch-checkpoint": small, "t-0/partition.metadata": small, commitlog.RecoveryPointFile: offsets}.write(t, dir)
		s, err := Read(t.Context(), []string{dir}, Options{Verify: verify})
		must(t, err)
		data, err := json.Marshal(s)
		must(t, err)
		_, err = parse(data)
		must(t, err)
	})
}
