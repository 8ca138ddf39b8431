package logdirs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/zkcontroller/zkcontroller/internal/base/filelock"
	"github.com/zkcontroller/zkcontroller/internal/base/platform"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// lockFile is the file that a broker, real or emulated, locks in each log directory.
const lockFile = ".lock"

// Lock locks the log directories until unlock is called or the process exits. It must
// precede opening any log, because recovery would truncate another process's write in progress.
// Unwritable directories are skipped; the broker marks them offline.
func Lock(dirs []string) (unlock func(), err error) {
	if err := CheckPlatform(dirs); err != nil {
		return nil, err
	}
	var held []*os.File
	unlock = func() {
		for _, f := range held {
			filelock.Close(f)
		}
	}
	for _, dir := range slicesx.SortedSet(dirs) {
		f, err := lockLogDir(dir)
		if errors.Is(err, filelock.ErrHeld) {
			unlock()
			return nil, fmt.Errorf("log.dirs: another process uses %s: it holds %s; stop it, or give this broker folders of its own", dir, filepath.Join(dir, lockFile))
		}
		if f != nil {
			held = append(held, f)
		}
	}
	return unlock, nil
}

// CheckPlatform refuses log directories on a system that cannot lock them.
func CheckPlatform(dirs []string) error {
	if len(dirs) == 0 {
		return nil
	}
	return platform.CheckDataFolder("log.dirs", "remove log.dirs and log.dir to keep the records in memory")
}

func lockLogDir(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, lockFile)
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	if err := filelock.TryLock(f); err != nil {
		filelock.Close(f)
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	return f, nil
}
