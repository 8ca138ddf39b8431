package recovery

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tools/recovery"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// counts says in how many histories something happened.
type counts struct {
	sync.Mutex
	of map[string]int
}

func (c *counts) add(what string) {
	c.Lock()
	defer c.Unlock()
	c.of[what]++
}

func TestRecoveredHistories(t *testing.T) {
	first, last := uint64(1), uint64(12)
	if seeds := os.Getenv("HISTORIES"); seeds != "" {
		if _, err := fmt.Sscanf(seeds, "%d-%d", &first, &last); err != nil {
			t.Fatalf("HISTORIES=%s: %v; give FIRST-LAST", seeds, err)
		}
	} else if testenv.Full() {
		last = 200
	}
	seen := &counts{of: map[string]int{}}
	t.Cleanup(func() {
		for _, what := range slices.Sorted(maps.Keys(seen.of)) {
			t.Logf("%4d %s", seen.of[what], what)
		}
	})
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { run(t, seed, seen) })
		})
	}
}

func run(t *testing.T, seed uint64, seen *counts) {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	h := &history{site: &site{t: t, story: &strings.Builder{}, version: []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V2_4IV1}[seed%2], disks: in("disks")},
		rng: rand.New(rand.NewPCG(seed, 0)), partitions: map[kafka.TopicPartition]*partition{}, leftOver: map[folder]bool{},
		disturbed: map[string]bool{}, producers: map[int64]bool{}, lastCommit: -1}
	h.open("")
	t.Cleanup(func() {
		h.close()
		time.Sleep(time.Minute) // clients end in the background
		if t.Failed() {
			t.Logf("what happened on %v:\n%s", h.version, h.story)
		}
	})
	h.play(in("backup"))
	h.close()
	time.Sleep(2 * time.Hour) // longer than the brokers' default retention

	o := &operator{history: h, seen: seen, scans: h.scan(dir)}
	disks, result := o.build(in("backup"), seed%4 >= 2)
	_, err := recovery.Output{DataDir: in("rebuilt")}.Write(t.Context(), result, nil)
	h.must(err)
	backup, err := recovery.OpenBackup(t.Context(), in("backup"), disks)
	h.must(err)
	verdict, err := recovery.Check(disks, backup)
	h.must(err)
	h.must(os.CopyFS(in("copy"), os.DirFS(h.disks)))

	h.restart(in("backup"), 3*time.Second)
	seen.add(h.checkRestored(verdict))
	h.close()

	h.disks = in("copy")
	h.restart(in("rebuilt"), 31*time.Second) // retention is first applied after 30 s
	h.checkRebuilt()
}

func (h *history) scan(dir string) (files []string) {
	for _, id := range brokerIDs {
		scan, err := logscan.Read(h.t.Context(), []string{h.logDir(id)}, logscan.Options{})
		h.must(err)
		for _, r := range scan.Replicas {
			h.tell("broker %d has %+v", id, r)
		}
		data, err := json.Marshal(scan)
		h.must(err)
		files = append(files, filepath.Join(dir, hostName(id)+".json"))
		h.must(os.WriteFile(files[len(files)-1], data, 0o600))
	}
	return files
}

// operator takes the first choice that has flags, until Build succeeds.
type operator struct {
	*history
	seen          *counts
	scans, ignore []string
	options       recovery.Options
}

func (o *operator) build(backup string, useBackup bool) (*recovery.Disks, *recovery.Result) {
	for round := range 5 {
		disks, err := recovery.Open(o.scans, o.ignore)
		o.must(err)
		if useBackup {
			o.options.Backup, err = recovery.OpenBackup(o.t.Context(), backup, disks)
			o.must(err)
		}
		result, err := recovery.Build(disks, o.options)
		var obstacles recovery.Undecided
		if !errors.As(err, &obstacles) {
			o.must(err)
			o.tell("rebuilt: %+v", result.Partitions)
			o.seen.add(fmt.Sprintf("built after %d refusals", round))
			return disks, result
		}
		for _, obstacle := range obstacles {
			o.decide(obstacle)
		}
	}
	o.t.Fatal("the choices lead nowhere")
	return nil, nil
}

