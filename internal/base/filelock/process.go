//go:build unix

package filelock

import (
	"os"
	"slices"
	"sync"
	"syscall"
)

// processLocks are classic fcntl locks, which belong to the process. The kernel grants the same
// lock twice to one process, and drops it when any descriptor of the file is closed. So conflicts
// within the process are decided here, and descriptors of a locked file stay open until its last
// holder is done.
type processLocks struct {
	mu    sync.Mutex
	files []*lockedFile
}

type lockedFile struct {
	info    os.FileInfo // identifies the file under any name
	shared  bool
	holders []*os.File
	closed  []*os.File // by their users, but not yet in the kernel
}

// find returns the entry of f's file, which has no holders if the file is not locked.
func (p *processLocks) find(f *os.File) (*lockedFile, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	for _, l := range p.files {
		if os.SameFile(l.info, info) {
			return l, nil
		}
	}
	return &lockedFile{info: info}, nil
}

func (p *processLocks) try(f *os.File, shared bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	l, err := p.find(f)
	if err != nil {
		return err
	}
	others := without(slices.Clone(l.holders), f)
	if len(others) > 0 && !(shared && l.shared) {
		return ErrHeld
	}
	if err := fcntl(f, syscall.F_SETLK, shared); err != nil {
		return err
	}
	if len(l.holders) == 0 {
		p.files = append(p.files, l)
	}
	l.shared, l.holders = shared, append(others, f)
	return nil
}

func (p *processLocks) close(f *os.File) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	l, err := p.find(f)
	if err != nil {
		return f.Close()
	}
	l.holders, l.closed = without(l.holders, f), without(l.closed, f)
	if len(l.holders) > 0 {
		l.closed = append(l.closed, f)
		return nil
	}
	p.files = without(p.files, l)
	for _, earlier := range l.closed {
		earlier.Close()
	}
	return f.Close()
}

func without[T comparable](all []T, one T) []T {
	return slices.DeleteFunc(all, func(v T) bool { return v == one })
}
