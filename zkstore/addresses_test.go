package zkstore_test

import (
	"net"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// withoutQuorum returns the address of a server that accepts TCP and no session, as a member without a quorum does.
func withoutQuorum(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			conn.Close()
		}
	}()
	return l.Addr().String()
}

func TestNameWithSeveralAddresses(t *testing.T) {
	server := treetest.Serve(t, treetest.Healthy().Tree)
	first, last, down := testenv.NewProxy(t, server), testenv.NewProxy(t, server), testenv.NewProxy(t, server)
	down.Close()
	opt := zkstore.Options{Servers: []string{"ensemble.invalid:2181"}}
	opt.Resolve(withoutQuorum(t), down.Addr(), first.Addr(), withoutQuorum(t), last.Addr())
	s := open(t, opt, nil)
	if last.Accepted() != 0 {
		t.Error("the session has left an address that serves")
	}
	first.Cut()
	if err := s.Sync(t.Context()); err != nil || last.Accepted() == 0 {
		t.Errorf("the session was not resumed at the last address: %v", err)
	}
}
