//go:build !unix

package zkfiles

import (
	"errors"
	"os"
)

// lock always fails: it needs flock, whose locks end with the process. On Windows, Open refuses earlier.
func lock(path string) (*os.File, error) {
	return nil, errors.New("lock " + path + ": data on disk needs a Unix system; run the server in memory (without a data folder), or in a container")
}
