package recovery

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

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

// A history is ordinary if it has the current format, no wrong move, and no old folder: none of a deleted
// topic, and none beside which its partition began again. Without further evidence, Build has to ask about those.
const ordinary = "ordinary histories"

// The backups with which each history is built. The cluster starts on one of the results.
const noBackup, oldBackup, currentBackup = "without a backup", "with an older backup", "with a current backup"

var backups = []string{noBackup, oldBackup, currentBackup}

func decided(kind, backup string) string { return kind + " that need a decision " + backup }

var particulars = regexp.MustCompile(`Beside broker \d, broker \d |\d\S*| the topic ids .*|, so .*|: .*`)

func (h *history) kind(f formats) string {
	old := slices.Clone(h.abandoned)
	for f := range h.onDisks() {
		if f.Topic == recreatedTopic && h.topicDeleted {
			old = append(old, f)
		}
	}
	switch {
	case h.wrongMove != "":
		return "histories with " + h.wrongMove
	case f != current:
		return "histories with an old message format"
	case slices.ContainsFunc(old, func(f folder) bool { return len(h.onDisk(f)) > 0 }):
		return "histories with an old folder that has records"
	case slices.ContainsFunc(old, func(f folder) bool { return h.hasFolder(f.broker, f.TopicPartition) }):
		return "histories with an old folder that is empty"
	}
	return ordinary
}

func (c *counts) addQuestions(kind, backup string, o *operator) {
	if causes := o.causes(); len(causes) > 0 {
		c.add(decided(kind, backup))
		if kind == ordinary {
			c.add(fmt.Sprintf("ordinary, %s, remedy %t: %s", backup, o.remedied, particulars.ReplaceAllString(causes[0], "")))
		}
	}
}

// exceedsLimit reports whether n of all are more than 5%, by over two standard deviations of such a sample.
func exceedsLimit(n, all int) bool {
	const limit = 0.05
	expected := limit * float64(all)
	return float64(n) > expected+2*math.Sqrt(expected*(1-limit))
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
		all := seen.of[ordinary]
		for _, backup := range backups {
			if n := seen.of[decided(ordinary, backup)]; all >= 500 && exceedsLimit(n, all) {
				t.Errorf("%s, %d of %d ordinary histories need a decision, which is too far above 5%% for chance", backup, n, all)
			}
		}
		if all < 500 && last-first+1 >= 2000 && !t.Failed() {
			t.Errorf("only %d histories were ordinary, too few to check the limit of 5%%", all)
		}
	})
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { run(t, seed, seen) })
		})
	}
}

// Fresh seeds have found these. They keep their meaning only while the steps of a history stay the same.
func TestFoundHistories(t *testing.T) {
	for name, seed := range map[string]uint64{
		"a follower takes the start of a truncated leader":     17985873670078,
		"a restore truncates the records of later epochs":      17985880420100,
		"compaction hides that two logs have parted":           17985884040161,
		"a waiting deletion has empty folders made again":      17985887551425,
		"a deletion after the backup reaches no disk":          17985887551418,
		"records that were never acknowledged are erased":      17985903730925,
		"a partition starts empty beside a compacted log":      17985903731535,
		"a restore keeps only an earlier attempt of a record":  17985916930357,
		"a restored policy compacts the leader":                17985916931011,
		"a follower has compacted its side of a fork":          17985997221855,
		"a restore makes a leader forget an epoch":             32500760,
		"a log that began again is below the leader's start":   32500261,
		"an old format hides that a start is an earlier log's": 32701355,
		"a leader starts above the offset where two logs part": 32800629,
		"a compacted log keeps its own record at an offset":    32801867,
		"a topic that was created again has reached no disk":   32801870,
		"a follower has not saved a truncated leader's start":  34010914,
		"a log without epochs began again, and was compacted":  34401073,
		"a folder that is left out hides records by its start": 34501409,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { run(t, seed, &counts{of: map[string]int{}}) })
		})
	}
}

