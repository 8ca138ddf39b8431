package recovery

import (
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/tools/recovery"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// This file counts what comes back. It reads whole logs, and none of what a scan makes of them.

// log is what a folder holds.
type log struct {
	base, start, end int64            // base is the first segment's
	committed        int64            // the saved high watermark
	fell             int64            // the last offset at which the leader epoch goes back, in the batches or in the checkpoint, or 0
	firstEpoch       int64            // the offset at which the checkpoint of epochs begins, or 0
	listed           bool             // in the checkpoint of high watermarks
	active           time.Time        // the last write of its broker
	served           map[string]int64 // the offsets of the values that neither a tombstone nor an abort marker follows
}

func (s *site) readLog(f folder) log {
	l, open := log{base: -1, served: map[string]int64{}}, map[int64]string{}
	var epoch int32
	segments := s.glob(s.logDir(f.broker), f.TopicPartition.String(), "*.log")
	epochs, _ := os.ReadFile(filepath.Join(s.logDir(f.broker), f.TopicPartition.String(), "leader-epoch-checkpoint")) // it may not exist
	for _, name := range segments {
		base, err := strconv.ParseInt(strings.TrimSuffix(filepath.Base(name), ".log"), 10, 64)
		s.must(err)
		if l.end = max(l.end, base); l.base < 0 {
			l.base = base
		}
		data, err := os.ReadFile(name)
		s.must(err)
		for b := range commitlog.Batches(data) {
			if b.LeaderEpoch() < epoch {
				l.fell = b.BaseOffset()
			} else if epochAt(epochs, b.BaseOffset()) < b.LeaderEpoch() { // a leader that is given an old epoch again forgets the later ones
				l.fell = b.LastOffset() + 1
			}
			epoch = b.LeaderEpoch()
			if l.end = b.LastOffset() + 1; b.Control() {
				if _, ok := b.Marker(); ok {
					delete(l.served, open[b.ProducerID()])
				}
				continue
			}
			records, err := b.Records()
			s.must(err)
			for _, r := range records {
				if r.Value == nil {
					delete(l.served, string(r.Key))
				} else {
					l.served[string(r.Value)], open[b.ProducerID()] = r.Offset, string(r.Value)
				}
			}
		}
	}
	starts, err := commitlog.ReadOffsets(filepath.Join(s.logDir(f.broker), commitlog.LogStartOffsetFile))
	s.must(err)
	l.start = max(l.base, starts[f.TopicPartition])
	if words := strings.Fields(string(epochs)); len(words) > 3 {
		l.firstEpoch, err = strconv.ParseInt(words[3], 10, 64)
		s.must(err)
	}
	return l
}

// epochAt returns the epoch that a checkpoint has for an offset, or the highest possible one if it has none.
func epochAt(checkpoint []byte, offset int64) int32 {
	found := int32(math.MaxInt32)
	for line := range strings.Lines(string(checkpoint)) {
		var epoch int32
		var start int64
		if n, _ := fmt.Sscan(line, &epoch, &start); n == 2 && start <= offset {
			found = epoch
		}
	}
	return found
}

// logs holds all folders as they were scanned.
type logs map[folder]log

func (h *history) readLogs() logs {
	all := logs{}
	for f := range h.onDisks() {
		l := h.readLog(f)
		marks, err := commitlog.ReadOffsets(filepath.Join(h.logDir(f.broker), commitlog.HighWatermarkFile))
		h.must(err)
		l.committed, l.listed = marks[f.TopicPartition]
		_, isStray := h.strays[f.broker][f.TopicPartition]
		l.listed = l.listed || !isStray // it is younger than the checkpoint
		for _, name := range h.datedFiles(f.broker) {
			info, err := os.Stat(name)
			h.must(err)
			if info.ModTime().After(l.active) {
				l.active = info.ModTime()
			}
		}
		all[f] = l
	}
	return all
}

func (all logs) of(tp kafka.TopicPartition) (some []log) {
	for f, l := range all {
		if f.TopicPartition == tp {
			some = append(some, l)
		}
	}
	return some
}

// The limits that docs/recovery.md names.
const (
	revivedBefore   = "limit: a replica had it again before the scan, or the deletion is on no disk"
	likeRetention   = "limit: no disk has a start inside a segment"
	unsavedStart    = "limit: no broker has saved the start, and build warns"
	looksLikeATopic = "limit: the folders look like a whole topic, and no backup shows more"
	ranToTheEnd     = "limit: a broker that ran until the loss still had the topic, and no backup shows more"
	untouched       = "limit: the deletion came after the backup, and has reached no disk"
	nothingRemoved  = "limit: no broker has removed a folder of the topic, and no backup shows more"
	onlyFolder      = "limit: without topic ids, the only folder of its partition"
)

// revivals has the kind of each thing that came back, and why that is allowed.
type revivals struct {
	*operator
	scanned logs
	result  *recovery.Result
	format  formats
	seen    map[string]bool
}

func (v revivals) note(kind string, tp kafka.TopicPartition, limit, detail string) {
	switch {
	case v.wasAskedAbout(tp):
		v.seen[kind+" return after a question"] = true
	case limit != "":
		v.seen[kind+" return, "+limit] = true
	default:
		v.t.Errorf("%s return unasked in %s: %s", kind, tp, detail)
	}
}

// checkRevivals requires that nothing deleted has come back, unless Build has asked or a limit applies. It
// looks at every replica in an ISR, since each may lead one day. It returns what it has seen.
func (o *operator) checkRevivals(scanned logs, result *recovery.Result, f formats) map[string]bool {
	v := revivals{o, scanned, result, f, map[string]bool{}}
	for _, p := range result.Partitions {
		tp := kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		v.checkTopic(tp, p)
		v.checkStart(tp, p)
		for _, id := range o.state(tp).ISR {
			if tp.Topic == keyedTopic {
				v.checkKeys(folder{tp, id})
			}
		}
	}
	for _, out := range result.LeftOut {
		v.seen["a folder is left out by "+out.By] = true
	}
	return v.seen
}

func (v revivals) checkKeys(f folder) {
	for value := range v.readLog(f).served {
		r, ok := v.removed[value]
		if !ok {
			continue
		}
		past := slicesx.Filter(v.scanned.of(r.tp), func(l log) bool { return l.end >= r.end })
		limit := ""
		if r.undone || len(past) == 0 || slices.ContainsFunc(past, func(l log) bool { _, has := l.served[value]; return has }) {
			limit = revivedBefore
		}
		v.note(r.kind, f.TopicPartition, limit, value+" on "+hostName(f.broker))
	}
}

// checkStart looks at the replicas that may lead before they have fetched.
func (v revivals) checkStart(tp kafka.TopicPartition, p recovery.Partition) {
	for _, id := range p.ISR {
		l := v.scanned[folder{tp, id}]
		for value, offset := range l.served {
			if !v.erased[value] || offset < l.start {
				continue
			}
			v.note("erased records", tp, v.limitOfErased(tp, value, offset), value+" on "+hostName(id))
		}
	}
}

// limitOfErased returns the limit that lets an erased record return, or "".
func (v revivals) limitOfErased(tp kafka.TopicPartition, value string, offset int64) string {
	some := func(matches func(log) bool) bool { return slices.ContainsFunc(v.scanned.of(tp), matches) }
	switch {
	case some(func(l log) bool { at, has := l.served[value]; return has && at < l.start }):
		return ""
	case some(func(l log) bool { return offset < l.start }):
		return likeRetention
	case v.format != current || !some(func(l log) bool { _, has := l.served[value]; return has && offset < l.firstEpoch }):
		return revivedBefore
	case slices.ContainsFunc(v.result.Warnings, func(w string) bool { return strings.Contains(w, tp.String()+" below offset") }):
		return unsavedStart
	}
	return ""
}

// checkTopic looks for a topic that was deleted, and for its records in a later one of the same name.
func (v revivals) checkTopic(tp kafka.TopicPartition, p recovery.Partition) {
	if tp.Topic != recreatedTopic {
		return
	}
	l := v.scanned[folder{tp, p.Leader}]
	hasRecords := slices.ContainsFunc(slices.Collect(maps.Keys(l.served)), func(value string) bool { return v.ofDeletedTopic[value] && l.served[value] >= l.start })
	if !v.topicDeleted && !hasRecords {
		return
	}
	limit, deleted := "", v.topicDeleted || v.hasOnlyOldFolders()
	switch {
	case v.topicReturned:
		limit = revivedBefore
	case v.knowsDeletion[v.backup]:
	case deleted && v.looksWhole():
		limit = looksLikeATopic
	case deleted && v.ranToTheEnd():
		limit = ranToTheEnd
	case deleted && v.backup != "" && v.isAsBackedUp():
		limit = untouched
	case deleted && v.removedAt[recreatedTopic].Before(v.deletedAt) && l.listed:
		limit = nothingRemoved
	case !v.topicDeleted && !v.version.AtLeast(kafka.V2_8IV1) && v.isAlone(tp):
		limit = onlyFolder
	}
	v.note("deleted topics", tp, limit, "on "+hostName(p.Leader))
}

// hasOnlyOldFolders reports whether recreatedTopic has reached no disk since it was created again. The disks then
// are those of a topic that was only deleted.
func (v revivals) hasOnlyOldFolders() bool {
	for f := range v.scanned {
		if f.Topic == recreatedTopic && !v.leftOver[f] {
			return false
		}
	}
	return true
}

// ranToTheEnd reports whether a broker that had recreatedTopic as a replica wrote within a checkpoint's interval of the last one.
func (v revivals) ranToTheEnd() bool {
	end := slices.MaxFunc(slices.Collect(maps.Values(v.scanned)), func(a, b log) int { return a.active.Compare(b.active) }).active
	for f, l := range v.scanned {
		if f.Topic == recreatedTopic && l.listed && end.Sub(l.active) <= 5*time.Second {
			return true
		}
	}
	return false
}

// isAsBackedUp reports whether the older backup has recreatedTopic, each of its in-sync replicas still has its folder,
// and no broker with a folder has run since.
func (v revivals) isAsBackedUp() bool {
	for f, l := range v.scanned {
		if _, ok := v.backedUp[f.TopicPartition]; f.Topic == recreatedTopic && (!ok || l.active.After(v.backedUpAt)) {
			return false
		}
	}
	for tp, state := range v.backedUp {
		isGone := func(id kafka.BrokerID) bool { _, ok := v.scanned[folder{tp, id}]; return !ok }
		if tp.Topic == recreatedTopic && slices.ContainsFunc(state.ISR, isGone) {
			return false
		}
	}
	return true
}

// isAlone reports whether no folder of a partition has records of the topic that exists.
func (v revivals) isAlone(tp kafka.TopicPartition) bool {
	return !slices.ContainsFunc(v.scanned.of(tp), func(l log) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(l.served)), func(value string) bool { return !v.ofDeletedTopic[value] })
	})
}

// looksWhole reports whether recreatedTopic has no hole and several folders of each partition.
func (v revivals) looksWhole() bool {
	var counts []int
	for n := range int32(mostPartitions) {
		counts = append(counts, len(v.scanned.of(kafka.TopicPartition{Topic: recreatedTopic, Partition: n})))
	}
	for len(counts) > 1 && counts[len(counts)-1] == 0 {
		counts = counts[:len(counts)-1]
	}
	return slices.Min(counts) > 1
}
