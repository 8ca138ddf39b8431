package snapshot

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/zkcontroller/zkcontroller/internal/base/durable"
)

// ErrOtherFile is returned if saving would destroy a file that is not a snapshot.
var ErrOtherFile = errors.New("it exists and is not a snapshot; name another file, or remove this one")

// CheckSave reports whether Save may write to path. If a snapshot is there, it returns the
// name under which Save keeps that one.
func CheckSave(path string) (earlier string, _ error) {
	path = resolved(path)
	if found, err := holdsSnapshot(path); !found {
		return "", err
	}
	earlier = path + ".old"
	_, err := holdsSnapshot(earlier)
	return earlier, err
}

func resolved(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return path
}

// holdsSnapshot fails for a file that has anything else in it.
func holdsSnapshot(path string) (bool, error) {
	switch info, err := os.Lstat(path); {
	case err != nil: // if it is not just missing, writing fails too
		return false, nil
	case !info.Mode().IsRegular():
		return false, fmt.Errorf("save %s: it exists and is not a regular file; name a file", path)
	case info.Size() == 0:
		return false, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return false, fmt.Errorf("save %s: cannot tell what it would replace: %w", path, errors.Unwrap(err))
	}
	defer f.Close()
	var h Header
	if in, err := plainText(f); err == nil {
		head, _ := in.Peek(in.Size())
		_ = json.NewDecoder(bytes.NewReader(head)).Decode(&h) // the version tells
	}
	if h.Version < 1 {
		return false, fmt.Errorf("save %s: %w", path, ErrOtherFile)
	}
	return true, nil
}

// replaceFile changes path in one step. If earlier is not "", the old file gets that name.
func replaceFile(path, earlier string, write func(io.Writer) error) error {
	path = resolved(path)
	f, err := os.CreateTemp(filepath.Dir(path), ".snapshot-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if earlier != "" {
		if err := os.Remove(earlier); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if os.Link(path, earlier) != nil { // without links, path is missing for a moment
			if err := os.Rename(path, earlier); err != nil {
				return err
			}
		}
	}
	return durable.Rename(f.Name(), path)
}