func run(t *testing.T, seed uint64, seen *counts) {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	h := &history{site: &site{t: t, story: &strings.Builder{}, version: []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V2_4IV1}[seed%2], disks: in("disks"), checkpoint: 5 * time.Second, cleanerBackoff: time.Second, fetchDelay: 2 * time.Millisecond,
		strays: map[kafka.BrokerID]map[kafka.TopicPartition]time.Time{}, points: map[kafka.BrokerID]*recoveryPoints{}, removedAt: map[string]time.Time{}},
		rng: rand.New(rand.NewPCG(seed, 0)), partitions: map[kafka.TopicPartition]*partition{}, leftOver: map[folder]bool{}, unwanted: map[string]bool{}, producers: map[int64]bool{}, lastCommit: -1,
		erased: map[string]bool{}, ofDeletedTopic: map[string]bool{}, removed: map[string]removal{}, knowsDeletion: map[string]bool{},
		backedUp: map[kafka.TopicPartition]kafka.Leadership{}}
	h.open("")
	t.Cleanup(func() {
		h.close()
		time.Sleep(time.Minute) // clients end in the background
		if t.Failed() {
			t.Logf("what happened on %v:\n%s", h.version, h.story)
		}
	})
	begin := time.Now()
	h.play(in("backup"))
	h.backUp(in("current.jsonl"))
	assigned := h.assignments()
	h.lose()
	h.cleanerBackoff = 0
	if h.rng.IntN(3) == 0 {
		h.moveWrongly(in("backup"))
	}
	format := current
	if h.rng.IntN(4) == 0 {
		pair := pick(h, [][2]byte{{0, 0}, {1, 1}, {0, 1}, {1, 2}, {2, 1}})
		format = formats{pair[0], pair[1], begin.Add(time.Duration(h.rng.Int64N(int64(time.Since(begin)))))}
	}
	h.tell("%v", format)
	time.Sleep(2 * time.Hour) // longer than the brokers' default retention
	h.checkpoint, h.fetchDelay = time.Hour, 30*time.Millisecond

	scans, kind := h.scan(dir, format), h.kind(format)
	seen.add(kind)
	var o *operator
	var disks *recovery.Disks
	var result *recovery.Result
	asked := false
	for i, backup := range []string{"", in("backup"), in("current.jsonl")} {
		h.tell("build %s", backups[i])
		other := &operator{history: h, scans: scans, backup: backup}
		d, r := other.build()
		asked = asked || other.questions != nil
		if seen.addQuestions(kind, backups[i], other); uint64(i) == seed/2%3 {
			o, disks, result = other, d, r
		}
	}
	if h.wrongMove == "" {
		h.checkCounts(scans[:2], in("current.jsonl"), assigned)
	}
	if result == nil {
		seen.add("histories in which a folder must be moved by hand")
		return
	}
	scanned := h.readLogs()
	_, err := recovery.Output{DataDir: in("rebuilt")}.Write(t.Context(), result, nil)
	h.must(err)
	before := h.onDisks()
	h.forgetUnowed(before, o.givenUp)
	h.forgetHidden(scanned, result.Copies)
	h.forgetTruncated(scanned)
	o.forgetCompacted(scanned, result)

	if h.wrongMove == "" && !h.remedied && format == current && !asked && seed%5 < 2 {
		backup, err := recovery.OpenBackup(t.Context(), in("backup"), disks)
		h.must(err)
		verdict, err := recovery.Check(disks, backup)
		h.must(err)
		h.must(os.CopyFS(in("copy"), os.DirFS(h.disks)))
		h.restart(in("backup"), 0)
		seen.add(h.checkRestored(verdict, scanned))
		h.close()
		h.disks = in("copy")
	}

	h.restart(in("rebuilt"), 31*time.Second) // compaction first runs after 15 s, and retention after 30 s
	if format.after < 2 {                    // the brokers still have their epochs; without them, they would keep what is below the high watermark
		for f, l := range scanned {
			maps.DeleteFunc(before[f], func(value string, _ bool) bool {
				offset, has := l.served[value]
				return has && offset < l.committed && offset >= scanned[folder{f.TopicPartition, leaderOf(result, f.TopicPartition)}].start
			})
		}
	}
	h.checkCopies(before, result.Copies)
	h.checkRebuilt(scanned, o.givenUp == nil && h.wrongMove == "", h.wrongMove == "" || format == current)
	for what := range o.checkRevivals(scanned, result, format) {
		seen.add(what)
	}
}

