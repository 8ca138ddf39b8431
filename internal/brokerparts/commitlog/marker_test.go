package commitlog

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// inTransaction makes a transactional batch of producer 9.
func inTransaction(t *testing.T, epoch int16, sequence int32) Batch {
	t.Helper()
	b, err := BatchSpec{ProducerID: 9, ProducerEpoch: epoch, BaseSequence: sequence, Transactional: true}.Encode(records(1, "p")...)
	must(t, err)
	return b
}

func TestFencing(t *testing.T) {
	l := New(Options{})
	marker := func(epoch int16, coordinator int32) Batch { return Marker{9, epoch, coordinator, true}.Encode(at) }
	for _, step := range []struct {
		what string
		from origin
		b    Batch
		want kafka.ErrorCode
	}{
		{"a transaction begins", fromClient, inTransaction(t, 1, 0), 0},
		{"a batch outside it", fromClient, idempotent(t, 1, 1, 1), kafka.InvalidTxnState},
		{"a client's marker", fromClient, marker(1, 5), kafka.InvalidRecord},
		{"a marker without a producer", fromCoordinator, Marker{ProducerID: -1}.Encode(at), kafka.InvalidRecord},
		{"a marker of an old epoch", fromCoordinator, marker(0, 5), kafka.InvalidProducerEpoch},
		{"its marker", fromCoordinator, marker(1, 5), 0},
		{"the same again", fromCoordinator, marker(1, 5), 0},
		{"a former coordinator", fromCoordinator, marker(1, 4), kafka.TransactionCoordinatorFenced},
		{"sequences go on", fromClient, inTransaction(t, 1, 1), 0},
		{"a marker that fences", fromCoordinator, marker(2, 5), 0},
		{"the fenced producer", fromClient, inTransaction(t, 1, 2), kafka.InvalidProducerEpoch},
		{"its offsets", fromCoordinator, inTransaction(t, 1, 0), kafka.InvalidProducerEpoch},
		{"the new epoch begins at 0", fromClient, inTransaction(t, 2, 2), kafka.OutOfOrderSequenceNumber},
		{"offsets", fromCoordinator, inTransaction(t, 2, 0), 0},
		{"more offsets are no duplicate", fromCoordinator, inTransaction(t, 2, 0), 0},
	} {
		end := l.LogEndOffset()
		if _, err := l.appendFrom(step.from, step.b, 1, at); Code(err) != step.want || (err == nil) != (l.LogEndOffset() > end) {
			t.Errorf("%s: %v, want %s", step.what, err, step.want)
		}
	}
	if n := l.ExpireProducers(at.Add(48 * time.Hour)); n != 0 {
		t.Error("a producer expired in the middle of its transaction")
	}
}

func TestVerification(t *testing.T) {
	l := New(Options{})
	produce := func(what string, guard VerificationGuard, sequence int32, want kafka.ErrorCode) {
		t.Helper()
		b := inTransaction(t, 0, sequence)
		err := l.CheckVerified(b, guard)
		if err == nil {
			_, err = l.Append(b, 1, at)
		}
		if Code(err) != want {
			t.Errorf("%s: %v, want %s", what, err, want)
		}
	}
	abort := func() {
		_, err := l.AppendAsCoordinator(Marker{ProducerID: 9}.Encode(at), 1, at)
		must(t, err)
	}
	produce("without a guard", VerificationGuard{}, 0, kafka.InvalidTxnState)
	first, second := l.StartVerification(9, 0, 0, at), l.StartVerification(9, 1, 0, at)
	produce("overtaking", second, 1, kafka.OutOfOrderSequenceNumber)
	produce("the first", first, 0, 0)
	produce("the second", second, 1, 0)
	during := l.StartVerification(9, 2, 0, at)
	if !first.Needed() || during.Needed() || !l.StartVerification(9, 0, 1, at).Needed() {
		t.Error("a guard is needed unless the transaction is open under that epoch")
	}
	abort()
	produce("after the marker", during, 2, kafka.InvalidTxnState)
	produce("a duplicate after the marker", during, 1, 0)
	stale := l.StartVerification(9, 2, 0, at)
	abort()
	fresh := l.StartVerification(9, 2, 0, at)
	produce("a marker came between", stale, 2, kafka.InvalidTxnState)
	if l.CheckVerified(inTransaction(t, 0, 0), l.StartVerification(9, -1, 0, at)) != nil {
		t.Error("verified offsets were refused")
	}
	offsets := l.StartVerification(9, -1, 0, at)
	abort()
	if l.CheckVerified(inTransaction(t, 0, 0), offsets) == nil {
		t.Error("late offsets passed as a duplicate")
	}
	produce("two markers came between", fresh, 2, kafka.InvalidTxnState)
	produce("a late duplicate", l.StartVerification(9, 1, 0, at), 1, 0)
	produce("the transaction after it", l.StartVerification(9, 2, 0, at), 2, 0)
}

