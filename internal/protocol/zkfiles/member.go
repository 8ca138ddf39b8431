package zkfiles

import (
	"fmt"
	"os"
	"path/filepath"
)

// epochName is the file in which a member of an ensemble keeps the epoch that it
// follows. A standalone server has none.
const epochName = "currentEpoch"

// OfMember reports whether a member of an ensemble was the last to use the folder.
// Its zxids mean the same transactions on every member, and what a standalone
// server writes would contradict them once the folder goes back.
func (s *Store) OfMember() bool { return s.member }

// lastUsedByMember compares the epoch with the lock file. A newer lock file means
// that a release without this check has continued the data, which must still open.
func lastUsedByMember(dir string) bool {
	epoch, err := os.Stat(filepath.Join(dir, epochName))
	if err != nil {
		return false
	}
	lock, err := os.Stat(filepath.Join(dir, lockName))
	return err != nil || lock.Size() == 0 || lock.ModTime().Before(epoch.ModTime())
}

// disown empties a lock file, so that a refused or failed start does not count
// as having continued the data.
func disown(lock *os.File) error {
	if err := lock.Truncate(0); err != nil {
		return fmt.Errorf("lock ZooKeeper's data: %w", err)
	}
	return nil
}
