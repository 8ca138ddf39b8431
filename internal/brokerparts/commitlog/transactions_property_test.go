package commitlog

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// story is a log beside the list of all that was written to it. Each entry has one offset, its index.
type story struct {
	l       *Log
	dir     string
	now     time.Time
	entries []storyEntry
	pruned  bool // retention or compaction has removed batches
	vague   bool // and since then the snapshot that told of them was lost
}

type storyEntry struct {
	id       int64
	epoch    int16
	sequence int32
	key      string
	marker   *Marker
	ms       int64
}

// ending returns the marker that decides the entry at an offset, and its offset; or nil.
func (s *story) ending(offset int) (*Marker, int) {
	for i := offset + 1; i < len(s.entries); i++ {
		if e := s.entries[i]; e.marker != nil && e.id == s.entries[offset].id {
			return e.marker, i
		}
	}
	return nil, len(s.entries)
}

func (s *story) committed(offset int) bool {
	m, _ := s.ending(offset)
	e := s.entries[offset]
	return e.marker == nil && (e.id == NoProducer || m != nil && m.Committed)
}

// producer returns what the entries tell of a producer.
func (s *story) producer(id int64) (p ProducerState, known bool) {
	p = ProducerState{id, 0, -1, 0, -1, -1}
	for i, e := range s.entries {
		if e.id != id {
			continue
		}
		if e.epoch != p.ProducerEpoch {
			p.LastSequence = -1
		}
		p.ProducerEpoch, p.LastTimestamp, known = e.epoch, e.ms, true
		if e.marker != nil {
			p.CoordinatorEpoch, p.CurrentTxnStartOffset = e.marker.CoordinatorEpoch, -1
		} else if p.LastSequence = e.sequence; p.CurrentTxnStartOffset < 0 {
			p.CurrentTxnStartOffset = int64(i)
		}
	}
	return p, known
}

func (s *story) write(t *rapid.T) {
	e := storyEntry{id: rapid.Int64Range(-1, 2).Draw(t, "id"), key: fmt.Sprint(rapid.IntRange(0, 2).Draw(t, "key")), ms: s.now.UnixMilli()}
	spec := NoProducerSpec()
	if e.id >= 0 {
		p, _ := s.producer(e.id)
		e.epoch, e.sequence = p.ProducerEpoch, p.LastSequence+1
		spec = BatchSpec{ProducerID: e.id, ProducerEpoch: e.epoch, BaseSequence: e.sequence, Transactional: true}
	}
	b, err := spec.Encode(Record{Timestamp: e.ms, Key: []byte(e.key), Value: []byte("v")})
	must(t, err)
	if _, err = s.l.Append(b, 1, s.now); err != nil && s.vague { // it may know a marker and not the batch before it
		_, err = s.l.AppendAsCoordinator(b, 1, s.now)
	}
	must(t, err)
	s.entries = append(s.entries, e)
}

func (s *story) end(t *rapid.T) {
	p, _ := s.producer(rapid.Int64Range(0, 2).Draw(t, "id"))
	m := Marker{p.ProducerID, p.ProducerEpoch + int16(rapid.IntRange(0, 4).Draw(t, "bump")/4), int32(len(s.entries)), rapid.Bool().Draw(t, "commit")}
	_, err := s.l.AppendAsCoordinator(m.Encode(s.now), 1, s.now)
	must(t, err)
	s.entries = append(s.entries, storyEntry{id: m.ProducerID, epoch: m.ProducerEpoch, marker: &m, ms: s.now.UnixMilli()})
}

func (s *story) truncate(t *rapid.T) {
	x := rapid.Int64Range(s.l.HighWatermark(), s.l.LogEndOffset()).Draw(t, "to")
	must(t, s.l.TruncateTo(x))
	s.entries, s.vague = s.entries[:x], s.vague || s.pruned && s.dir == ""
}

func (s *story) reopen(t *rapid.T) {
	if s.dir == "" {
		return
	}
	o, high := Options{SegmentBytes: 300, LogStartOffset: s.l.LogStartOffset()}, s.l.HighWatermark()
	if rapid.Bool().Draw(t, "clean") {
		must(t, s.l.Close())
		o.RecoveryPoint = s.l.LogEndOffset()
	}
	kill(s.l)
	files, err := filepath.Glob(filepath.Join(s.dir, rapid.SampledFrom([]string{"none", "none", "*.txnindex", "*.snapshot"}).Draw(t, "damaged")))
	must(t, err)
	for _, path := range files {
		data, err := os.ReadFile(path)
		must(t, err)
		if len(data) > 0 && rapid.Bool().Draw(t, "this one") {
			i := rapid.IntRange(0, len(data)-1).Draw(t, "byte")
			data[i] ^= 1
			must(t, os.WriteFile(path, data[:rapid.SampledFrom([]int{i, len(data)}).Draw(t, "size")], 0o644))
			s.vague = s.vague || filepath.Ext(path) == snapshotSuffix
		}
	}
	s.l, err = Open(s.dir, o)
	must(t, err)
	s.l.SetHighWatermark(high)
	for _, seg := range s.l.segments {
		got, _ := os.ReadFile(seg.txnIndexPath())
		if seg.indexSynced && seg.base >= s.l.start && !bytes.Equal(got, txnIndex(s.l.txns.aborted, seg.base, seg.next)) {
			t.Fatalf("%s is %x", seg.txnIndexPath(), got)
		}
	}
}

