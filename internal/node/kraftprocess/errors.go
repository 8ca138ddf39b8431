package kraftprocess

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// Reasons for a failure, to be tested with errors.Is.
var (
	ErrJava      = errors.New("no usable Java")
	ErrKafka     = errors.New("no Kafka 3.9")
	ErrPortInUse = errors.New("port in use")
	ErrNoSpace   = errors.New("no room on disk")
	ErrOutOfHeap = errors.New("out of heap")
	ErrResources = errors.New("out of memory, threads or file descriptors")
	ErrKilled    = errors.New("killed")  // by somebody else
	ErrStopped   = errors.New("stopped") // by Stop or Kill
)

// ExitError describes the end of a child process.
type ExitError struct {
	Reason error // one of the errors above, or nil if Kafka gave up for another reason
	Entry  Entry // the log entry that best explains the end, if any
	text   string
}

func (e *ExitError) Error() string { return e.text }
func (e *ExitError) Unwrap() error { return e.Reason }

func noSpace(dir string) error {
	return fmt.Errorf("%w in %s: free some space or use a folder on another disk", ErrNoSpace, dir)
}

func portInUse(addr string) error {
	return fmt.Errorf("%w: %s: stop the program that listens there or use another port", ErrPortInUse, addr)
}

func diskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// isFull reports whether a small file no longer fits into dir. Kafka ignores
// some failed writes and ends later, with another error.
func isFull(dir string) bool {
	probe := filepath.Join(dir, "probe")
	defer os.Remove(probe)
	return diskFull(os.WriteFile(probe, make([]byte, 64<<10), 0o600))
}

// fileError explains a failed write below dir.
func fileError(dir string, err error) error {
	if diskFull(err) {
		return noSpace(dir)
	}
	return fmt.Errorf("write the KRaft controller's files: %w", err)
}