// checkCounts builds as if some disks were lost. With a current backup, no topic may have fewer partitions
// than were assigned, unless Build has asked.
func (h *history) checkCounts(scans []string, backup string, assigned map[kafka.TopicPartition]ids) {
	h.tell("build from %d disks", len(scans))
	o := &operator{history: h, scans: scans, backup: backup}
	_, result := o.build()
	if result == nil || slices.ContainsFunc(o.causes(), func(cause string) bool { return strings.Contains(cause, "last partitions") }) {
		return
	}
	counts := map[string]int32{}
	for _, p := range result.Partitions {
		counts[p.Topic]++
	}
	for tp := range assigned {
		if n, ok := counts[tp.Topic]; ok && n <= tp.Partition && !o.wasAskedAbout(tp) {
			h.t.Errorf("the rebuilt topic has %d partitions, but there was %s", n, tp)
		}
	}
}

// forgetUnowed takes from the acknowledged records those that the operator has decided against, and
// those that a wrong move has removed from all disks.
func (h *history) forgetUnowed(disks map[folder]map[string]bool, ignore []string) {
	scanned := map[string]bool{}
	for f, values := range disks {
		maps.Copy(scanned, values)
		ignored := slices.Contains(ignore, f.Topic) || slices.Contains(ignore, fmt.Sprintf("%s@%d", f.Topic, f.broker)) || slices.Contains(ignore, fmt.Sprintf("%s:%d@%d", f.Topic, f.Partition, f.broker))
		if p := h.partitions[f.TopicPartition]; p != nil && ignored {
			maps.DeleteFunc(p.acked, func(value string, _ int64) bool { return values[value] })
			p.producer, p.end, p.deleted = -1, 0, 0
		}
	}
	for _, p := range h.partitions {
		maps.DeleteFunc(p.acked, func(value string, _ int64) bool { return h.wrongMove != "" && !scanned[value] })
	}
}

// forgetHidden recognizes a limit of docs/recovery.md: after a wrong move, each folder with a record has it below
// the start in its checkpoint. One of them must be among the copies, unless it took that start from a leader and
// cut its epochs there, as after DeleteRecords. Such a follower need not have saved the start.
func (h *history) forgetHidden(scanned logs, copies []recovery.Copies) {
	for tp, p := range h.partitions {
		maps.DeleteFunc(p.acked, func(value string, _ int64) bool {
			hidden := false
			for _, id := range brokerIDs {
				l := scanned[folder{tp, id}]
				accepted := slices.ContainsFunc(scanned.of(tp), func(other log) bool { return other.start == l.firstEpoch })
				if offset, has := l.served[value]; has && offset >= l.start && !(accepted && offset < l.firstEpoch) {
					return false
				} else if has {
					hidden = hidden || isCopied(copies, folder{tp, id}) || offset < l.firstEpoch
				}
			}
			return hidden && h.wrongMove != ""
		})
	}
}

// forgetTruncated takes away the records that a wrong move has left only at another offset, from an earlier attempt
// that was not acknowledged.
func (h *history) forgetTruncated(scanned logs) {
	for tp, p := range h.partitions {
		maps.DeleteFunc(p.acked, func(value string, offset int64) bool {
			var offsets []int64
			for _, l := range scanned.of(tp) {
				if at, has := l.served[value]; has {
					offsets = append(offsets, at)
				}
			}
			return h.wrongMove != "" && len(offsets) > 0 && !slices.Contains(offsets, offset)
		})
	}
}

