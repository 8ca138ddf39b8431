package assembly

import (
	"context"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/cluster"
	"github.com/zkcontroller/zkcontroller/internal/znodes"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// What is put together stands in internal/cluster, which zktest uses too: there
// nobody needs the modules that the admin port is made of.
type (
	// BrokerOptions is one emulated broker: where it listens, and how it behaves.
	BrokerOptions = cluster.BrokerOptions
	// Brokers are emulated brokers with their ports and ZooKeeper sessions.
	Brokers = cluster.Brokers
	// BrokersOptions is one process of emulated brokers.
	BrokersOptions = cluster.BrokersOptions
	// Cluster is a controller and emulated brokers on a ZooKeeper server in this
	// process.
	Cluster = cluster.Cluster
	// ClusterOptions say what a whole cluster in this process is like.
	ClusterOptions = cluster.ClusterOptions
	// Controller is one controller with its ports and its ZooKeeper session.
	Controller = cluster.Controller
	// ControllerOptions say what one controller is and how it is reached.
	ControllerOptions = cluster.ControllerOptions
	// Error is an error of a known kind. Its text is that of Err.
	Error = cluster.Error
	// Kind sorts errors by who can help.
	Kind = cluster.Kind
	// LeadershipChange is a change of a leader or an ISR that the controller decided.
	LeadershipChange = cluster.LeadershipChange
	// Listener is a PLAINTEXT port of a controller.
	Listener = cluster.Listener
	// Memory is a network inside this process.
	Memory = cluster.Memory
	// Network is how Kafka's ports are opened and reached. The zero value is TCP.
	Network = cluster.Network
	// Topic is one to create.
	Topic = cluster.Topic
	// Znodes reads and writes znodes.
	Znodes = znodes.Store
)

// Kinds of errors.
const (
	// Misconfigured: the options cannot work.
	Misconfigured = cluster.Misconfigured
	// Unreachable: ZooKeeper does not answer.
	Unreachable = cluster.Unreachable
	// Refused: somebody else has the id, the address or the log directory.
	Refused = cluster.Refused
)

// NewController opens the ports and a session, and serves; Run takes part in
// the election. The session is given ZooKeeper.ConnectTimeout at most. An error
// leaves nothing open.
func NewController(ctx context.Context, o ControllerOptions) (*Controller, error) {
	return cluster.NewController(ctx, o, adminPort)
}

// NewBrokers opens ports and sessions; Run makes the brokers live. An error
// names the broker, and leaves nothing open.
func NewBrokers(ctx context.Context, o BrokersOptions) (*Brokers, error) {
	return cluster.NewBrokers(ctx, o, adminPort)
}

// StartCluster opens all ports and starts everything. Cluster.Ready waits until it
// can be used.
func StartCluster(ctx context.Context, o ClusterOptions) (*Cluster, error) {
	return cluster.StartCluster(ctx, o, adminPort)
}

// NewMemory makes a network without ports.
func NewMemory() *Memory { return cluster.NewMemory() }

// LocalBroker is an emulated broker on loopback; port 0 takes any free one. It
// behaves as one of an inter.broker.protocol.version.
func LocalBroker(id kafka.BrokerID, host string, port int, version kafka.ProtocolVersion) BrokerOptions {
	return cluster.LocalBroker(id, host, port, version)
}

// Defaults gives a controller of an id the settings that Kafka has by default.
// version is inter.broker.protocol.version.
func Defaults(id kafka.BrokerID, version kafka.ProtocolVersion) controller.Options {
	return cluster.Defaults(id, version)
}

// AlterTopicConfig replaces the keys set for a topic by what change makes of the
// present ones, and tells all brokers.
func AlterTopicConfig(ctx context.Context, z Znodes, topic string, change func(set map[string]string) (map[string]string, error)) error {
	return znodes.AlterConfigs(ctx, z, znodes.TopicEdit(topic, change))
}

// AnnounceConfig tells all brokers that an entity's configuration has changed.
func AnnounceConfig(ctx context.Context, z Znodes, entity string) error {
	return znodes.Announce(ctx, z, entity)
}

// RandomTopicID gives an id for a new topic, as Kafka makes them.
func RandomTopicID() kafka.TopicID { return cluster.RandomTopicID() }

// ReachableHost gives the machine's name for a host that stands for all
// interfaces, as Kafka does, and any other host as it is.
func ReachableHost(host string) (string, error) { return cluster.ReachableHost(host) }
