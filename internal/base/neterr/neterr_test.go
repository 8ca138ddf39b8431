package neterr

import (
	"net"
	"os"
	"syscall"
	"testing"
)

func TestNumbers(t *testing.T) {
	type kinds struct{ refused, reset, inUse bool }
	for number, want := range map[syscall.Errno]kinds{
		syscall.ECONNREFUSED: {refused: true}, 10061: {refused: true}, 1225: {refused: true},
		syscall.ECONNRESET: {reset: true}, syscall.EPIPE: {reset: true}, 10054: {reset: true}, 10053: {reset: true},
		syscall.EADDRINUSE: {inUse: true}, 10048: {inUse: true},
		syscall.ETIMEDOUT: {}, 10060: {},
	} {
		err := &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", number)}
		if got := (kinds{Refused(err), Reset(err), InUse(err)}); got != want {
			t.Errorf("%d: %+v, want %+v", number, got, want)
		}
	}
}
