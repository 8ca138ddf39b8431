// Package durable writes files so that they survive a power cut.
//
// A rename can reach the disk before the contents of the file do, which leaves an empty file under the new name. So
// the file is synced before the rename, and its directory after it.
package durable

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// Replace creates or replaces a file. After a power cut, it has its old contents or the new ones.
func Replace(path string, data []byte, perm fs.FileMode) error {
	next := path + ".tmp"
	err := WriteFile(next, data, perm)
	if err == nil {
		err = Rename(next, path)
	}
	if err != nil {
		os.Remove(next)
	}
	return err
}

// WriteFile is os.WriteFile with a sync.
func WriteFile(path string, data []byte, perm fs.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, perm)
	if err != nil {
		return err
	}
	return WriteAndClose(f, data)
}

// WriteAndClose writes data to f, syncs it and closes it.
func WriteAndClose(f *os.File, data []byte) error {
	_, err := f.Write(data)
	if err == nil {
		err = sync(f)
	}
	return cmp.Or(err, f.Close())
}

// Rename is os.Rename with a sync of the new directory. The caller must have synced the file.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(to))
}

// SyncDir writes the entries of a directory to the disk, where the system and the directory's mode allow that.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err == nil {
		err = cmp.Or(sync(d), d.Close())
	}
	if runtime.GOOS == "windows" || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

var sync = (*os.File).Sync // tests watch it
