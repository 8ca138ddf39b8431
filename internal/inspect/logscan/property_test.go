package logscan

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
)

// A scan predicts what a broker finds when it opens the same folder. Without Verify it does so
// after a kill, which tears only the last write; with Verify also after a power failure.
func TestAgainstCommitLog(t *testing.T) {
	root := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		dir := filepath.Join(root, "logs")
		must(t, os.RemoveAll(dir))
		folder := filepath.Join(files{}.write(t, dir), "t-0")
		start, staleIndexes := writeHistory(t, folder)
		files{commitlog.LogStartOffsetFile: checkpoint(start)}.write(t, dir)
		o := Options{Verify: rapid.Bool().Draw(t, "power failure")}
		crash(t, folder, o.Verify, staleIndexes)

		s, err := Read(t.Context(), []string{dir}, o)
		must(t, err)
		l, err := commitlog.Open(folder, commitlog.Options{LogStartOffset: start})
		must(t, err)
		defer l.Abandon()
		r := s.Replicas[0]
		if r.Start != l.LogStartOffset() || r.End != l.LogEndOffset() || r.Damage != "" {
			t.Fatalf("the log has %d to %d, the scan %+v", l.LogStartOffset(), l.LogEndOffset(), r)
		}
		read, err := l.Read(max(r.Start, r.End-1), 1, r.End, true)
		must(t, err)
		for b := range commitlog.Batches(bytes.Join(read, nil)) {
			if r.LastEpoch != b.LeaderEpoch() || r.LastTime != b.MaxTimestamp() || s.MaxProducerID < b.ProducerID() {
				t.Fatalf("the last batch has epoch %d, time %d and producer %d, the scan %+v", b.LeaderEpoch(), b.MaxTimestamp(), b.ProducerID(), s)
			}
		}
		checkLastBatches(t, l, r)
		// The epoch of records that were cut off would make this replica the leader.
		if i := slices.IndexFunc(r.Epochs, func(e Epoch) bool { return e.Start > r.End }); i >= 0 && r.LastEpoch >= r.Epochs[i].Epoch {
			t.Fatalf("the last epoch begins after the end: %+v", r)
		}
	})
}

// checkLastBatches requires that the scan lists the log's last batches above the cleaned ones, and enough of them.
func checkLastBatches(t *rapid.T, l *commitlog.Log, r Replica) {
	read, err := l.Read(r.Start, 1<<30, r.End, true)
	must(t, err)
	var want, whole []Batch
	for b := range commitlog.Batches(bytes.Join(read, nil)) {
		if b.LastOffset() >= r.Cleaned {
			want = append(want, identify(string(b)))
		} else if b.Count() > b.LastOffsetDelta() {
			whole = append(whole, identify(string(b)))
		}
	}
	for _, b := range r.SparedBatches {
		if b.Offset >= r.Start && !slices.Contains(whole, b) {
			t.Fatalf("the cleaner has spared the batches %v, but the scan has %v", whole, r.SparedBatches)
		}
	}
	got := slices.DeleteFunc(slices.Clone(r.LastBatches), func(b Batch) bool { return b.Offset < r.Start })
	if len(got) > len(want) || !slices.Equal(got, want[len(want)-len(got):]) || len(got) == 0 && len(want) > 0 {
		t.Fatalf("the log has the batches %v, the scan %v", want, got)
	}
}

