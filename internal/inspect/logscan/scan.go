// Package logscan summarizes the log directories of a stopped broker, real or emulated, for the
// recovery of a cluster that has lost ZooKeeper's data (docs/recovery.md).
//
// It opens files only for reading. Its cost does not grow with the number of records: it reads
// checkpoints, and of each log the first batch and those after the last index entry.
package logscan

import (
	"encoding/json"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const formatVersion = 1

// Scan describes all log directories of one broker. Its JSON form is the output of "recover scan".
type Scan struct {
	Version   int            `json:"scan"`
	Taken     time.Time      `json:"taken"`
	Broker    kafka.BrokerID `json:"broker"`
	ClusterID string         `json:"cluster_id"` // "" before Kafka 2.4
	LogDirs   []string       `json:"log_dirs"`
	// MaxProducerID is the highest id in the producer snapshots and the batches that were read, or -1.
	MaxProducerID int64     `json:"max_producer_id"`
	Replicas      []Replica `json:"replicas"`
	SetAside      []Folder  `json:"set_aside"`
	// Unverified counts the replicas with records that were not flushed, unless Options.Verify was set.
	Unverified int `json:"unverified,omitempty"`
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
	Topic string `json:"topic,omitempty"`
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
	if err := json.Unmarshal(propfile.Text(data), s); err != nil {
		return nil, err
	}
	return s, s.validate()
}

func (s *Scan) validate() error {
	switch {
	case s.Version > formatVersion:
		return fmt.Errorf("it has format %d, from a later release", s.Version)
	case s.Version < 1 || s.Broker < 0 || s.MaxProducerID < -1 || s.Replicas == nil:
		return errors.New("it lacks one of the fields scan, broker, max_producer_id and replicas")
	}
	for _, f := range s.SetAside {
		if m := setAside.FindStringSubmatch(f.Name); f.Kind != Foreign && (m == nil || f.Topic != m[1] || f.Kind != m[2]) {
			return fmt.Errorf("its entry for the folder %q is invalid", f.Name)
		}
	}
	seen := make(map[kafka.TopicPartition]bool, len(s.Replicas))
	for _, r := range s.Replicas {
		tp := r.TopicPartition()
		_, badID := kafka.ParseTopicID(r.TopicID)
		if seen[tp] || kafka.ValidTopicName(r.Topic) != "" || r.Partition < 0 || r.Start < 0 || r.End < r.Start || r.LastEpoch < -1 || r.TopicID != "" && badID != nil {
			return fmt.Errorf("its entry for %q is incomplete, invalid or repeated", tp)
		}
		seen[tp] = true
	}
	return nil
}