// consume returns the offsets that a read_committed consumer gets.
func (s *story) consume(t *rapid.T, from int64, maxBytes int) (got []int) {
	for {
		read, err := s.l.Read(from, maxBytes, s.l.LastStableOffset(), true)
		must(t, err)
		if len(read) == 0 {
			return got
		}
		aborted := s.l.Aborted(from, read)
		for b := range Batches(bytes.Join(read, nil)) {
			from = b.LastOffset() + 1
			i := slices.IndexFunc(aborted, func(a AbortedTransaction) bool { return a.ProducerID == b.ProducerID() && a.FirstOffset < from })
			if m, ok := b.Marker(); ok && !m.Committed && i >= 0 {
				aborted = slices.Delete(aborted, i, i+1)
			} else if !b.Control() && b.Count() > 0 && i < 0 {
				got = append(got, int(b.BaseOffset()))
			}
		}
	}
}

func (s *story) agree(t *rapid.T) {
	start, high, stable := int(s.l.LogStartOffset()), int(s.l.HighWatermark()), int(s.l.LastStableOffset())
	want := high
	for i := high - 1; i >= 0; i-- {
		if _, at := s.ending(i); s.entries[i].id >= 0 && s.entries[i].marker == nil && at >= high {
			if want = max(i, start); i >= start && stable > i {
				t.Fatalf("offset %d is undecided, and the last stable offset is %d", i, stable)
			}
		}
	}
	if stable < want || stable > want && !s.vague {
		t.Fatalf("last stable offset %d, want %d", stable, want)
	}
	from := rapid.IntRange(start, stable).Draw(t, "from")
	got := s.consume(t, int64(from), rapid.IntRange(1, 600).Draw(t, "bytes"))
	newer := map[string]bool{}
	for i := len(s.entries) - 1; i >= from; i-- {
		served, key := slices.Contains(got, i), s.entries[i].key
		if served && !s.committed(i) || !served && s.committed(i) && i < stable && !(newer[key] && s.pruned) {
			t.Fatalf("offset %d: committed %t; read %v", i, s.committed(i), got)
		}
		newer[key] = newer[key] || s.committed(i)
	}
	var producers []ProducerState
	for id := range int64(3) {
		if p, known := s.producer(id); known {
			producers = append(producers, p)
		}
	}
	if d := cmp.Diff(producers, s.l.ActiveProducers()); d != "" && !(s.vague && s.pruned) {
		t.Fatal(d)
	}
}

// Whatever happens to a log, a read_committed consumer gets the committed records and no others, and
// the producers are as they were.
func TestTransactionsAgainstTheirStory(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := &story{l: New(Options{SegmentBytes: 300}), now: at}
		if rapid.SampledFrom([]string{"memory", "memory", "disk"}).Draw(t, "where") == "disk" { // which is slow
			var err error
			s.dir, err = os.MkdirTemp("", "commitlog")
			must(t, err)
			defer os.RemoveAll(s.dir)
			s.l, err = Open(s.dir, Options{SegmentBytes: 300})
			must(t, err)
			defer func() { kill(s.l) }()
		}
		t.Repeat(map[string]func(*rapid.T){
			"write": s.write, "end": s.end, "truncate": s.truncate, "reopen": s.reopen, "": s.agree,
			"write much": func(t *rapid.T) {
				for range 3 {
					s.write(t)
					s.end(t)
				}
			},
			"replicate": func(t *rapid.T) { s.l.RaiseHighWatermark(s.l.LogEndOffset() - rapid.Int64Range(0, 3).Draw(t, "lag")) },
			"delete": func(t *rapid.T) {
				must(t, s.l.RaiseStart(min(s.l.HighWatermark(), s.l.LogStartOffset()+rapid.Int64Range(0, 8).Draw(t, "by"))))
				s.pruned = s.pruned || s.l.LogStartOffset() > 0
			},
			"compact": func(t *rapid.T) {
				s.now = s.now.Add(time.Minute)
				freed, err := s.l.Compact(s.now, time.Minute)
				must(t, err)
				s.pruned = s.pruned || freed != 0
			},
		})
	})
}
