package brokers

import (
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
)

// A log's epochs are saved when its start is raised, but the start itself only with the next checkpoint.
func TestEpochsOfRecordsThatACrashBringsBack(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	want := []acked.Epoch{{Epoch: 1, Start: 0}, {Epoch: 3, Start: 4}, {Epoch: 4, Start: 6}}
	for start := range int64(10) {
		dir := t.TempDir()
		log, err := commitlog.Open(dir, commitlog.Options{})
		must(err)
		for _, epoch := range []int32{1, 1, 3, 4, 4} {
			_, err := log.Append(commitlog.Encode(commitlog.Record{}, commitlog.Record{}), epoch, time.Now())
			must(err)
		}
		log.RaiseHighWatermark(10)
		must(log.RaiseStart(start))
		must(log.Close())
		log, err = commitlog.Open(dir, commitlog.Options{})
		must(err)
		if got := epochsOf(log); log.LogStartOffset() != 0 || !slices.Equal(got, want) {
			t.Errorf("deleted up to %d: the log starts at %d, with the epochs %v", start, log.LogStartOffset(), got)
		}
		must(log.Close())
	}
}
