package cluster

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// ConnectFlags is what a tool in another process needs to reach a Cluster, beyond the
// addresses that the Cluster knows itself.
type ConnectFlags struct {
	ZooKeeper        string // of --zookeeper; "" if the server has no port
	ZooKeeperTLSFile string // of --zk-tls-config-file; optional
	ClientFile       string // of --command-config; optional
}

// SetConnectFlags stores the flags for Inside.ConnectFlags.
func SetConnectFlags(c *Cluster, flags ConnectFlags) { c.connect.Store(&flags) }

// ZooKeeperFlags returns the flags that lead a tool to the ZooKeeper of c, if they are known.
func ZooKeeperFlags(c *Cluster) (words []string) {
	flags := Inside{c}.ConnectFlags()
	if flags.ZooKeeper != "" {
		words = append(words, "--zookeeper", flags.ZooKeeper)
	}
	if flags.ZooKeeperTLSFile != "" {
		words = append(words, "--zk-tls-config-file", flags.ZooKeeperTLSFile)
	}
	return words
}

// Inside is a running Cluster as this module's own packages may use it. It is a type of its
// own because the methods of Cluster are public API.
type Inside struct{ *Cluster }

// ErrStopping is returned for a Cluster whose Close has begun.
var ErrStopping = errors.New("the cluster is stopping")

// Enter waits until c runs. It may be called while c is being assembled.
func Enter(ctx context.Context, c *Cluster) (Inside, error) {
	select {
	case <-c.running:
	case <-ctx.Done():
		return Inside{}, context.Cause(ctx)
	}
	select {
	case <-c.closing:
		return Inside{}, ErrStopping
	default:
		return Inside{c}, nil
	}
}

// ConnectFlags returns what SetConnectFlags has stored, or the zero value.
func (in Inside) ConnectFlags() ConnectFlags {
	if flags := in.connect.Load(); flags != nil {
		return *flags
	}
	return ConnectFlags{}
}

// Version returns the cluster's inter.broker.protocol.version.
func (in Inside) Version() kafka.ProtocolVersion { return in.o.Version }

// DeletesTopics returns delete.topic.enable.
func (in Inside) DeletesTopics() bool { return in.o.Rules == nil || in.o.Rules.DeleteTopics }

// KeepsRecords reports whether the brokers serve producers.
func (in Inside) KeepsRecords() bool { return in.o.Brokers[0].Broker.Logs != nil }

// LagTime returns the replica.lag.time.max.ms in force.
func (in Inside) LagTime() time.Duration {
	return in.brokers.nodes()[0].node.Options().ReplicaLagTimeMax
}

// BrokerIDs returns the ids of all brokers, dead or alive, in the order in which they were added.
func (in Inside) BrokerIDs() (ids []kafka.BrokerID) {
	for _, e := range in.brokers.nodes() {
		ids = append(ids, e.node.ID())
	}
	return ids
}

// ControllerPeer returns the id that stands for the controller in faults.
func (in Inside) ControllerPeer() kafka.BrokerID { return in.o.ControllerID }

// Healthy returns the registered brokers that no fault hinders.
func (in Inside) Healthy(ctx context.Context) (ids []kafka.BrokerID, err error) {
	for _, e := range in.registered() {
		impaired, err := e.node.Impaired(ctx)
		if ignoreDown(err) != nil {
			return nil, err
		}
		if err == nil && !impaired.Control && !impaired.Replication {
			ids = append(ids, e.node.ID())
		}
	}
	return ids, nil
}

// Snapshot returns the state of a broker.
func (in Inside) Snapshot(ctx context.Context, id kafka.BrokerID) (*brokers.Snapshot, error) {
	return Snapshot(ctx, in.brokers.host, id)
}

// Session opens a ZooKeeper session with the nodes' credentials. The caller must call end.
func (in Inside) Session(ctx context.Context) (s *zkstore.Session, end func(), err error) {
	if s, err = zkstore.Dial(ctx, in.brokers.o.ZooKeeper, func(zkpaths.Notice) {}); err != nil {
		return nil, nil, err
	}
	return s, func() { closeSession(s, in.o.Log) }, nil
}

// ClientAccess is how a Kafka client in this process reaches the brokers.
type ClientAccess struct {
	Brokers  []string
	Dial     func(ctx context.Context, network, address string) (net.Conn, error) // nil means TCP
	Security *wire.ClientSecurity                                                 // nil means PLAINTEXT
}

// ClientAccess returns the access of the inter-broker user.
func (in Inside) ClientAccess() ClientAccess {
	a := ClientAccess{Brokers: in.Bootstrap(), Dial: in.o.Network.Dial, Security: in.o.Security.InterBroker()}
	if in.o.Security != nil {
		a.Brokers = in.BootstrapOn(in.o.Security.InterBrokerListener)
	}
	return a
}
