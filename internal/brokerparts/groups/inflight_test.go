package groups_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// run carries out directives and returns what they printed.
func (w *world) run(lines ...string) string {
	w.out.Reset()
	for _, line := range lines {
		w.directive(mustParse(w.t, line))
	}
	return w.out.String()
}

// flight is a world in which the test chooses how and when each append ends. As in a broker, an
// append is refused at once or enters the log at once; only its confirmation comes later.
type flight struct {
	*world
	path    *choices.Path
	batches []*loggedBatch
	open    []*loggedBatch // not confirmed yet
	history []string
}

type loggedBatch struct {
	token groups.Token
	bytes []byte
	// counts means that the coordinator must act on the batch. Tombstones, markers and offsets of
	// transactions count at once. Other records count when they are confirmed, as in Kafka.
	counts bool
}

func newFlight(t *testing.T, path *choices.Path, before ...string) *flight {
	f := &flight{world: loadLog(t, nil), path: path}
	f.run(before...)
	f.hold = true
	f.collect()
	return f
}

// begin carries out a directive and leaves its appends in flight.
func (f *flight) begin(line string) {
	f.history = append(f.history, line)
	f.run(line)
	f.collect()
}

// refuse carries out a directive whose appends do not reach the log.
func (f *flight) refuse(line string) {
	f.history = append(f.history, line+" (refused)")
	f.run(line, "fails code=NOT_ENOUGH_REPLICAS", "hold")
}

// collect moves what was written into batches.
func (f *flight) collect() {
	for b := range commitlog.Batches(f.log) {
		f.batches = append(f.batches, &loggedBatch{bytes: b, counts: true})
	}
	for _, a := range f.held {
		b := &loggedBatch{token: a.Token, bytes: a.Batch, counts: a.Acks == 0 || commitlog.Batch(a.Batch).Transactional()}
		f.batches = append(f.batches, b)
		if a.Acks != 0 {
			f.open = append(f.open, b)
		}
	}
	f.log, f.held = nil, nil
}

// settle confirms any one append, or lets it time out.
func (f *flight) settle() (*loggedBatch, kafka.ErrorCode) {
	b := choices.Take(f.path, &f.open)
	code := []kafka.ErrorCode{kafka.NoError, kafka.RequestTimedOut}[f.path.Pick(2)]
	b.counts = b.counts || code == kafka.NoError
	f.history = append(f.history, fmt.Sprintf("append %d ends with %s", b.token, code.String()))
	f.out.Reset()
	f.do(f.c.Appended(f.now, b.token, code))
	f.collect()
	return b, code
}

// replay returns a coordinator that has loaded the batches that count.
func (f *flight) replay() *world {
	var log []byte
	for i, b := range f.batches {
		if b.counts {
			binary.BigEndian.PutUint64(b.bytes, uint64(10*i))
			log = append(log, b.bytes...)
		}
	}
	return loadLog(f.t, log)
}

func (f *flight) fatalf(format string, args ...any) {
	f.t.Helper()
	f.t.Fatalf("after\n\t%s\n%s", strings.Join(f.history, "\n\t"), fmt.Sprintf(format, args...))
}

// offsetOfT0 returns the offset of group g in t-0, or the error code as a negative number.
func (w *world) offsetOfT0(stable bool) (offset int64) {
	req := &kmsg.OffsetFetchRequest{Version: 7, Group: "g", RequireStable: stable, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}}
	w.c.Handle(w.now, groups.Request{Request: req, Reply: func(r kmsg.Response) {
		row := r.(*kmsg.OffsetFetchResponse).Topics[0].Partitions[0]
		offset = row.Offset
		if row.ErrorCode != 0 {
			offset = -int64(row.ErrorCode)
		}
	}})
	return offset
}

// checkOffset compares the coordinator with a replay. A stable offset must also be final: no
// append in flight may change it.
func (f *flight) checkOffset() {
	const unstable = -88
	replay := f.replay()
	if got, want := f.offsetOfT0(false), replay.offsetOfT0(false); got != want {
		f.fatalf("the offset is %d, but %d in the log", got, want)
	}
	got, want := f.offsetOfT0(true), replay.offsetOfT0(true)
	for _, b := range f.open {
		if !b.counts {
			b.counts = true
			if f.replay().offsetOfT0(false) != want {
				want = unstable
			}
			b.counts = false
		}
	}
	if got != want && (got != unstable || len(f.open) == 0) {
		f.fatalf("the stable offset is %d, want %d (%d is UNSTABLE_OFFSET_COMMIT)", got, want, unstable)
	}
}

