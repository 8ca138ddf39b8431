package brokers

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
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
	return syncPath(dir)
}

// finishDeletion reports whether name is the folder of a deleted partition, and removes it if so.
func finishDeletion(dir, name string) (bool, error) {
	if !strings.HasSuffix(name, deleteSuffix) || !deletedFolder.MatchString(name) {
		return false, nil
	}
	path := filepath.Join(dir, name)
	if err := os.RemoveAll(path); err != nil {
		return true, &commitlog.StorageError{Op: "remove", Path: path, Err: err}
	}
	return true, nil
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
