package commitlog

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// writer of transactions: each word is a step, as "1:a=x" for a record of producer
// 1, "1 commit", "1 abort", or "a=x" for a non-transactional record.
type transactor struct {
	l    *Log
	seqs map[int64]int32
}

func (w *transactor) put(t *testing.T, id int64, key, value string) {
	t.Helper()
	s := NoProducerSpec()
	if id > 0 {
		s.ProducerID, s.ProducerEpoch, s.BaseSequence, s.Transactional = id, 0, w.seqs[id], true
		w.seqs[id]++
	}
	b, err := s.Encode(Record{Timestamp: at.UnixMilli(), Key: []byte(key), Value: []byte(value)})
	must(t, err)
	_, err = w.l.Append(b, 1, at)
	must(t, err)
}

// end appends a marker as transaction coordinators write it.
func (w *transactor) end(t *testing.T, id int64, commit bool) {
	t.Helper()
	_, err := w.l.AppendAsCoordinator(Marker{ProducerID: id, Committed: commit}.Encode(at), 1, at)
	must(t, err)
}

// transactional is: 0 a=1 committed by 1, 1 its marker, 2 a=2 aborted by 1, 3 b=1 of
// no producer, 4 the marker, 5 a=3 of 2, open, 6 b=2 of no producer.
func transactional(t *testing.T, l *Log) *transactor {
	t.Helper()
	w := &transactor{l: l, seqs: map[int64]int32{}}
	w.put(t, 1, "a", "1")
	w.end(t, 1, true)
	w.put(t, 1, "a", "2")
	w.put(t, 0, "b", "1")
	w.end(t, 1, false)
	w.put(t, 2, "a", "3")
	w.put(t, 0, "b", "2")
	return w
}

func aborted(t *testing.T, l *Log, from, to int64) []AbortedTransaction {
	t.Helper()
	read, err := l.Read(from, 1<<20, to, true)
	must(t, err)
	return l.Aborted(from, read)
}

func TestTransactions(t *testing.T) {
	both(t, Options{SegmentBytes: 150}, func(t *testing.T, l *Log) {
		w := transactional(t, l)
		check := func(what string, stable int64, want ...AbortedTransaction) {
			t.Helper()
			if got := l.LastStableOffset(); got != stable {
				t.Errorf("%s: last stable offset %d, want %d", what, got, stable)
			}
			if d := cmp.Diff(want, aborted(t, l, l.LogStartOffset(), l.LogEndOffset())); d != "" {
				t.Errorf("%s: %s", what, d)
			}
		}
		first := AbortedTransaction{1, 2}
		l.SetHighWatermark(1) // the first marker is not committed yet
		check("HW 1", 0, first)
		l.SetHighWatermark(4)
		check("HW 4", 2, first)
		l.SetHighWatermark(7)
		check("all committed", 5, first)
		if got := aborted(t, l, 5, 7); got != nil {
			t.Errorf("behind it: %v", got)
		}
		if got := aborted(t, l, 0, 2); got != nil {
			t.Errorf("before it: %v", got)
		}
		w.end(t, 2, false)
		l.SetHighWatermark(8)
		check("no open one", 8, first, AbortedTransaction{2, 5})
		must(t, l.TruncateTo(7))
		check("the second marker is cut off", 5, first)
		must(t, l.TruncateTo(5))
		check("the open one is cut off", 5, first)
		must(t, l.RaiseStart(5))
		check("the aborted one is below the start", 5)
	})
}

// What a log on disk knows of transactions it finds again, and tells Kafka's tools.
func TestTransactionsOnDisk(t *testing.T) {
	for _, recoveryPoint := range []int64{0, 7} {
		dir := t.TempDir()
		l, err := Open(dir, Options{})
		must(t, err)
		transactional(t, l)
		must(t, l.Close())
		data, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("%020d%s", 0, txnIndexSuffix)))
		must(t, err)
		if want := (transaction{1, 2, 4, 5}).appendTo(nil); string(data) != string(want) {
			t.Errorf("%x, want %x", data, want)
		}
		l, err = Open(dir, Options{RecoveryPoint: recoveryPoint})
		must(t, err)
		l.SetHighWatermark(7)
		if got := aborted(t, l, 0, 7); l.LastStableOffset() != 5 || len(got) != 1 || got[0] != (AbortedTransaction{1, 2}) {
			t.Errorf("stable to %d, aborted %v", l.LastStableOffset(), got)
		}
		must(t, l.Close())
	}
}

// Aborted records neither count as the newest of their key nor stay, and nothing of
// an open transaction is touched, nor what is behind its beginning.
func TestCompactTransactions(t *testing.T) {
	both(t, Options{SegmentBytes: 150}, func(t *testing.T, l *Log) {
		w := transactional(t, l)
		w.put(t, 0, "c", "1")
		l.SetHighWatermark(8)
		_, err := l.Compact(at, time.Minute)
		must(t, err)
		read := func() (out []string) {
			for _, v := range values(t, l, 0, l.LogEndOffset()) {
				if o, _, _ := strings.Cut(v, ":"); o != "1" && o != "4" && o != "8" { // markers
					out = append(out, v)
				}
			}
			return out
		}
		if got := fmt.Sprint(read()); got != "[0:1 3:1 5:3 6:2 7:1]" {
			t.Errorf("with an open transaction: %s", got)
		}
		w.end(t, 2, false)
		w.put(t, 0, "c", "2")
		l.SetHighWatermark(l.LogEndOffset())
		_, err = l.Compact(at, time.Minute)
		must(t, err)
		if got := fmt.Sprint(read()); got != "[0:1 6:2 7:1 9:2]" {
			t.Errorf("once it was aborted: %s", got)
		}
	})
}
