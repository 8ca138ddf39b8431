package recovery

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var valuePattern = regexp.MustCompile(`<record \d+>`)

// glob lists files once the brokers are idle. A cleaner that wakes at the same virtual moment as the test
// would otherwise replace a segment between the listing and the read.
func (s *site) glob(elements ...string) []string {
	synctest.Wait()
	names, err := filepath.Glob(filepath.Join(elements...))
	s.must(err)
	return names
}

// onDisk returns the values in a folder's segments.
func (s *site) onDisk(f folder) map[string]bool {
	values := map[string]bool{}
	for _, name := range s.glob(s.logDir(f.broker), f.TopicPartition.String(), "*.log") {
		data, err := os.ReadFile(name)
		s.must(err)
		for _, value := range valuePattern.FindAllString(string(data), -1) {
			values[value] = true
		}
	}
	return values
}

// onDisks returns the values of all folders.
func (s *site) onDisks() map[folder]map[string]bool {
	all := map[folder]map[string]bool{}
	for _, id := range brokerIDs {
		for _, name := range s.glob(s.logDir(id), "*") {
			if tp, err := kafka.ParseTopicPartition(filepath.Base(name)); err == nil {
				all[folder{tp, id}] = s.onDisk(folder{tp, id})
			}
		}
	}
	return all
}

// formats is the message format of a history: one until a moment, and another from then on.
type formats struct {
	before, after byte
	change        time.Time
}

var current = formats{before: 2, after: 2}

func (f formats) String() string { return fmt.Sprintf("format v%d, then v%d", f.before, f.after) }

// scan writes a scan of each broker into dir. Emulated brokers keep only format v2, so for other
// formats it scans a copy of their disks with the same batches as old messages.
func (h *history) scan(dir string, f formats) (files []string) {
	for _, id := range brokerIDs {
		logDir, points := h.logDir(id), h.saveRecoveryPoints(id)
		if f != current {
			logDir = filepath.Join(dir, "converted", hostName(id))
			h.must(os.CopyFS(logDir, os.DirFS(h.logDir(id))))
			h.convertAll(id, logDir, f)
		}
		scan, err := logscan.Read(h.t.Context(), []string{logDir}, logscan.Options{Verify: true})
		h.must(err)
		h.must(os.Remove(points))
		for _, r := range scan.Replicas {
			r.FirstBatch, r.LastBatches = nil, r.LastBatches[max(0, len(r.LastBatches)-3):]
			h.tell("broker %d has %+v", id, r)
		}
		data, err := json.Marshal(scan)
		h.must(err)
		files = append(files, filepath.Join(dir, hostName(id)+".json"))
		h.must(os.WriteFile(files[len(files)-1], data, 0o600))
	}
	return files
}

// convertAll rewrites the copy of a broker's log directory. Only the cleaner's checkpoint, which Kafka writes
// and emulated brokers do not, shows that old messages were compacted.
func (h *history) convertAll(id kafka.BrokerID, copied string, f formats) {
	original, err := logscan.Read(h.t.Context(), []string{h.logDir(id)}, logscan.Options{Verify: true})
	h.must(err)
	cleaned := map[kafka.TopicPartition]int64{}
	for _, r := range original.Replicas {
		cleaned[r.TopicPartition()] = r.Cleaned
		var start int64
		if len(r.Epochs) > 0 {
			start = r.Epochs[0].Start
		}
		h.convert(filepath.Join(copied, r.TopicPartition().String()), f, start)
	}
	h.must(commitlog.WriteOffsets(filepath.Join(copied, "cleaner-offset-checkpoint"), cleaned))
	for _, name := range h.datedFiles(id) {
		info, err := os.Stat(name)
		h.must(err)
		h.must(os.Chtimes(copied+strings.TrimPrefix(name, h.logDir(id)), info.ModTime(), info.ModTime()))
	}
}

// convert rewrites a replica's folder. As in Kafka, only the batches after the last old message have epochs,
// and none begins before start.
func (h *history) convert(dir string, f formats, start int64) {
	var epochs []string
	epoch := int32(-1)
	for _, name := range h.glob(dir, "*.log") {
		data, err := os.ReadFile(name)
		h.must(err)
		var converted []byte
		for b := range commitlog.Batches(data) {
			magic := f.after
			if b.MaxTimestamp() < f.change.UnixMilli() {
				magic = f.before
			}
			if magic < 2 {
				converted, epochs, epoch = append(converted, oldMessage(b, magic)...), nil, -1
				continue
			}
			if converted = append(converted, b...); b.LeaderEpoch() != epoch {
				if b.BaseOffset() <= start {
					epochs = nil
				}
				epoch, epochs = b.LeaderEpoch(), append(epochs, fmt.Sprintln(b.LeaderEpoch(), max(b.BaseOffset(), start)))
			}
		}
		h.must(os.WriteFile(name, converted, 0o600))
	}
	for _, name := range h.glob(dir, "*index") {
		h.must(os.Remove(name))
	}
	text := fmt.Sprintf("0\n%d\n", len(epochs))
	for _, line := range epochs {
		text += line
	}
	h.must(os.WriteFile(filepath.Join(dir, "leader-epoch-checkpoint"), []byte(text), 0o600))
}

// oldMessage returns a message without a key, whose value is the records of a batch.
func oldMessage(b commitlog.Batch, magic byte) []byte {
	be, body := binary.BigEndian, []byte{magic, 0}
	if magic == 1 {
		body = be.AppendUint64(body, uint64(b.MaxTimestamp()))
	}
	value := b[commitlog.HeaderSize:]
	body = append(be.AppendUint32(be.AppendUint32(body, 1<<32-1), uint32(len(value))), value...)
	head := be.AppendUint32(be.AppendUint64(nil, uint64(b.LastOffset())), uint32(4+len(body)))
	return append(be.AppendUint32(head, crc32.ChecksumIEEE(body)), body...)
}