// forgetCompacted recognizes another limit: a restored backup's cleanup policy has removed a record from the leader, and
// only replicas that have missed that compaction have it. With a current backup, Build must have asked. Otherwise one of
// them must be among the copies.
func (o *operator) forgetCompacted(scanned logs, result *recovery.Result) {
	for tp, p := range o.partitions {
		leader := folder{tp, leaderOf(result, tp)}
		maps.DeleteFunc(p.acked, func(value string, offset int64) bool {
			copied := false
			for _, id := range brokerIDs {
				f := folder{tp, id}
				if _, has := scanned[f].served[value]; has && scanned[f].end >= scanned[leader].end {
					return false
				} else if has {
					copied = copied || isCopied(result.Copies, f)
				}
			}
			knowsPolicy := strings.HasSuffix(o.backup, ".jsonl")
			return o.wasCompactedByBackup(scanned, leader, offset) && (o.wasAskedAbout(tp) || copied && !knowsPolicy)
		})
	}
}

func leaderOf(r *recovery.Result, tp kafka.TopicPartition) kafka.BrokerID {
	for _, p := range r.Partitions {
		if p.Topic == tp.Topic && p.Partition == tp.Partition {
			return p.Leader
		}
	}
	return -1
}

func isCopied(copies []recovery.Copies, f folder) bool {
	return slices.ContainsFunc(copies, func(c recovery.Copies) bool {
		return c.Broker == f.broker && slices.ContainsFunc(c.Folders, func(e recovery.Endangered) bool { return e.Name == f.TopicPartition.String() })
	})
}

