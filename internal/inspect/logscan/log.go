package logscan

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkpoints has what the log directory's checkpoints say of one log.
type checkpoints struct {
	flushed  int64 // the offsets below it
	hasStart bool
}

// readLog fills in r from its folder.
func (s *scanner) readLog(dir string, r *Replica, c checkpoints) error {
	entries, err := os.ReadDir(dir) // sorted, and offsets in names have a fixed width
	if err != nil {
		return err
	}
	var segments []segment
	var producers string
	var created int64 // of the last empty segment
	for _, e := range entries {
		number, suffix, _ := strings.Cut(e.Name(), ".")
		base, err := strconv.ParseInt(number, 10, 64)
		switch {
		case !replicaFile.MatchString(e.Name()):
			s.checkReplicaFile(r.Topic, filepath.Join(dir, e.Name()))
		case err != nil || base < 0:
		case suffix == "log", suffix == "log.swap" && (len(segments) == 0 || segments[len(segments)-1].base != base):
			// A compacted segment is a .swap file while those that it replaces are removed, the first one first.
			path := filepath.Join(dir, e.Name())
			info, err := os.Stat(path)
			if err != nil {
				return err
			}
			segments, r.Bytes = append(segments, segment{path, base, info.Size()}), r.Bytes+info.Size()
			if modified := info.ModTime().UnixMilli(); info.Size() > 0 {
				r.Modified = max(r.Modified, modified)
			} else {
				created = modified
			}
		case suffix == "snapshot":
			producers = filepath.Join(dir, e.Name())
		}
	}
	if len(segments) == 0 { // an emulated broker makes the first one with the first record
		created = modified(dir)
	}
	r.Modified, s.LastActive = cmp.Or(r.Modified, created), max(s.LastActive, r.Modified, created)
	if err := cmp.Or(readTopicID(dir, r), readEpochs(dir, r), s.readProducers(producers, r)); err != nil {
		return err
	}
	if len(segments) > 0 {
		if err := s.readSegments(segments, r, c); err != nil {
			return err
		}
	}
	r.End = max(r.End, r.Start)
	r.Cleaned = max(min(r.Cleaned, r.End), 0)
	if r.End > max(c.flushed, r.Start) && !s.Verify {
		s.Unverified++
	}
	if r.End < c.flushed {
		r.Damage = cmp.Or(r.Damage, fmt.Sprintf("%s ends at offset %d, but the broker had flushed it up to %d", dir, r.End, c.flushed))
	}
	return nil
}

// readSegments finds the ends of a log.
func (s *scanner) readSegments(segments []segment, r *Replica, c checkpoints) error {
	r.StartNotRaised = c.hasStart && r.Start <= segments[0].base
	r.StartRaised = r.Start > segments[0].base
	r.Start = max(r.Start, segments[0].base)
	from := len(segments) - 1
	for s.verifying && from > 0 && segments[from].base > c.flushed {
		from--
	}
	var t tail
	for ; len(t.last) == 0 && from >= 0; from-- { // the last segments can be empty
		t = tail{}
		swapped := false
		for i := from; i < len(segments); i++ {
			seg := segments[i]
			if swapped && seg.base < t.end { // the .swap file replaces it
				continue
			}
			swapped = seg.isSwap()
			if err := s.readTail(seg, i, &t); err != nil {
				return err
			}
			if t.invalid != "" {
				break // the broker drops all that follows
			}
		}
	}
	r.End = t.end
	if t.invalid != "" && t.end < c.flushed {
		r.Damage = cmp.Or(r.Damage, t.invalid)
	}
	if len(t.last) == 0 {
		for _, e := range r.Epochs {
			if r.End > 0 && e.Start <= r.End { // later ones are of records that were lost
				r.LastEpoch = e.Epoch
			}
		}
		return nil
	}
	if err := t.extend(segments); err != nil {
		return err
	}
	first, ok, err := s.readFirst(segments[0], r)
	if shown := t.cleaned(first, segments[0], r.Compacted); shown > r.Cleaned {
		r.Cleaned, r.Compacted = shown, true
	}
	if ok && first.lastOffset >= r.Cleaned {
		r.FirstBatch = &Batch{first.lastOffset, first.checksum}
	} else if ok && first.isWhole() && first.lastOffset < t.last[0].lastOffset {
		r.SparedBatches = append(r.SparedBatches, Batch{first.lastOffset, first.checksum})
	}
	highest := first.epoch
	for _, e := range t.last {
		r.LastEpoch, r.LastTime = e.epoch, e.time
		r.EpochFell, highest = r.EpochFell || 0 <= e.epoch && e.epoch < highest, max(highest, e.epoch)
		if e.lastOffset >= r.Cleaned {
			r.LastBatches = append(r.LastBatches, Batch{e.lastOffset, e.checksum})
		} else if e.isWhole() {
			r.SparedBatches = append(r.SparedBatches, Batch{e.lastOffset, e.checksum})
		}
	}
	return err
}

// readOptional returns nothing for a file that does not exist.
func readOptional(path string) ([]byte, error) {
	data, err := userfile.Read(path, userfile.Plan)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

func readTopicID(dir string, r *Replica) error {
	path := filepath.Join(dir, "partition.metadata")
	data, err := readOptional(path)
	if len(data) == 0 { // a crash may leave it empty
		return err
	}
	_, text, _ := strings.Cut(string(data), "topic_id:")
	if id, err := kafka.ParseTopicID(strings.TrimSpace(text)); err != nil {
		r.Damage = path + " has no valid topic id"
	} else if !id.IsZero() {
		r.TopicID = id.String()
	}
	return nil
}

// readEpochs reads a version, a count, and that many pairs of epoch and start offset.
func readEpochs(dir string, r *Replica) error {
	path := filepath.Join(dir, "leader-epoch-checkpoint")
	data, err := readOptional(path)
	words := strings.Fields(string(data))
	if len(words) == 0 {
		return err
	}
	valid := len(words) >= 2 && len(words)%2 == 0 && words[0] == "0" && words[1] == strconv.Itoa(len(words)/2-1)
	for i := 2; valid && i < len(words); i += 2 {
		epoch, err1 := strconv.ParseInt(words[i], 10, 32)
		start, err2 := strconv.ParseInt(words[i+1], 10, 64)
		valid = err1 == nil && err2 == nil && epoch >= 0 && start >= 0
		r.Epochs = append(r.Epochs, Epoch{int32(epoch), start})
	}
	if !valid {
		r.Epochs, r.Damage = nil, path+" is malformed"
	}
	return nil
}

// readProducers notes the ids and times in a producer snapshot. Like a broker, it skips a damaged one.
func (s *scanner) readProducers(path string, r *Replica) error {
	const checked, header, entry = 6, 10, 46 // after version and checksum; after the count
	const timeAt = 26                        // in an entry
	if path == "" {
		return nil
	}
	data, err := readOptional(path)
	if len(data) < header || binary.BigEndian.Uint32(data[2:]) != crc32.Checksum(data[checked:], castagnoli) {
		return err
	}
	for data = data[header:]; len(data) >= entry; data = data[entry:] {
		s.MaxProducerID = max(s.MaxProducerID, int64(binary.BigEndian.Uint64(data)))
		r.ProducerTime = max(r.ProducerTime, int64(binary.BigEndian.Uint64(data[timeAt:])))
	}
	return nil
}
