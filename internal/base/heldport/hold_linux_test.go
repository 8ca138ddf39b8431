package heldport

import (
	"errors"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// bind tries to take a port as a server does, with SO_REUSEADDR.
func bind(address string) error {
	ln, err := net.Listen("tcp", address)
	if err == nil {
		ln.Close()
	}
	return err
}

func TestPortIsNeverFree(t *testing.T) {
	for name, address := range map[string]string{"chosen by the system": "127.0.0.1:0", "given": "127.0.0.1:" + strconv.Itoa(testenv.FreePort(t))} {
		t.Run(name, func(t *testing.T) {
			ln := must(net.Listen("tcp", address))
			defer func() { ln.Close() }()
			address := ln.Addr().String()
			var over atomic.Bool
			var rival sync.WaitGroup
			defer rival.Wait()
			defer over.Store(true)
			rival.Go(func() {
				for !over.Load() {
					if err := bind(address); !errors.Is(err, syscall.EADDRINUSE) {
						t.Errorf("a rival's bind: %v", err)
						return
					}
				}
			})
			for range 100 {
				// The side that closes first leaves its port in TIME_WAIT.
				client := must(net.Dial("tcp", address))
				must(ln.Accept()).Close()
				client.Close()

				port := must(Hold(ln.(*net.TCPListener)))
				if err := bind(address); !errors.Is(err, syscall.EADDRINUSE) {
					t.Fatalf("bind: %v", err)
				}
				if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
					t.Fatalf("dial: %v", err)
				}
				ln = must(port.Listen())
				port.Release()
			}
		})
	}
}

func TestCopiesOfTheSocketsDoNotMatter(t *testing.T) {
	address := "127.0.0.1:" + strconv.Itoa(testenv.FreePort(t))
	ln := must(net.Listen("tcp", address)).(*net.TCPListener)
	inherited := must(ln.File()) // as by a child that has not called exec yet
	defer inherited.Close()
	port := must(Hold(ln))
	if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("dial: %v", err)
	}
	defer syscall.Close(must(syscall.Dup(int(port.holder.Fd()))))
	port.Release()
	if err := bind(address); err != nil {
		t.Error(err)
	}
}
