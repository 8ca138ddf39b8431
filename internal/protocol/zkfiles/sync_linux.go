package zkfiles

import (
	"errors"
	"os"
	"syscall"
)

// seekData is lseek's SEEK_DATA.
const seekData = 3

// syncData makes the file's bytes durable, without its times.
func syncData(f *os.File) error {
	for {
		if err := syscall.Fdatasync(int(f.Fd())); err != syscall.EINTR {
			return err
		}
	}
}

// isNoData reports whether lseek found nothing but a hole up to the end.
func isNoData(err error) bool { return errors.Is(err, syscall.ENXIO) }
