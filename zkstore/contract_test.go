package zkstore_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/tests/leaks"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

var _ controller.Store = (*zkstore.Session)(nil)

// shared is the ZooKeeper of all tests here that leave it running.
var shared = testenv.SharedZooKeeper{Options: []testenv.ZKOption{longSessions}}

// longSessions makes a server grant the session timeout that open asks for.
var longSessions = testenv.WithKey("maxSessionTimeout", "60000")

func TestMain(m *testing.M) {
	code := m.Run()
	shared.Stop()
	leaks.Exit(code)
}