// writeHistory leaves a log that was not closed. It returns its start, and earlier contents of its indexes.
func writeHistory(t *rapid.T, folder string) (start int64, staleIndexes map[string][]byte) {
	l, err := commitlog.Open(folder, commitlog.Options{SegmentBytes: rapid.SampledFrom([]int64{3000, 20_000, 0}).Draw(t, "segment.bytes")})
	must(t, err)
	defer l.Abandon()
	staleIndexes = map[string][]byte{}
	spec, epoch, now := commitlog.BatchSpec{}, int32(0), noon
	steps := []string{"append", "append", "append", "append", "elect", "index", "truncate", "delete", "compact", "restart at"}
	for _, step := range rapid.SliceOfN(rapid.SampledFrom(steps), 3, 25).Draw(t, "steps") {
		within := rapid.Int64Range(l.LogStartOffset(), l.LogEndOffset())
		switch step {
		case "append":
			for range rapid.IntRange(1, 8).Draw(t, "batches") {
				now = now.Add(time.Second)
				spec.ProducerID++
				record := commitlog.Record{Timestamp: now.UnixMilli(), Key: []byte{byte(spec.ProducerID % 3)}, Value: make([]byte, 900)}
				b, err := spec.Encode(slices.Repeat([]commitlog.Record{record}, 1+int(spec.ProducerID%2))...)
				must(t, err)
				_, err = l.Append(b, epoch, now)
				must(t, err)
			}
		case "elect":
			epoch++
			must(t, l.AssignEpoch(epoch, l.LogEndOffset()))
		case "index":
			must(t, l.WriteIndexes())
			for _, path := range glob(t, folder, "*.index") {
				staleIndexes[path], err = os.ReadFile(path)
				must(t, err)
			}
		case "truncate":
			must(t, l.TruncateTo(within.Draw(t, "end")))
		case "delete":
			l.SetHighWatermark(l.LogEndOffset())
			must(t, l.RaiseStart(within.Draw(t, "start")))
		case "compact":
			l.SetHighWatermark(l.LogEndOffset())
			_, err := l.Compact(now, 0)
			must(t, err)
		case "restart at":
			must(t, l.TruncateFullyAndStartAt(l.LogEndOffset()+10))
		}
	}
	if logs := glob(t, folder, "*.log"); len(logs) > 0 && rapid.Bool().Draw(t, "rolled") {
		files{file(l.LogEndOffset(), "log"): ""}.write(t, filepath.Dir(folder))
	}
	return l.LogStartOffset(), staleIndexes
}

func glob(t failer, folder, pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(folder, pattern))
	must(t, err)
	return paths
}

// crash tears one segment, spoils indexes, and interrupts a compaction.
func crash(t *rapid.T, folder string, anywhere bool, staleIndexes map[string][]byte) {
	logs := glob(t, folder, "*.log")
	for _, path := range logs {
		index := strings.TrimSuffix(path, "log") + "index"
		data, _ := os.ReadFile(index) // it may not exist
		switch rapid.SampledFrom([]string{"intact", "missing", "stale", "preallocated", "garbage"}).Draw(t, "index") {
		case "missing":
			must(t, os.RemoveAll(index))
			continue
		case "stale":
			data = staleIndexes[index]
		case "preallocated":
			data = append(data, make([]byte, 4096)...)
		case "garbage":
			data = rapid.SliceOf(rapid.Byte()).Draw(t, "garbage")
		}
		must(t, os.WriteFile(index, data, 0o644))
	}
	if len(logs) == 0 {
		return
	}
	torn := len(logs) - 1
	if anywhere {
		torn = rapid.IntRange(0, torn).Draw(t, "torn segment")
	}
	data, err := os.ReadFile(logs[torn])
	must(t, err)
	at := len(data) - rapid.IntRange(0, len(data)).Draw(t, "lost bytes")
	switch rapid.SampledFrom([]string{"whole", "cut", "zeros", "hole"}).Draw(t, "tear") {
	case "cut":
		data = data[:at]
	case "zeros": // as with log.preallocate
		data = append(data[:at], make([]byte, 5000)...)
	case "hole":
		if anywhere {
			clear(data[at:min(at+1000, len(data))])
		}
	}
	must(t, os.WriteFile(logs[torn], data, 0o644))
	if torn > 0 && rapid.Bool().Draw(t, "swap") {
		must(t, os.Rename(logs[0], logs[0]+".swap"))
	}
}
