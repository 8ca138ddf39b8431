package commitlog

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sort"

	"github.com/zkcontroller/zkcontroller/internal/base/rawfile"
)

// A producer snapshot has the state of all producers after the batches below the offset in its
// name. It keeps what retention and compaction remove from the log. There is one at the base of each
// segment, and one at the end of a closed log.
//
// Kafka's format: a version, a CRC-32C of what follows it, a count, and the entries.
const (
	snapshotSuffix     = ".snapshot"
	snapshotVersion    = 1
	snapshotChecked    = 6 // where the checksum's range begins
	snapshotHeaderSize = 10
	snapshotEntrySize  = 46
)

// snapshotEntry is one producer in a snapshot, field by field.
type snapshotEntry struct {
	ProducerID       int64
	Epoch            int16
	LastSequence     int32
	LastOffset       int64 // -1 without a data batch
	OffsetDelta      int32
	Timestamp        int64
	CoordinatorEpoch int32
	TxnFirstOffset   int64 // -1 without an open transaction
}

func (d *disk) snapshotPath(at int64) string {
	return filepath.Join(d.dir, fmt.Sprintf("%020d%s", at, snapshotSuffix))
}

// encodeSnapshot returns the present state of the producers.
func (l *Log) encodeSnapshot() []byte {
	var entries []snapshotEntry
	for _, id := range slices.Sorted(maps.Keys(l.producers)) {
		p := l.producers[id]
		s := p.newest()
		entries = append(entries, snapshotEntry{id, p.epoch, s.last, s.lastOffset, s.delta, p.lastTime, p.coordinatorEpoch, l.txns.firstOffset(id)})
	}
	data, _ := binary.Append(make([]byte, snapshotHeaderSize), binary.BigEndian, entries) // they have a fixed size
	binary.BigEndian.PutUint16(data, snapshotVersion)
	binary.BigEndian.PutUint32(data[snapshotChecked:], uint32(len(entries)))
	binary.BigEndian.PutUint32(data[2:], crc32.Checksum(data[snapshotChecked:], castagnoli))
	return data
}

// decodeSnapshot returns the entries of the snapshot at an offset, or false if it is damaged.
func decodeSnapshot(data []byte, at int64) ([]snapshotEntry, bool) {
	if len(data) < snapshotHeaderSize || binary.BigEndian.Uint16(data) != snapshotVersion ||
		binary.BigEndian.Uint32(data[2:]) != crc32.Checksum(data[snapshotChecked:], castagnoli) {
		return nil, false
	}
	count, body := int64(binary.BigEndian.Uint32(data[snapshotChecked:])), data[snapshotHeaderSize:]
	if count*snapshotEntrySize != int64(len(body)) {
		return nil, false
	}
	entries := make([]snapshotEntry, count)
	if _, err := binary.Decode(body, binary.BigEndian, entries); err != nil {
		return nil, false
	}
	return entries, !slices.ContainsFunc(entries, func(e snapshotEntry) bool {
		return e.ProducerID < 0 || e.LastOffset >= at || e.TxnFirstOffset >= at
	})
}

// readSnapshot returns the snapshot at an offset. A damaged one is removed, as Kafka does, and an
// older one or the batches stand in for it.
func (d *disk) readSnapshot(at int64) (entries []snapshotEntry, ok bool, err error) {
	data, err := rawfile.Read(d.snapshotPath(at))
	if err != nil && !os.IsNotExist(err) {
		return nil, false, &StorageError{"read", d.snapshotPath(at), err}
	}
	if entries, ok = decodeSnapshot(data, at); ok {
		return entries, true, nil
	}
	return nil, false, d.dropSnapshots(func(x int64) bool { return x == at })
}

// takeSnapshot writes the snapshot for the log's end, with the producers of a log that ends there too.
// A log that never had a producer needs none. Without a file handle it is left out, and an older one
// or the batches stand in for it.
func (l *Log) takeSnapshot(of *Log, sync bool) error {
	d := l.disk
	if d == nil || len(of.producers) == 0 && len(d.snapshots) == 0 || slices.Contains(d.snapshots, l.end) {
		return nil
	}
	if err := writeFile(d.snapshotPath(l.end), of.encodeSnapshot(), sync); OutOfHandles(err) {
		return nil
	} else if err != nil {
		return l.fail(err)
	}
	d.snapshots = append(d.snapshots, l.end)
	return l.pruneSnapshots()
}

// pruneSnapshots keeps the snapshots at the bases of segments, and the newest one within the log.
func (l *Log) pruneSnapshots() error {
	d := l.disk
	if d == nil || len(d.snapshots) == 0 {
		return nil
	}
	err := d.dropSnapshots(func(at int64) bool { return at > l.end || len(l.segments) == 0 || at < l.segments[0].base })
	if err == nil && len(d.snapshots) > 1 {
		newest := slices.Max(d.snapshots)
		err = d.dropSnapshots(func(at int64) bool {
			i := sort.Search(len(l.segments), func(i int) bool { return l.segments[i].base >= at })
			return at != newest && (i == len(l.segments) || l.segments[i].base != at)
		})
	}
	if err != nil {
		return l.fail(err)
	}
	return nil
}

// dropSnapshots removes the unwanted snapshots. It does nothing for a log in memory.
func (d *disk) dropSnapshots(unwanted func(at int64) bool) (err error) {
	if d == nil {
		return nil
	}
	d.snapshots = slices.DeleteFunc(d.snapshots, func(at int64) bool {
		if err != nil || !unwanted(at) {
			return false
		}
		err = removeFile(d.snapshotPath(at))
		return err == nil
	})
	return err
}
