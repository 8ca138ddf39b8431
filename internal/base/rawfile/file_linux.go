package rawfile

import (
	"io"
	"os"
	"syscall"
)

// File is an open file. It must be closed, and only once.
type File struct {
	fd   int
	path string
}

// Open opens an existing file with the flags of os.OpenFile.
func Open(path string, flag int) (File, error) {
	fd, err := retry("open", path, func() (int, error) { return syscall.Open(path, flag|syscall.O_CLOEXEC, 0) })
	return File{fd, path}, err
}

// Read implements io.Reader.
func (f File) Read(b []byte) (int, error) {
	n, err := retry("read", f.path, func() (int, error) { return syscall.Read(f.fd, b) })
	if err != nil {
		return 0, err
	}
	if n == 0 && len(b) > 0 {
		return 0, io.EOF
	}
	return n, nil
}

// Size returns the length of the file in bytes.
func (f File) Size() (int64, error) {
	var st syscall.Stat_t
	_, err := retry("stat", f.path, func() (int, error) { return 0, syscall.Fstat(f.fd, &st) })
	return st.Size, err
}

// Close closes the file.
func (f File) Close() error { return syscall.Close(f.fd) }

// retry repeats a call that a signal has interrupted, and words its error as package os does.
func retry(op, path string, call func() (int, error)) (int, error) {
	for {
		n, err := call()
		if err == nil {
			return n, nil
		}
		if err != syscall.EINTR {
			return n, &os.PathError{Op: op, Path: path, Err: err}
		}
	}
}
