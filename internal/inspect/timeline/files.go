package timeline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// Files reads record files.
type Files struct {
	converter *converter
	all       []*file
}

type file struct {
	*os.File
	follow  bool
	renamed bool // another file had the name at the previous end
	valid   bool // it has had a line of a record
	err     error

	// The reader runs as a coroutine, so that it can pause in the middle of a line. It yields nil when it does.
	next  func() (*eventlog.Entry, bool)
	stop  func()
	yield func(*eventlog.Entry) bool
}

// EntrySink is a Sink that also wants what the files say, such as the contents of znodes.
type EntrySink interface {
	Sink
	// Entry is called for each entry, before the Add or Warn that it leads to. A header leads to neither.
	Entry(*eventlog.Entry)
}

// OpenFiles opens record files. With follow, they may still grow, be truncated, or be replaced by --event-log-max.
func OpenFiles(names []string, follow bool) (*Files, error) {
	files := &Files{converter: newConverter()}
	for _, name := range names {
		f, err := openFile(name, follow)
		if err != nil {
			files.Close()
			return nil, err
		}
		files.all = append(files.all, f)
	}
	return files, nil
}

func openFile(name string, follow bool) (*file, error) {
	switch info, err := os.Stat(name); {
	case err != nil:
		return nil, fmt.Errorf("%s: %w; give a file written with --event-log", name, errors.Unwrap(err))
	case info.IsDir():
		return nil, fmt.Errorf("%s is a directory; if it is ZooKeeper's, first run %s", name, report.Command("timeline", "import", name, "imported.jsonl"))
	case follow && !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file; leave out --follow", name)
	}
	in, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	f := &file{File: in, follow: follow}
	f.next, f.stop = iter.Pull(f.entries)
	return f, nil
}

// Close closes the files.
func (files *Files) Close() {
	for _, f := range files.all {
		f.stop()
		f.Close()
	}
}

// Read passes on the events that the files have gained since the last call. See also EntrySink.
func (files *Files) Read(ctx context.Context, to Sink) error {
	const maxLeadingDamage = 100 // lines
	raw, _ := to.(EntrySink)
	for _, f := range files.all {
		var held []*eventlog.Entry // until the file proves to be a record
		for entry, _ := f.next(); entry != nil && len(held) < maxLeadingDamage; entry, _ = f.next() {
			if err := ctx.Err(); err != nil {
				return err
			}
			held = append(held, entry)
			if f.valid = f.valid || entry.Warning == ""; f.valid {
				for _, entry := range held {
					if raw != nil {
						raw.Entry(entry)
					}
					files.converter.convert(f.Name(), entry, to)
				}
				held = held[:0]
			}
		}
		if f.err != nil {
			return fmt.Errorf("%s: %w", f.Name(), f.err)
		}
		if len(held) > 0 {
			return fmt.Errorf("%s is not an event log; give an uncompressed file written by --event-log or by timeline import", f.Name())
		}
	}
	return nil
}

func (f *file) entries(yield func(*eventlog.Entry) bool) {
	stopped := false
	f.yield = func(e *eventlog.Entry) bool {
		stopped = stopped || !yield(e)
		return !stopped
	}
	for r := eventlog.NewReader(f); ; {
		entry, err := r.Next()
		if !errors.Is(err, io.EOF) {
			f.err = err
		}
		if err != nil || !f.yield(&entry) {
			return
		}
	}
}

// Read pauses at the end of a followed file.
func (f *file) Read(p []byte) (int, error) {
	for {
		n, err := f.File.Read(p)
		if !f.follow || !errors.Is(err, io.EOF) {
			return n, err
		}
		if again, err := f.reopen(); err != nil {
			return 0, err
		} else if !again && !f.yield(nil) {
			return 0, io.EOF
		}
	}
}

// reopen starts over if the file was truncated or replaced, and reports whether it did.
func (f *file) reopen() (bool, error) {
	open, err := f.Stat()
	offset, seekErr := f.Seek(0, io.SeekCurrent)
	if err := errors.Join(err, seekErr); err != nil {
		return false, err
	}
	named, err := os.Stat(f.Name())
	switch {
	case open.Size() < offset:
		_, err = f.Seek(0, io.SeekStart)
		return true, err
	case errors.Is(err, os.ErrNotExist):
		return false, nil
	case err != nil, os.SameFile(open, named):
		return false, err
	case !f.renamed:
		f.renamed = true // other writers get one more round to notice
		return false, nil
	}
	next, err := os.Open(f.Name())
	if err != nil {
		return false, err
	}
	f.Close()
	f.File, f.renamed = next, false
	return true, nil
}
