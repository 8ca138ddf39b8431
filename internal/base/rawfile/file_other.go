//go:build !linux

package rawfile

import "os"

// File is an open file. It must be closed, and only once.
type File struct{ *os.File }

// Open opens an existing file with the flags of os.OpenFile.
func Open(path string, flag int) (File, error) {
	f, err := os.OpenFile(path, flag, 0)
	return File{f}, err
}

// Size returns the length of the file in bytes.
func (f File) Size() (int64, error) {
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}
