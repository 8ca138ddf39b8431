// Package userfile reads the files that users name, up to a limit for each kind of file.
//
// A wrong path may lead to a log segment or a device, which os.ReadFile would read until
// memory runs out.
package userfile

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// Kind is a kind of file. Its value is the largest size in bytes, far above that of real files.
type Kind int64

// The kinds of files.
const (
	Settings Kind = 4 << 20   // properties, YAML, JAAS, zoo.cfg, passwords
	Store    Kind = 16 << 20  // keys and certificates
	List     Kind = 64 << 20  // case files, patterns
	Plan     Kind = 512 << 20 // plans and sizes: 500 bytes for each of a million partitions
)

// Read returns the contents of a file, which may also be a pipe or a device.
// Every error is an *fs.PathError.
func Read(path string, kind Kind) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > int64(kind) {
		return nil, kind.exceeded(path)
	}
	return ReadAll(f, path, kind)
}

// ReadAll is like Read for a stream, which errors call name.
func ReadAll(r io.Reader, name string, kind Kind) ([]byte, error) {
	// io.ReadAll would join its pieces before the size can be checked, and so an endless stream would take twice the limit.
	var pieces [][]byte
	var last []byte
	for total := 0; ; {
		if len(last) == cap(last) {
			pieces, last = append(pieces, last), make([]byte, 0, min(max(total, 4<<10), 1<<20))
		}
		n, err := r.Read(last[len(last):cap(last)])
		last, total = last[:len(last)+n], total+n
		switch {
		case total > int(kind):
			return nil, kind.exceeded(name)
		case err == io.EOF:
			return bytes.Join(append(pieces, last), nil), nil
		case err != nil:
			return nil, err
		}
	}
}

// TooLargeError says that a file exceeds the limit of its kind.
type TooLargeError struct{ Kind Kind }

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("larger than %d MiB, the limit for this kind of file; check that it is the right one", e.Kind>>20)
}

func (k Kind) exceeded(name string) error {
	return &fs.PathError{Op: "read", Path: name, Err: &TooLargeError{k}}
}
