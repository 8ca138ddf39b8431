package logview_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logview"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var now = time.UnixMilli(1_700_000_000_000)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, log *commitlog.Log, epoch int32, spec commitlog.BatchSpec, records ...commitlog.Record) {
	t.Helper()
	batch, err := spec.Encode(records...)
	must(t, err)
	_, err = log.Append(batch, epoch, now)
	must(t, err)
}

func values(texts ...string) (records []commitlog.Record) {
	for _, text := range texts {
		records = append(records, commitlog.Record{Value: []byte(text)})
	}
	return records
}

// page compares logs as those of the brokers 0, 1 and so on, of which 0 leads.
func page(w logview.Window, logs ...*commitlog.Log) logview.Page {
	var replicas []logview.Replica
	for i, log := range logs {
		replicas = append(replicas, logview.Read(kafka.BrokerID(i), log, w))
	}
	return logview.Compare(replicas, 0, w)
}

// says has a line for each row, with a letter for each replica's copy: committed, pending, open, aborted or none.
func says(p logview.Page) string {
	var lines []string
	for _, r := range p.Rows {
		line := fmt.Sprintf("%d e%d %s ", r.Offset, r.Epoch, r.Value)
		if r.Marker != "" {
			line = fmt.Sprintf("%d %s ", r.Offset, r.Marker)
		}
		for _, c := range r.Copies {
			line += string("-aocp"[slices.Index([]bool{!c.Present, c.Aborted, c.Open, c.Committed, true}, true)])
		}
		if r.Diverged {
			line += " diverged"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

var newest = logview.Window{Below: logview.Newest, Count: 20}

func TestLagIsNoDivergence(t *testing.T) {
	leader, behind, old, wiped := commitlog.New(commitlog.Options{}), commitlog.New(commitlog.Options{}), commitlog.New(commitlog.Options{}), commitlog.New(commitlog.Options{})
	plain := commitlog.NoProducerSpec()
	for _, log := range []*commitlog.Log{leader, behind, old} {
		write(t, log, 0, plain, values("a")...)
		log.SetHighWatermark(1)
	}
	write(t, old, 0, plain, values("b", "c")...)
	write(t, leader, 1, plain, values("d")...)
	write(t, wiped, 0, plain, values("z")...)
	want := "2 e0 c --p- diverged\n1 e1 d p---\n1 e0 b --p- diverged\n0 e0 a ccc-\n0 e0 z ---p diverged"
	if got := says(page(newest, leader, behind, old, wiped)); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := says(page(newest, behind, old)); strings.Contains(got, "diverged") {
		t.Errorf("a follower that was read after its leader has diverged:\n%s", got)
	}
}

func TestTransactions(t *testing.T) {
	log := commitlog.New(commitlog.Options{})
	send := func(producer int64, sequence int32, value string) {
		write(t, log, 0, commitlog.BatchSpec{ProducerID: producer, BaseSequence: sequence, Transactional: true}, values(value)...)
	}
	end := func(producer int64, committed bool) {
		_, err := log.AppendAsCoordinator(commitlog.Marker{ProducerID: producer, Committed: committed}.Encode(now), 0, now)
		must(t, err)
	}
	send(1, 0, "a")
	send(2, 0, "b")
	end(1, true)
	send(1, 1, "c")
	end(1, false)
	end(2, true)
	send(1, 2, "d")
	log.SetHighWatermark(7)
	want := "6 e0 d o\n5 commit c\n4 abort c\n3 e0 c a\n2 commit c\n1 e0 b c\n0 e0 a c"
	if got := says(page(newest, log)); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// randomLog has batches of all codecs in several segments. It may be compacted, and may begin within a batch.
func randomLog(t *testing.T, r *rand.Rand) *commitlog.Log {
	o := commitlog.Options{SegmentBytes: 12_000}
	log := commitlog.New(o)
	if r.IntN(2) == 0 {
		var err error
		log, err = commitlog.Open(t.TempDir(), o)
		must(t, err)
		t.Cleanup(log.Abandon)
	}
	keys := 1 + r.IntN(200)
	for range r.IntN(60) {
		spec, records := commitlog.NoProducerSpec(), make([]commitlog.Record, 1+r.IntN(12))
		if r.IntN(8) == 0 {
			spec.Codec = commitlog.Codec(r.IntN(5))
		}
		for i := range records {
			records[i] = commitlog.Record{Key: fmt.Append(nil, r.IntN(keys)), Value: fmt.Appendf(nil, "%*d", r.IntN(200), r.Int())}
		}
		write(t, log, 0, spec, records...)
	}
	log.SetHighWatermark(log.LogEndOffset())
	if r.IntN(2) == 0 {
		_, err := log.Compact(now, time.Hour)
		must(t, err)
	}
	if r.IntN(2) == 0 {
		must(t, log.RaiseStart(r.Int64N(log.LogEndOffset()+1)))
	}
	return log
}

// everyOffset reads a log as a consumer does. An offset without a record has no value.
func everyOffset(t *testing.T, log *commitlog.Log) map[int64]string {
	all := map[int64]string{}
	read, err := log.Read(log.LogStartOffset(), 1<<30, log.LogEndOffset(), true)
	must(t, err)
	for b := range commitlog.Batches(bytes.Join(read, nil)) {
		records, err := b.Records()
		must(t, err)
		for _, r := range records {
			if r.Offset >= log.LogStartOffset() {
				all[r.Offset] = string(r.Value)
			}
		}
	}
	return all
}

func TestPagingReachesEachOffset(t *testing.T) {
	gaps := 0
	for seed := range sampling.Seeds(30) {
		r := rand.New(rand.NewPCG(seed, 0))
		logs, w := []*commitlog.Log{randomLog(t, r), randomLog(t, r)}[:1+r.IntN(2)], logview.Window{Below: logview.Newest, Count: 5 + r.IntN(20)}
		var want, older, newer []map[int64]string
		for _, log := range logs {
			want, older, newer = append(want, everyOffset(t, log)), append(older, map[int64]string{}), append(newer, map[int64]string{})
		}
		turn := func(seen []map[int64]string) logview.Page {
			p := page(w, logs...)
			for _, row := range p.Rows {
				for i, c := range row.Copies {
					if c.Present {
						seen[i][row.Offset] = string(row.Value)
					}
				}
			}
			return p
		}
		p := turn(older)
		for next := p.End - 1; ; p = turn(older) {
			for i, row := range p.Rows {
				if again := i > 0 && row.Offset == p.Rows[i-1].Offset; row.Offset != next && !again {
					t.Fatalf("seed %d: offset %d follows where %d should", seed, row.Offset, next)
				}
				if next = row.From - 1; row.Gap {
					gaps++
				}
			}
			if p.Older < 0 {
				if next != p.Start-1 {
					t.Fatalf("seed %d: the pages end above offset %d, and the logs begin at %d", seed, next, p.Start)
				}
				break
			}
			w.Below = p.Older + 1
		}
		for p = turn(newer); p.Newer >= 0; p = turn(newer) {
			w.Below = p.Newer + 1
		}
		if fmt.Sprint(older) != fmt.Sprint(want) || fmt.Sprint(newer) != fmt.Sprint(want) {
			t.Fatalf("seed %d: the first log has %d records; %d were seen backward and %d forward", seed, len(want[0]), len(older[0]), len(newer[0]))
		}
	}
	if gaps == 0 {
		t.Error("no log had a gap")
	}
}

func TestWorkIsBoundedWhateverBatchesUnpackTo(t *testing.T) {
	log, packed := commitlog.New(commitlog.Options{}), commitlog.NoProducerSpec()
	packed.Codec = commitlog.Zstd
	write(t, log, 0, packed, values("first")...)
	write(t, log, 0, packed, commitlog.Record{Value: make([]byte, 17<<20)}, commitlog.Record{})
	write(t, log, 0, packed, commitlog.Record{Headers: make([]commitlog.Header, 500_000)})
	write(t, log, 0, packed, make([]commitlog.Record, 200_000)...)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	many := page(newest, log, log, log)
	if runtime.ReadMemStats(&after); len(many.Rows) != 20 || many.Rows[0].Offset != 200_003 || after.TotalAlloc-before.TotalAlloc > 16<<20 {
		t.Errorf("%d rows took %d bytes", len(many.Rows), after.TotalAlloc-before.TotalAlloc)
	}
	p := page(logview.Window{Below: 4, Count: 20}, log)
	if len(p.Rows) != 2 || len(p.Rows[0].Headers) != logview.MaxHeaders || p.Older != 0 {
		t.Fatalf("%d rows, then %d; the first has %d headers", len(p.Rows), p.Older, len(p.Rows[0].Headers))
	}
	if huge := p.Rows[1]; huge.From != 1 || huge.Offset != 2 || !errors.Is(huge.Err, commitlog.ErrUnpacksTooLarge) {
		t.Errorf("the huge batch is %d to %d: %v", huge.From, huge.Offset, huge.Err)
	}
}
