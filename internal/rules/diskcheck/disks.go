package diskcheck

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Disks is what a broker's answer to DescribeLogDirs says about its replicas. The guard, doctor, the rehearsal and
// "elect unclean" all judge by it. Nil stands for a broker that has not told, which may have any replica, with records.
type Disks struct {
	failedDirs []string
	replicas   map[kafka.TopicPartition]replica
}

type replica struct {
	hasFolder  bool
	size       int64 // of that folder
	hasRecords bool  // also in a future log
}

// NewDisks returns the disks of a broker that lists no replica yet.
func NewDisks(failedDirs []string) *Disks {
	return &Disks{failedDirs: slices.Sorted(slices.Values(failedDirs)), replicas: map[kafka.TopicPartition]replica{}}
}

// CheckDir returns an error unless the code with which a broker describes a log directory says that it works, or has
// failed. From Kafka 3.3 on, a healthy one gets UNKNOWN_SERVER_ERROR if Java finds no mount point for it, as in a chroot,
// and then lists no replica. Such an answer shows as little as a denial.
func CheckDir(path string, code kafka.ErrorCode) error {
	if code == kafka.NoError || code == kafka.KafkaStorageError {
		return nil
	}
	return fmt.Errorf("answers DescribeLogDirs with %v for %q", code, path)
}

// DisksOf returns the disks that a response describes, or nil and why it shows nothing.
func DisksOf(dirs []kmsg.DescribeLogDirsResponseDir) (*Disks, error) {
	if len(dirs) == 0 { // how Kafka refuses before version 3
		return nil, errors.New("denies DescribeLogDirs")
	}
	var failed []string
	for _, dir := range dirs {
		code := kafka.ErrorCode(dir.ErrorCode)
		if err := CheckDir(dir.Dir, code); err != nil {
			return nil, err
		}
		if code == kafka.KafkaStorageError {
			failed = append(failed, dir.Dir)
		}
	}
	d := NewDisks(failed)
	for _, dir := range dirs {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				d.Add(kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}, p.Size, p.IsFuture)
			}
		}
	}
	return d, nil
}

// Add notes a log. A future log, which a move between log directories is filling, is no folder to lead from, but its
// records count.
func (d *Disks) Add(tp kafka.TopicPartition, size int64, future bool) {
	r := d.replicas[tp]
	r.hasRecords = r.hasRecords || size != 0
	if !future {
		r.hasFolder, r.size = true, size
	}
	d.replicas[tp] = r
}

// FailedDirs returns the log directories that are offline, sorted. Each may hold any replica that is not listed.
func (d *Disks) FailedDirs() []string {
	if d == nil {
		return nil
	}
	return d.failedDirs
}

// Size returns the bytes in a replica's folder, and whether the broker lists one.
func (d *Disks) Size(tp kafka.TopicPartition) (size int64, listed bool) {
	if d == nil {
		return 0, false
	}
	return d.replicas[tp].size, d.replicas[tp].hasFolder
}

// LacksFolder reports whether the broker has no folder from which it could lead tp now.
func (d *Disks) LacksFolder(tp kafka.TopicPartition) bool {
	return d != nil && !d.replicas[tp].hasFolder
}

// HasLost reports whether the broker lacks the folder, and no failed log directory can hold it.
func (d *Disks) HasLost(tp kafka.TopicPartition) bool {
	return d.LacksFolder(tp) && len(d.failedDirs) == 0
}

// MayHaveRecords is false only if the broker certainly has no records of tp.
func (d *Disks) MayHaveRecords(tp kafka.TopicPartition) bool {
	if d == nil {
		return true
	}
	mayBeHidden := d.LacksFolder(tp) && len(d.failedDirs) > 0
	return d.replicas[tp].hasRecords || mayBeHidden
}

// Answer returns the answer of broker id to the guard's question about some partitions.
func (d *Disks) Answer(id kafka.BrokerID, q DiskQuestion, about []kafka.TopicPartition) DiskAnswer {
	lacks := d.LacksFolder
	if q == WhichLackRecords {
		lacks = func(tp kafka.TopicPartition) bool { return !d.MayHaveRecords(tp) }
	}
	return DiskAnswer{Broker: id, Lacking: slicesx.Filter(about, lacks), FailedDirs: d.FailedDirs()}
}
