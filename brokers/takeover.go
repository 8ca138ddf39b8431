package brokers

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/zkcontroller/zkcontroller/brokers/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Marker files that a real broker trusts at startup. They become stale once another program
// writes to the directory, and are safe to remove.
const (
	cleanShutdownFile = ".kafka_cleanshutdown"      // nothing has to be checked
	cleanerFile       = "cleaner-offset-checkpoint" // what is below is compacted
)

// metadataLogFolder holds the KRaft log of a broker in migration. It is not a replica.
const metadataLogFolder = "__cluster_metadata-0"

// Folders of partitions that are deleted, or copied from another log directory:
// TOPIC-N.ID-delete and TOPIC-N.ID-future.
var (
	deletedFolder = regexp.MustCompile(`\.[0-9a-f]{32}-delete$`)
	futureFolder  = regexp.MustCompile(`^(.+)\.[0-9a-f]{32}-future$`)
)

// dropMarks durably removes the named marker files.
func dropMarks(dir string, names ...string) error {
	removed := false
	for _, name := range names {
		path := filepath.Join(dir, name)
		err := os.Remove(path)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return &commitlog.StorageError{Op: "remove", Path: path, Err: err}
		}
		removed = removed || err == nil
	}
	if !removed {
		return nil
	}
	// A power cut must not bring a mark back beside a torn batch.
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}

// finishDeletion reports whether name is the folder of a deleted partition, and removes it if so.
func finishDeletion(dir, name string) (bool, error) {
	if !deletedFolder.MatchString(name) {
		return false, nil
	}
	path := filepath.Join(dir, name)
	if err := os.RemoveAll(path); err != nil {
		return true, &commitlog.StorageError{Op: "remove", Path: path, Err: err}
	}
	return true, nil
}

// noteCopy remembers a future replica's folder, to delete it with its partition.
func (b *Broker) noteCopy(dir, name string) {
	m := futureFolder.FindStringSubmatch(name)
	if m == nil {
		return
	}
	if tp, err := kafka.ParseTopicPartition(m[1]); err == nil {
		if b.copies == nil {
			b.copies = map[kafka.TopicPartition]string{}
		}
		b.copies[tp] = filepath.Join(dir, name)
	}
}

// TwiceError reports that two log directories contain the same partition.
type TwiceError struct {
	Partition kafka.TopicPartition
	Dirs      [2]string
}

// Error names both, and the remedy.
func (e *TwiceError) Error() string {
	return fmt.Sprintf("log.dirs: partition %s is in %s and in %s; move the folder that is out of date elsewhere", e.Partition, e.Dirs[0], e.Dirs[1])
}