// decide also fails the test if the history gives no ground for the obstacle.
func (o *operator) decide(obstacle recovery.Obstacle) {
	flags := obstacle.Choices[slices.IndexFunc(obstacle.Choices, func(c recovery.Choice) bool { return len(c.Flags) > 0 })].Flags
	o.tell("%s: %v", obstacle.Cause, flags)
	if flags[0] == "--brokers" {
		o.options.Brokers = brokerIDs
	} else {
		o.ignore = append(o.ignore, slices.DeleteFunc(slices.Clone(flags), func(word string) bool { return word == "--ignore" })...)
	}
	says := func(words string) bool { return strings.Contains(obstacle.Cause, words) }
	leftOver := says("topic b ") && slices.Contains(slices.Collect(maps.Values(o.leftOver)), true)
	switch {
	case says("may be missing") && slices.ContainsFunc(slices.Collect(maps.Keys(o.disturbed)), func(name string) bool { return says(" "+name+" ") || says(" "+name+",") }):
		o.seen.add("asked whether a scan is missing, about a topic that was reassigned or deleted")
	case says("topic ids") && leftOver:
		o.seen.add("asked about left-over folders, by topic ids")
	case says("created again") && leftOver:
		o.seen.add("asked about left-over folders, without topic ids")
	case says("has lost all records"):
		o.seen.add("asked about an emptied replica that is not left over")
	default:
		o.t.Errorf("false alarm: %s", obstacle.Cause)
	}
}

// restart starts ZooKeeper on a data folder, and the brokers one by one in a random order.
func (h *history) restart(dataDir string, wait time.Duration) {
	h.tell("start ZooKeeper on %s", filepath.Base(dataDir))
	h.open(dataDir)
	for _, id := range h.shuffled(brokerIDs) {
		h.start(id)
	}
	time.Sleep(wait)
}

// lost returns the offsets of the acknowledged records that a partition's leader does not serve.
func (h *history) lost(tp kafka.TopicPartition) (offsets []int64) {
	p := h.partitions[tp]
	served, _ := h.fetch(h.state(tp).Leader, tp, max(p.deleted, h.logStart(tp))) // an error serves nothing
	for _, offset := range slices.Sorted(maps.Keys(p.acked)) {
		if offset >= p.deleted && served[offset] != p.acked[offset] {
			offsets = append(offsets, offset)
		}
	}
	return offsets
}

// checkRestored requires that a restored backup has lost only what the verdict names, and says how it went.
func (h *history) checkRestored(verdict *recovery.Comparison) string {
	time.Sleep(10 * time.Second) // a replica that cannot follow holds back the high watermark until it leaves the ISR
	anyLost := false
	for _, tp := range sorted(h.partitions) {
		for _, offset := range h.lost(tp) {
			anyLost = true
			if !slices.ContainsFunc(verdict.Losses, func(l recovery.Loss) bool {
				return l.Topic == tp.Topic && l.Partition == tp.Partition && l.From <= offset && offset < l.To
			}) {
				h.t.Errorf("the restore loses offset %d of %s (%+v), but Check says %+v", offset, tp, h.state(tp), verdict)
				break
			}
		}
	}
	return fmt.Sprintf("restores: Check names losses %t, records are lost %t", len(verdict.Losses) > 0, anyLost)
}

func (h *history) checkRebuilt() {
	assignments := h.assignments()
	for _, tp := range sorted(assignments) {
		if state := h.state(tp); len(state.ISR) != len(assignments[tp]) {
			h.t.Errorf("%s has %+v, but the replicas %v", tp, state, assignments[tp])
		}
	}
	for _, tp := range sorted(h.partitions) {
		p := h.partitions[tp]
		if lost := h.lost(tp); len(lost) > 0 {
			h.t.Fatalf("%s has lost the offsets %v", tp, lost)
		}
		if assignments[tp] == nil { // it never reached a disk
			delete(h.partitions, tp)
			continue
		}
		if epoch := h.state(tp).LeaderEpoch; epoch <= p.epoch {
			h.t.Errorf("the leader epoch of %s went from %d to %d", tp, p.epoch, epoch)
		}
		for _, who := range []string{"old", "new"} {
			end := p.end
			if err := h.write(tp); err != nil || p.end <= end {
				h.t.Errorf("the %s producer of %s, which had reached offset %d, is at %d: %v", who, tp, end, p.end, err)
			}
			p.producer = -1
		}
	}
	time.Sleep(6 * time.Second) // followers learn of the high watermark with their next fetch
	for _, tp := range sorted(h.partitions) {
		from := max(h.partitions[tp].deleted, h.logStart(tp))
		want, err := h.fetch(h.state(tp).Leader, tp, from)
		h.must(err)
		for _, id := range assignments[tp] {
			if got, err := h.fetch(id, tp, from); err != nil || !maps.Equal(got, want) {
				h.t.Errorf("%s on broker %d has %v (%v), but its leader %v", tp, id, got, err, want)
			}
		}
	}
	if got := h.committed(); got < h.lastCommit {
		h.t.Errorf("the group had committed %d, and now has %d", h.lastCommit, got)
	}
	h.must(h.commit(h.serial + 1))
	if got := h.committed(); got != h.serial+1 {
		h.t.Errorf("the group commits %d, and then has %d", h.serial+1, got)
	}
}