// Any writes to one offset are in flight together, and end in every order with every result. After
// each step, the coordinator answers like one that has loaded the log.
func TestOffsetsInFlightEndInAnyOrder(t *testing.T) {
	writes := []string{
		"commit S t-0=N", "txn-commit P producer=1 t-0=N", "marker commit producer=1", "offset-delete S t-0=0",
		"refused commit S t-0=N", "refused txn-commit P producer=1 t-0=N", "marker abort producer=1", "delete S",
	}
	full := testenv.Full()
	// The offset of t-1 keeps the group alive when t-0 is deleted.
	starts := [][]string{{"commit S t-0=1 t-1=1"}, {"commit S t-1=1", "txn-commit P producer=1 t-0=1"}}
	for path := range choices.All() {
		from, length := path.Pick(len(starts)), 3
		if full && from == 0 {
			length = 4
		}
		f := newFlight(t, path, starts[from]...)
		for n := range length {
			line, refused := strings.CutPrefix(strings.Replace(writes[path.Pick(len(writes))], "=N", fmt.Sprint("=", 10+n), 1), "refused ")
			if refused {
				f.refuse(line)
			} else {
				f.begin(line)
			}
			f.checkOffset()
		}
		for len(f.open) > 0 {
			f.settle()
			f.checkOffset()
		}
		f.begin("marker commit producer=1")
		f.checkOffset()
		if f.waiting != 0 {
			f.fatalf("%d requests are not answered", f.waiting)
		}
	}
}

// Several records of one group are in flight, and end in every order with every result. Only the
// last describes the group as it is, so only its result may change the group or answer a member.
func TestGroupRecordsInFlightEndInAnyOrder(t *testing.T) {
	stable := []string{"join A instance=a", "sync A assign=A:0"}
	const restart = "join A restart"
	rebalance := func(n int) []string {
		return []string{"join A protocols=range:t" + fmt.Sprint(n), fmt.Sprint("sync A assign=A:", n)}
	}
	for name, story := range map[string][]string{
		"three assignments":             slices.Concat(rebalance(1), rebalance(2), rebalance(3)),
		"three restarts":                {restart, restart, restart},
		"restarts, then an assignment":  slices.Concat([]string{restart, restart, "join B v=3"}, []string{"sync A assign=A:1,B:2"}),
		"an empty group in between":     slices.Concat(rebalance(1), []string{"leave A", restart, "sync A assign=A:2"}),
		"a restart between assignments": slices.Concat(rebalance(1), []string{restart, "sync A assign=A:2"}, rebalance(3)),
	} {
		t.Run(name, func(t *testing.T) {
			for path := range choices.All() {
				f := newFlight(t, path, stable...)
				for _, line := range story {
					f.begin(line)
				}
				if len(f.open) < 3 {
					f.fatalf("only %d appends are in flight", len(f.open))
				}
				last := f.open[len(f.open)-1]
				for len(f.open) > 0 {
					before := f.run("describe S")
					// A restart that fails is undone, which makes the one before it current again.
					undone := !last.counts && !slices.Contains(f.open, last) && story[len(story)-1] == restart
					b, code := f.settle()
					printed, after := f.out.String(), f.run("describe S")
					switch {
					case b != last && (printed != "" || after != before && !undone):
						f.fatalf("an outdated record had an effect:\n%sbefore: %safter: %s", printed, before, after)
					case b == last && strings.Contains(printed, "Group NONE") != (code == kafka.NoError):
						f.fatalf("the members were told:\n%s", printed)
					case last.counts:
						if want := f.replay().run("describe S"); after != want {
							f.fatalf("%sbut from the log:\n%s", after, want)
						}
					}
				}
				if f.waiting != 0 {
					f.fatalf("%d requests are not answered", f.waiting)
				}
			}
		})
	}
}

// A rebalance has begun since the last record, in the same generation. No record in flight may have
// any effect.
func TestGroupRecordsInFlightDuringARebalance(t *testing.T) {
	for _, story := range [][]string{
		{"join A restart", "join A restart", "join A restart"},
		{"join A", "join B", "sync A assign=A:1", "sync A assign=A:2", "sync A assign=A:3"},
	} {
		for path := range choices.All() {
			f := newFlight(t, path, "join A instance=a", "join B v=3", "join A", "sync A assign=A:0,B:0")
			for _, line := range append(story, "join C v=3") {
				f.begin(line)
			}
			before := f.run("describe S")
			if len(f.open) != 3 || !strings.Contains(before, "PreparingRebalance") {
				f.fatalf("%d appends are in flight for %s", len(f.open), before)
			}
			for len(f.open) > 0 {
				f.settle()
				if printed, after := f.out.String(), f.run("describe S"); printed != "" || after != before {
					f.fatalf("an outdated record had an effect:\n%sbefore: %safter: %s", printed, before, after)
				}
			}
		}
	}
}
