package eventlog

import (
	"errors"
	"fmt"
	"os"

	"github.com/zkcontroller/zkcontroller/internal/base/filelock"
	"github.com/zkcontroller/zkcontroller/internal/base/platform"
)

// rotatingFile appends to a file. If max is set, it renames the file to FILE.1 at that size and begins it anew.
// Other writers, also in other processes, may do the same with the same file.
type rotatingFile struct {
	*os.File
	max int64
}

// CheckRotation refuses a maximum size on a system that cannot rename an open file.
func CheckRotation(maxSize int64) error {
	if maxSize <= 0 {
		return nil
	}
	return platform.CheckDataFolder("--event-log-max", "leave the flag out")
}

func openRotating(path string, maxSize int64) (*rotatingFile, error) {
	if err := CheckRotation(maxSize); err != nil {
		return nil, err
	}
	if info, err := os.Lstat(path); maxSize > 0 && err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s: --event-log-max renames the file, so it must be a regular one; give another path", path)
	}
	if err := CheckAppend(path); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, appendFlags, 0o600) // it has the payloads of znodes
	return &rotatingFile{f, maxSize}, err
}

const appendFlags = os.O_CREATE | os.O_APPEND | os.O_WRONLY

// Close also releases the lock of a rotation.
func (f *rotatingFile) Close() error { return filelock.Close(f.File) }

// rotate moves on to a new file if this one is full or was renamed, and reports whether it did.
func (f *rotatingFile) rotate() (bool, error) {
	if f.max <= 0 {
		return false, nil
	}
	open, err := f.Stat()
	if err != nil {
		return false, err
	}
	current := func() bool {
		named, err := os.Stat(f.Name())
		return err == nil && os.SameFile(open, named)
	}
	// The lock keeps a second writer from renaming the new file over the full one. Close releases it.
	if current() && (open.Size() < f.max || errors.Is(filelock.TryLock(f.File), filelock.ErrHeld)) {
		return false, nil
	}
	if current() {
		if err := os.Rename(f.Name(), f.Name()+".1"); err != nil {
			return false, err
		}
	}
	next, err := os.OpenFile(f.Name(), appendFlags, open.Mode().Perm())
	if err != nil {
		return false, err
	}
	err, f.File = f.Close(), next
	return true, err
}

// endsMidLine reports whether an earlier writer left half a line in f.
func endsMidLine(f *os.File) bool {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return false
	}
	in, err := os.Open(f.Name())
	if err != nil {
		return false
	}
	defer filelock.Close(in)
	var last [1]byte
	_, err = in.ReadAt(last[:], info.Size()-1)
	return err == nil && last[0] != '\n'
}
