// Package neterr recognizes the errors of sockets on every system. On Windows, Go defines
// syscall.ECONNREFUSED and its kin, but sockets fail with other numbers.
package neterr

import (
	"errors"
	"syscall"
)

// Windows' numbers. No Unix system uses them, so they need no build constraint.
const (
	errorConnectionRefused syscall.Errno = 1225
	wsaEADDRINUSE          syscall.Errno = 10048
	wsaECONNABORTED        syscall.Errno = 10053
	wsaECONNRESET          syscall.Errno = 10054
	wsaECONNREFUSED        syscall.Errno = 10061
)

// Refused reports whether nothing listened at the address that was dialed.
func Refused(err error) bool {
	return isAny(err, syscall.ECONNREFUSED, wsaECONNREFUSED, errorConnectionRefused)
}

// Reset reports whether a read or a write failed because the peer had dropped the connection.
func Reset(err error) bool {
	return isAny(err, syscall.ECONNRESET, syscall.EPIPE, wsaECONNRESET, wsaECONNABORTED)
}

// InUse reports whether a port could not be opened because another socket has it.
func InUse(err error) bool { return isAny(err, syscall.EADDRINUSE, wsaEADDRINUSE) }

func isAny(err error, numbers ...syscall.Errno) bool {
	for _, n := range numbers {
		if errors.Is(err, n) {
			return true
		}
	}
	return false
}
