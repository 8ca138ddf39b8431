package heldport

import (
	"errors"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// The holder is a second socket, because one socket cannot do both jobs: shutdown gives up a port that
// the system chose, and connections in TIME_WAIT prevent the next listen unless SO_REUSEADDR is set.
// That option, which most servers set, would also let them bind beside the holder.
//
// So holder and listener share the port through SO_REUSEPORT, and each is bound before the other is
// closed. Only a process of the same user that asks for this port with SO_REUSEPORT can join them.

func closeAndHold(ln *net.TCPListener) (*os.File, error) {
	listener, err := duplicate(ln)
	ln.Close() // first, so that Accept ends with net.ErrClosed
	if err != nil {
		return nil, err
	}
	defer unix.Close(listener)
	holder, err := bindBeside(listener)
	// A child process has a copy of the descriptor between fork and exec, so closing is not enough.
	return holder, errors.Join(err, os.NewSyscallError("shutdown", unix.Shutdown(listener, unix.SHUT_RD)))
}

func duplicate(ln *net.TCPListener) (fd int, err error) {
	raw, err := ln.SyscallConn()
	if err != nil {
		return 0, err
	}
	closed := raw.Control(func(original uintptr) { fd, err = unix.FcntlInt(original, unix.F_DUPFD_CLOEXEC, 0) })
	return fd, errors.Join(closed, os.NewSyscallError("fcntl", err))
}

// bindBeside returns a holder for the address of a socket that still listens.
func bindBeside(listener int) (*os.File, error) {
	address, err := unix.Getsockname(listener)
	if err != nil {
		return nil, os.NewSyscallError("getsockname", err)
	}
	family := unix.AF_INET
	if _, ok := address.(*unix.SockaddrInet6); ok {
		family = unix.AF_INET6
	}
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	if family == unix.AF_INET6 { // Go's wildcard listeners accept both families
		err = os.NewSyscallError("setsockopt", unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 0))
	}
	err = errors.Join(err,
		setOption(listener, unix.SO_REUSEPORT, 1),
		setOption(fd, unix.SO_REUSEPORT, 1),
		setOption(fd, unix.SO_REUSEADDR, 1), // to bind beside the listener's connections
		os.NewSyscallError("bind", unix.Bind(fd, address)),
		setOption(fd, unix.SO_REUSEADDR, 0))
	if err != nil {
		unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), "held port"), nil
}

// besideHolder lets a new listener bind a held port.
func besideHolder(_, _ string, c syscall.RawConn) (err error) {
	closed := c.Control(func(fd uintptr) { err = setOption(int(fd), unix.SO_REUSEPORT, 1) })
	return errors.Join(closed, err)
}

// release also disarms the copies of the holder that child processes have until their exec.
func release(holder *os.File) {
	_ = setOption(int(holder.Fd()), unix.SO_REUSEADDR, 1) // otherwise the port is free a moment later
	holder.Close()
}

func setOption(fd, option, value int) error {
	return os.NewSyscallError("setsockopt", unix.SetsockoptInt(fd, unix.SOL_SOCKET, option, value))
}
