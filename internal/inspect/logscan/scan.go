// Package logscan summarizes the log directories of a stopped broker, real or emulated, for the
// recovery of a cluster that has lost ZooKeeper's data (docs/recovery.md).
//
// It opens files only for reading. Its cost does not grow with the number of records: it reads
// checkpoints, and of each log the first batch, those after the last index entry, and the headers
// of a few before them.
package logscan

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const formatVersion = 1

// Revisions count the additions to the format. In an earlier scan, the zero value of an added field
// means that it is unknown.
const (
	// RevisionChecksums added high watermarks, checksums, sizes, the host, the log directory of each
	// folder, and the list of unknown files.
	RevisionChecksums = 2
	// RevisionDeletions added LastActive, Modified, Cleaned, SparedBatches, StartRaised and Unlisted.
	RevisionDeletions = 3
	Revision          = RevisionDeletions
)

// Scan describes all log directories of one broker. Its JSON form is the output of "recover scan".
type Scan struct {
	Version   int            `json:"scan"`
	Revision  int            `json:"revision"`
	Taken     time.Time      `json:"taken"`
	Host      string         `json:"host,omitempty"`
	Broker    kafka.BrokerID `json:"broker"`
	ClusterID string         `json:"cluster_id"` // "" before Kafka 2.4
	LogDirs   []string       `json:"log_dirs"`
	// MaxProducerID is the highest id in the producer snapshots and the batches that were read, or -1.
	MaxProducerID int64     `json:"max_producer_id"`
	Replicas      []Replica `json:"replicas"`
	SetAside      []Folder  `json:"set_aside"`
	Unknown       []Unknown `json:"unknown,omitempty"`
	// Unverified counts the replicas with records that were not flushed, unless Options.Verify was set.
	Unverified int `json:"unverified,omitempty"`
	// LastActive is when the broker last wrote a segment or its high watermarks, in milliseconds by its own
	// clock. It saves other checkpoints also while it has no replicas, as on an empty ZooKeeper.
	LastActive int64 `json:"last_active,omitempty"`
	// RecoveryPointsSaved is when the broker last wrote that checkpoint, and it has removed no replica since.
	// It is 0 if a log directory does not show that.
	RecoveryPointsSaved int64 `json:"recovery_points_saved,omitempty"`
}

// Replica describes one partition's folder.
type Replica struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	TopicID   string `json:"topic_id,omitempty"` // from Kafka 2.8 on
	Start     int64  `json:"start"`
	End       int64  `json:"end"` // as the broker will have it once it has cut off a torn write
	// LastEpoch is the leader epoch of the last batch, or -1. If all batches were deleted, it is the
	// last of Epochs that begins by End.
	LastEpoch int32   `json:"last_epoch"`
	Epochs    []Epoch `json:"epochs,omitempty"`
	// FirstTime and LastTime are the timestamps of the first and last batch in milliseconds, or 0.
	FirstTime int64  `json:"first_time,omitempty"`
	LastTime  int64  `json:"last_time,omitempty"`
	Compacted bool   `json:"compacted,omitempty"` // the log cleaner has worked on it
	Damage    string `json:"damage,omitempty"`    // what is wrong, other than a torn write

	LogDir int   `json:"log_dir,omitempty"` // an index into Scan.LogDirs
	Bytes  int64 `json:"bytes,omitempty"`   // of the segments
	// HighWatermark is the last checkpoint's, so later records may have been committed too.
	HighWatermark int64 `json:"high_watermark,omitempty"`
	// FirstBatch and LastBatches leave out batches that the log cleaner may have rewritten. The latter
	// follow each other without a gap, up to End.
	FirstBatch  *Batch  `json:"first_batch,omitempty"`
	LastBatches []Batch `json:"last_batches,omitempty"`
	// ProducerTime is the latest timestamp in the producer snapshot, or 0. It dates a log whose batches were all deleted.
	ProducerTime int64 `json:"producer_time,omitempty"`
	// EpochFell says that a batch has a lower leader epoch than an earlier one.
	EpochFell bool `json:"epoch_fell,omitempty"`
	// StartNotRaised says that log-start-offset-checkpoint has an offset that is not above the first
	// segment's. Kafka writes such an entry only for a log with tiered storage.
	StartNotRaised bool `json:"start_not_raised,omitempty"`

	// Modified is when the broker last appended to the log, or else made its empty segment. Unlike
	// LastTime, it is by the broker's clock. A copy that does not preserve file times makes it later.
	Modified int64 `json:"modified,omitempty"`
	// Cleaned is the offset below which the log cleaner may have removed records, here or on the broker
	// from which they were fetched.
	Cleaned int64 `json:"cleaned,omitempty"`
	// SparedBatches are those at the ends of the log that are below Cleaned and still have all their records.
	// The cleaner copies such a batch unchanged, so its checksum still identifies it.
	SparedBatches []Batch `json:"spared_batches,omitempty"`
	// StartRaised says that Start is above the first segment's offset. Retention removes whole segments,
	// so this comes from DeleteRecords, or from a leader's start.
	StartRaised bool `json:"start_raised,omitempty"`
	// Unlisted says that the broker has saved high watermarks since Modified, but none for this log.
	// Kafka saves them only for the replicas that a controller has assigned to it.
	Unlisted bool `json:"unlisted,omitempty"`
}

// Batch identifies a batch, or a message of format v0 or v1, by its last offset and its checksum.
type Batch struct {
	Offset   int64
	Checksum uint32
}

