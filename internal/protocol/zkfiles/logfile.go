package zkfiles

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

const (
	logMagic   = 0x5a4b4c47 // ZKLG
	snapMagic  = 0x5a4b534e // ZKSN
	version    = 2
	headerSize = 16
	// preallocated is the step by which a log grows. The zeros after the last entry mark the
	// end; they are sparse and take no disk space.
	preallocated = 64 << 20
)

func appendHeader(b []byte, magic int32, dbid int64) []byte {
	return zkwire.AppendInt64(zkwire.AppendInt32(zkwire.AppendInt32(b, magic), version), dbid)
}

// logFile is the log that is written to; the zero value is none.
type logFile struct {
	f       *os.File
	size    int64 // bytes of header and entries
	reached int64 // the file's size with its zeros
}

// makeLog creates the file of the log whose first transaction is zxid.
func makeLog(dir string, zxid int64) (*os.File, error) {
	path := filepath.Join(dir, fileName(logPrefix, zxid))
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fileMode)
	if err != nil {
		return nil, fmt.Errorf("begin a log: %w", err)
	}
	return f, nil
}

// begin writes the header to f, a new file in dir, and makes it the current log.
func (l *logFile) begin(f, dir *os.File, sync bool) error {
	// The header is on disk before the file grows: Apache does not start on a
	// log that begins with zeros.
	_, err := f.WriteAt(appendHeader(nil, logMagic, 0), 0)
	if err == nil && sync {
		err = syncData(f)
	}
	if err != nil {
		f.Close()
		return errors.Join(fmt.Errorf("begin a log: %w; make room on the disk, then start again", err), os.Remove(f.Name()))
	}
	*l = logFile{f: f, size: headerSize}
	if sync {
		if err := dir.Sync(); err != nil {
			return fmt.Errorf("sync folder %s: %w", dir.Name(), err)
		}
	}
	return nil
}

// outOfFiles reports whether a file could not be opened because too many are.
func outOfFiles(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// append writes entries after the last one.
func (l *logFile) append(b []byte, sync bool) error {
	if err := l.put(b); err != nil {
		return err
	}
	if sync {
		if err := syncData(l.f); err != nil {
			return fmt.Errorf("sync %s: %w; check the disk, then start again", l.f.Name(), err)
		}
	}
	return nil
}

func (l *logFile) put(b []byte) error {
	// Zeros must follow the last entry, a length of four bytes at least.
	if need := l.size + int64(len(b)) + headerSize; need > l.reached {
		l.reached = (need + preallocated - 1) / preallocated * preallocated
		if err := l.f.Truncate(l.reached); err != nil {
			return fmt.Errorf("grow a log to %d bytes: %w", l.reached, err)
		}
	}
	if _, err := l.f.WriteAt(b, l.size); err != nil {
		return fmt.Errorf("append to the log: %w; make room on the disk, then start again", err)
	}
	l.size += int64(len(b))
	return nil
}

// close cuts the zeros off and closes the log, if one is open.
func (l *logFile) close(sync bool) error {
	if l.f == nil {
		return nil
	}
	f, size := l.f, l.size
	*l = logFile{}
	err := f.Truncate(size)
	if err == nil && sync {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return fmt.Errorf("end a log: %w", err)
	}
	return nil
}

// abandon closes the log as it is.
func (l *logFile) abandon() {
	if l.f != nil {
		l.f.Close()
		*l = logFile{}
	}
}

// syncDir makes the names in a folder durable.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("sync a folder: %w", err)
	}
	defer d.Close()
	if err := d.Sync(); err != nil {
		return fmt.Errorf("sync folder %s: %w", dir, err)
	}
	return nil
}
