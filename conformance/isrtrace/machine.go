package main

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

// machine runs the processes under test and connects to their ports.
type machine interface {
	// start runs a command in dir and appends its output to dir/name.log.
	start(dir, name string, args []string) (process, error)
	dial(ctx context.Context, network, address string) (net.Conn, error)
	// settle waits, if it can tell, until the processes have done all that is due at this instant.
	settle()
}

type process interface {
	signal(syscall.Signal) error
	wait()
}

// realMachine is the operating system.
type realMachine struct{}

func (realMachine) start(dir, name string, args []string) (process, error) {
	f, err := openLog(dir, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	c := exec.Command(args[0], args[1:]...)
	c.Stdout, c.Stderr, c.Dir = f, f, dir
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := c.Start(); err != nil {
		return nil, err
	}
	return child{c}, nil
}

func (realMachine) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, network, address)
}

func (realMachine) settle() {}

func openLog(dir, name string) (*os.File, error) {
	return os.OpenFile(filepath.Join(dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
}

type child struct{ *exec.Cmd }

func (c child) signal(s syscall.Signal) error { return c.Process.Signal(s) }
func (c child) wait()                         { c.Wait() }
