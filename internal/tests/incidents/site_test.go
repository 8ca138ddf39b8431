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
	dial(ctx context.Context, network, address string) (net.Conn, error) // as a client, which is logged in and whose links never fail
	zooKeeper(from party) zkstore.Options
	setLink(l link, state linkState)
	setHung(id kafka.BrokerID, hung bool)

	// storedACLs returns how many of the script's ACLs must exist in ZooKeeper. A site may only model the time for them.
	storedACLs() int

	killZooKeeper()
	loseQuorum()
	// These three return as soon as ZooKeeper has a leader again.
	startZooKeeper()
	electZooKeeper()
	regainQuorum()
	zooKeeperDirs() []string // the dataDir of each server

	address(kafka.BrokerID) string // for clients
	logDir(kafka.BrokerID) string
	startBrokers(...kafka.BrokerID) error // returns when they serve
	stopBroker(kafka.BrokerID)            // only begins the controlled shutdown
	awaitExit(kafka.BrokerID)
	killBroker(kafka.BrokerID)

	startController(id party, takeOver bool) // "run", as docs/running.md says; does not wait
	stopController(id party)                 // only sends the signal
	killController(id party)                 // it need not be running
	exits() []string                         // why servers have ended by themselves since the last call
}

// party is one end of a link: a broker's id, or one of the constants below.
type party = kafka.BrokerID

const (
	ourID       party = 1000
	standbyID   party = 1001
	zooKeeperID party = 2000
	clientID    party = 3000
)

func isBroker(p party) bool { return p > 0 && p < ourID }
func isOurs(p party) bool   { return p == ourID || p == standbyID }

// link is the network between two parties, in both directions.
type link struct {
	low, high party
	only      port // unless it is anyPort, the link is only the way to this port of a broker
}

func linkOf(a, b party) link { return link{low: min(a, b), high: max(a, b)} }

func (l link) to(p port) link { return link{l.low, l.high, p} }

type linkState int

const (
	open linkState = iota
	held           // connections look alive, and nothing arrives until the link is open again
	cut            // connections are closed, and new ones refused
)

const tickTime = time.Second

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)