// checkCopies requires that each folder was to be copied aside if it has lost a record that its leader lacks too.
func (h *history) checkCopies(before map[folder]map[string]bool, copies []recovery.Copies) {
	for f, values := range before {
		now := h.onDisk(f)
		maps.Copy(now, h.onDisk(folder{f.TopicPartition, h.state(f.TopicPartition).Leader}))
		for value := range values {
			if !now[value] && !h.unwanted[value] && !isCopied(copies, f) {
				h.t.Errorf("%s on broker %d has lost %s, but the copies are %+v", f.TopicPartition, f.broker, value, copies)
			}
		}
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
	served, _ := h.fetch(h.state(tp).Leader, tp, h.logStart(tp)) // an error serves nothing
	for value, offset := range p.acked {
		if served[offset] != value {
			offsets = append(offsets, offset)
		}
	}
	slices.Sort(offsets)
	return offsets
}

// checkRestored requires that a restored backup has lost only what the verdict names, and says how it went.
func (h *history) checkRestored(verdict *recovery.Comparison, scanned logs) string {
	time.Sleep(10 * time.Second) // a replica that cannot follow holds back the high watermark until it leaves the ISR
	anyLost := false
	for _, tp := range sorted(h.partitions) {
		for _, offset := range h.lost(tp) {
			anyLost = true
			if !slices.ContainsFunc(verdict.Losses, func(l recovery.Loss) bool {
				return l.Topic == tp.Topic && l.Partition == tp.Partition && l.From <= offset && offset < l.To
			}) && !h.fellWithEpochs(verdict, scanned, tp, offset) {
				h.t.Errorf("the restore loses offset %d of %s (%+v), but Check says %+v", offset, tp, h.state(tp), verdict)
				break
			}
		}
	}
	return fmt.Sprintf("restores: Check names losses %t, records are lost %t", len(verdict.Losses) > 0, anyLost)
}

// fellWithEpochs reports whether every replica that the backup could elect had an offset, and the verdict says that
// the partition's epochs go back. A follower can then truncate the offset, stay in the ISR, and lead.
func (h *history) fellWithEpochs(verdict *recovery.Comparison, scanned logs, tp kafka.TopicPartition, offset int64) bool {
	isr := h.backedUp[tp].ISR
	lacks := func(id kafka.BrokerID) bool {
		l := scanned[folder{tp, id}]
		for value, at := range l.served {
			if acked, ok := h.partitions[tp].acked[value]; ok && at == offset && acked == offset {
				return false
			}
		}
		return true
	}
	return len(isr) > 0 && !slices.ContainsFunc(isr, lacks) && slices.ContainsFunc(verdict.Problems, func(p string) bool {
		return strings.HasPrefix(p, "the leader epochs of") && strings.Contains(p, tp.String())
	})
}

// checkRebuilt expects the group's offset only if the history was straight. Followers need not catch up
// if they are hindered by epochs that went back, and that the scan of an old format did not show.
func (h *history) checkRebuilt(scanned logs, straight, catchUp bool) {
	assignments := h.assignments()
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
	if !catchUp {
		return
	}
	// Where a wrong move has set epochs back, followers catch up only once the leader has a record of a new epoch.
	for _, tp := range sorted(assignments) {
		state := h.state(tp)
		lags := func(id kafka.BrokerID) bool {
			return !slices.Contains(state.ISR, id) && !h.isStuck(scanned, folder{tp, id})
		}
		if slices.ContainsFunc(assignments[tp], lags) && (straight || h.partitions[tp] != nil) {
			h.t.Errorf("%s has %+v, but the replicas %v", tp, state, assignments[tp])
		}
	}
	for _, tp := range sorted(h.partitions) {
		from := slices.Min(slices.Collect(maps.Values(h.partitions[tp].acked))) // replicas may differ in what they have deleted
		want, err := h.fetch(h.state(tp).Leader, tp, from)
		h.must(err)
		for _, id := range assignments[tp] {
			got, err := h.fetch(id, tp, from)
			for _, values := range []map[int64]string{want, got} { // each replica is compacted at its own pace
				maps.DeleteFunc(values, func(_ int64, value string) bool {
					_, acked := h.partitions[tp].acked[value]
					return tp.Topic == keyedTopic && !acked
				})
			}
			if errors.Is(err, kerr.OffsetOutOfRange) && !straight { // a wrong move has cost it the first records
				continue
			}
			stuck := h.isStuck(scanned, folder{tp, id})
			for offset, value := range want {
				if _, has := got[offset]; !has && err == nil && (stuck || h.wasCompactedByBackup(scanned, folder{tp, id}, offset) || h.hidesFork(scanned, folder{tp, id}, offset)) {
					got[offset] = value
				}
			}
			if err != nil || !maps.Equal(got, want) {
				h.t.Errorf("%s on broker %d has %v (%v), but its leader %v", tp, id, got, err, want)
			}
		}
	}
	if got := h.committed(); straight && got < h.lastCommit {
		h.t.Errorf("the group had committed %d, and now has %d", h.lastCommit, got)
	}
	h.must(h.commit(h.serial + 1))
	if got := h.committed(); got != h.serial+1 {
		h.t.Errorf("the group commits %d, and then has %d", h.serial+1, got)
	}
}

// isStuck recognizes a limit of docs/recovery.md: a follower outside the ISR had yet to fetch the offset at
// which a restored backup has set its leader's epochs back.
func (h *history) isStuck(scanned logs, f folder) bool {
	state := h.state(f.TopicPartition)
	fell := scanned[folder{f.TopicPartition, state.Leader}].fell
	return h.wrongMove == restoredBackup && !slices.Contains(state.ISR, f.broker) && fell > 0 && scanned[f].end <= fell
}

// wasCompactedByBackup recognizes another: a restored backup's cleanup policy had removed an offset from a folder
// before the scan.
func (h *history) wasCompactedByBackup(scanned logs, f folder, offset int64) bool {
	return h.wrongMove == restoredBackup && f.Topic == changedTopic && scanned[f].hasGapAt(offset)
}

// hidesFork recognizes a third: a restored backup has used an offset again, and a follower has kept its own record
// there, which the cleaner has removed. Nothing else takes an acknowledged record from keyedTopic.
func (h *history) hidesFork(scanned logs, f folder, offset int64) bool {
	return h.wrongMove == restoredBackup && f.Topic == keyedTopic && scanned[f].hasGapAt(offset)
}

func (l log) hasGapAt(offset int64) bool {
	return l.start <= offset && offset < l.end && !slices.Contains(slices.Collect(maps.Values(l.served)), offset)
}
