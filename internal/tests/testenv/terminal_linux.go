package testenv

import (
	"fmt"
	"io"
	"os"
	"syscall"
	"testing"
	"unsafe"
)

// Terminal opens a pseudo-terminal. screen closes it, and returns what was written to it once
// every child that inherited it has ended. Nobody reads it before that, so it takes only a few KB.
func Terminal(t testing.TB) (terminal *os.File, screen func() string) {
	t.Helper()
	open := func(path string) *os.File {
		f, err := os.OpenFile(path, os.O_RDWR|syscall.O_NOCTTY, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		return f
	}
	master := open("/dev/ptmx")
	ioctl := func(request uintptr) (value uint32) {
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, master.Fd(), request, uintptr(unsafe.Pointer(&value))); errno != 0 {
			t.Fatalf("ioctl %#x on /dev/ptmx: %v", request, errno)
		}
		return value
	}
	ioctl(syscall.TIOCSPTLCK) // the value 0 unlocks it
	terminal = open(fmt.Sprint("/dev/pts/", ioctl(syscall.TIOCGPTN)))
	return terminal, func() string {
		terminal.Close()
		text, _ := io.ReadAll(master) // the end is reported as EIO
		return string(text)
	}
}