// MarshalText gives OFFSET:CHECKSUM, because batches are most of a scan.
func (b Batch) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%d:%08x", b.Offset, b.Checksum), nil
}

// UnmarshalText reads what MarshalText writes.
func (b *Batch) UnmarshalText(text []byte) error {
	first, second, _ := strings.Cut(string(text), ":")
	offset, err1 := strconv.ParseInt(first, 10, 64)
	checksum, err2 := strconv.ParseUint(second, 16, 32)
	if err1 != nil || err2 != nil {
		return fmt.Errorf("%q is not an offset and a checksum", text)
	}
	*b = Batch{offset, uint32(checksum)}
	return nil
}

// Epoch is an entry of leader-epoch-checkpoint.
type Epoch struct {
	Epoch int32 `json:"epoch"`
	Start int64 `json:"start"`
}

// Folder is a folder in a log directory that is not a replica.
type Folder struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
	// Topic is set unless the kind is Foreign.
	Topic  string `json:"topic,omitempty"`
	LogDir int    `json:"log_dir,omitempty"` // an index into Scan.LogDirs
	// HasRecords says that the folder has a segment that is not empty, or could not be searched to its end.
	HasRecords bool `json:"has_records,omitempty"`
}

// Unknown stands for the files of one kind that Apache Kafka does not write, and that could hold or
// govern records.
type Unknown struct {
	Name  string `json:"name"` // with * in place of a segment's offset
	Path  string `json:"path"` // of the first one
	Count int    `json:"count"`
}

// The kinds of Folder. The first three are the suffixes of Kafka's names.
const (
	Deleted = "delete"
	Future  = "future" // a copy on its way from another log directory
	Stray   = "stray"
	Foreign = "foreign"
)

// TopicPartition returns the replica's partition.
func (r *Replica) TopicPartition() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: r.Topic, Partition: r.Partition}
}

// UnmarshalJSON makes absent numbers invalid. As zeros, they would make another replica the leader.
func (r *Replica) UnmarshalJSON(data []byte) error {
	type fields Replica
	*r = Replica{Partition: -1, Start: -1, End: -1, LastEpoch: -2}
	return json.Unmarshal(data, (*fields)(r))
}

// Open reads a file that holds a Scan.
func Open(path string) (*Scan, error) {
	data, err := userfile.Read(path, userfile.Plan)
	if errors.Is(err, syscall.EISDIR) {
		return nil, fmt.Errorf("%s is a folder; give the file that \"recover scan %[1]s\" prints", path)
	} else if err != nil {
		return nil, err
	}
	s, err := parse(data)
	if len(data) == 0 { // the shell has made the file
		return nil, fmt.Errorf("%s is empty, as when recover scan has failed; scan that broker again, and read its message", path)
	} else if err != nil {
		return nil, fmt.Errorf("%s is not the whole output of recover scan: %w; scan that broker again", path, err)
	}
	return s, nil
}

func parse(data []byte) (*Scan, error) {
	s := &Scan{Broker: -1, MaxProducerID: -2}
	if err := json.Unmarshal(withoutTerminalText(propfile.Text(data)), s); err != nil {
		return nil, err
	}
	return s, s.validate()
}

// withoutTerminalText returns the line that has the scan, if there is exactly one. A terminal, as
// with "ssh -t", adds password prompts and standard error to the output.
func withoutTerminalText(data []byte) []byte {
	start := []byte(`{"scan":`)
	if bytes.Count(data, start) != 1 {
		return data
	}
	line, _, _ := bytes.Cut(data[bytes.Index(data, start):], []byte("\n"))
	if !json.Valid(line) {
		return data
	}
	return line
}

func (s *Scan) validate() error {
	switch {
	case s.Version > formatVersion:
		return fmt.Errorf("it has format %d, from a later release", s.Version)
	case s.Version < 1 || s.Broker < 0 || s.MaxProducerID < -1 || s.Replicas == nil:
		return errors.New("it lacks one of the fields scan, broker, max_producer_id and replicas")
	}
	for _, f := range s.SetAside {
		m := setAside.FindStringSubmatch(f.Name)
		matchesName := m != nil && f.Topic == m[1] && f.Kind == m[2]
		validName := f.Kind == Foreign || matchesName
		if !validName || !s.hasLogDir(f.LogDir) {
			return fmt.Errorf("its entry for the folder %q is invalid", f.Name)
		}
	}
	seen := make(map[kafka.TopicPartition]bool, len(s.Replicas))
	for _, r := range s.Replicas {
		tp := r.TopicPartition()
		_, idErr := kafka.ParseTopicID(r.TopicID)
		badID := r.TopicID != "" && idErr != nil
		badName := kafka.ValidTopicName(r.Topic) != "" || r.Partition < 0
		badOffsets := r.Start < 0 || r.End < r.Start
		sorted := slices.IsSortedFunc(r.LastBatches, func(a, b Batch) int { return cmp.Compare(a.Offset, b.Offset) })
		if seen[tp] || badID || badName || badOffsets || r.LastEpoch < -1 || !s.hasLogDir(r.LogDir) || !sorted {
			return fmt.Errorf("its entry for %q is incomplete, invalid or repeated", tp)
		}
		seen[tp] = true
	}
	return nil
}

func (s *Scan) hasLogDir(i int) bool {
	return s.Revision < RevisionChecksums || 0 <= i && i < len(s.LogDirs)
}