// outline lists the offsets of a log's batches: m follows a marker, h one with a delete horizon, and
// e an emptied batch.
func outline(t *testing.T, l *Log) string {
	t.Helper()
	read, err := l.Read(l.LogStartOffset(), 1<<20, l.LogEndOffset(), true)
	must(t, err)
	var out []string
	for b := range Batches(bytes.Join(read, nil)) {
		word := fmt.Sprint(b.BaseOffset())
		if _, dated := b.deleteHorizon(); dated {
			word += "h"
		} else if b.Count() == 0 {
			word += "e"
		} else if b.Control() {
			word += "m"
		}
		out = append(out, word)
	}
	return strings.Join(out, " ")
}

func TestCompactMarkers(t *testing.T) {
	both(t, Options{SegmentBytes: 1}, func(t *testing.T, l *Log) {
		w := &transactor{l: l, seqs: map[int64]int32{}}
		w.put(t, 1, "a", "overwritten")
		w.end(t, 1, true)
		w.put(t, 1, "b", "aborted")
		w.end(t, 1, false)
		w.put(t, 1, "a", "stays")
		w.end(t, 1, true)
		w.put(t, 2, "c", "aborted, and its producer's last")
		w.end(t, 2, false)
		w.end(t, 3, false) // all that tells of this producer's epoch
		w.put(t, 0, "d", "active")
		l.SetHighWatermark(l.LogEndOffset())
		for _, pass := range []struct {
			after         time.Duration
			want, aborted string
		}{
			{0, "1m 3m 4 5m 6e 7m 8h 9", "[{1 2} {2 6}]"},
			{time.Second, "1h 3h 4 5m 6e 7m 8h 9", "[{2 6}]"},
			{time.Minute, "1h 3h 4 5m 6e 7m 8e 9", "[{2 6}]"},
			{time.Minute + time.Second, "4 5m 6e 7m 8e 9", "[{2 6}]"},
			{48 * time.Hour, "4 5m 7m 9", "[{2 6}]"},
			{49 * time.Hour, "4 5m 7h 9", "[]"},
			{50 * time.Hour, "4 5m 9", "[]"},
		} {
			l.ExpireProducers(at.Add(pass.after))
			_, err := l.Compact(at.Add(pass.after), time.Minute)
			must(t, err)
			if got, list := outline(t, l), fmt.Sprint(aborted(t, l, 0, 10)); got != pass.want || list != pass.aborted {
				t.Errorf("after %s: %s, aborted %s; want %s, %s", pass.after, got, list, pass.want, pass.aborted)
			}
		}
	})
}

// An old snapshot tells of a transaction whose marker compaction has removed since. If the later
// snapshots are lost, it must not hold back consumers for ever.
func TestSnapshotOfACompactedTransaction(t *testing.T) {
	dir := t.TempDir()
	l, err := Open(dir, Options{SegmentBytes: 1})
	must(t, err)
	w := &transactor{l: l, seqs: map[int64]int32{}}
	w.put(t, 1, "a", "1")
	w.end(t, 1, false)
	w.put(t, 0, "b", "1")
	l.SetHighWatermark(3)
	old, err := os.ReadFile(l.disk.snapshotPath(1))
	must(t, err)
	l.ExpireProducers(at.Add(48 * time.Hour))
	for i := range 3 {
		_, err = l.Compact(at.Add(time.Duration(i)*time.Hour), time.Minute)
		must(t, err)
	}
	must(t, l.disk.dropSnapshots(func(int64) bool { return true }))
	must(t, os.WriteFile(l.disk.snapshotPath(1), old, 0o644))
	kill(l)
	l, err = Open(dir, Options{})
	must(t, err)
	defer l.Close()
	if l.SetHighWatermark(3); outline(t, l) != "2" || l.LastStableOffset() != 3 {
		t.Errorf("%s: stable to %d", outline(t, l), l.LastStableOffset())
	}
}

// A marker that adds nothing to the other indexes still reaches the transaction index.
func TestTxnIndexIsKeptUp(t *testing.T) {
	l, err := Open(t.TempDir(), Options{})
	must(t, err)
	defer l.Close()
	w := &transactor{l: l, seqs: map[int64]int32{}}
	var want []byte
	for i := range int64(3) {
		w.put(t, 1, "a", "1")
		w.end(t, 1, false)
		must(t, l.WriteIndexes())
		want = transaction{1, 2 * i, 2*i + 1, 2*i + 2}.appendTo(want)
		if got, err := os.ReadFile(l.segments[0].txnIndexPath()); !bytes.Equal(got, want) {
			t.Fatalf("%x, %v; want %x", got, err, want)
		}
	}
}
