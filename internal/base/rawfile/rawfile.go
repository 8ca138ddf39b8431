// Package rawfile reads regular files with as few system calls as possible.
//
// Package os offers each file that it opens to the network poller, which costs five calls and is
// most of the time that a small file takes. A broker reads several for each of its partitions.
package rawfile

import (
	"io"
	"os"
	"slices"
)

// Read is like os.ReadFile, for files that are mostly small.
func Read(path string) ([]byte, error) {
	f, err := Open(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data := make([]byte, 0, 128)
	for {
		n, err := f.Read(data[len(data):cap(data)])
		if data = data[:len(data)+n]; err == io.EOF {
			return data, nil
		} else if err != nil {
			return nil, err
		}
		if len(data) == cap(data) {
			data = slices.Grow(data, 4*len(data))
		}
	}
}
