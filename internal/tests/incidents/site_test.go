package incidents

import (
	"context"
	"net"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// site is the servers on which a script is played: real ones, or emulated ones in virtual time.
type site interface {
	dial(ctx context.Context, network, address string) (net.Conn, error)
	zooKeeper() zkstore.Options
	killZooKeeper()
	// These three return as soon as ZooKeeper has a leader again.
	startZooKeeper()
	electZooKeeper()
	loseQuorum(time.Duration)

	address(kafka.BrokerID) string // for clients
	logDir(kafka.BrokerID) string
	startBrokers(...kafka.BrokerID) // returns when they serve
	stopBroker(kafka.BrokerID)      // only begins the controlled shutdown
	awaitExit(kafka.BrokerID)
	killBroker(kafka.BrokerID)

	startController(takeOver bool) // "run", as docs/running.md says; does not wait
	stopController()               // only sends the signal
	killController()
}

const (
	ourID          kafka.BrokerID = 1000
	clientListener                = "EXTERNAL"
	tickTime                      = time.Second
	// The controller's session outlasts the brokers', so that it sees theirs end.
	ourSession = 10 * time.Second
	longOutage = ourSession + 3*time.Second
)

// sessionOf gives each broker another timeout. Sessions that are cut at once then end one by one, as they do by chance.
func sessionOf(id kafka.BrokerID) time.Duration { return time.Duration(6+id) * time.Second }

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)
