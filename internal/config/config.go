package config

import (
	"fmt"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
)

// Config holds the settings of a process. A controller ignores the fields for brokers and vice versa.
type Config struct {
	BrokerID               int32              // broker.id; -1 if not set
	Listeners              []Endpoint         // listeners: addresses to bind; a controller without any is hidden
	AdvertisedListeners    []Endpoint         // advertised.listeners: published addresses; defaults to Listeners
	ListenerProtocols      map[string]string  // listener.security.protocol.map: listener name to protocol
	InterBrokerListener    string             // inter.broker.listener.name; "" is PLAINTEXT
	ControlPlaneListener   string             // control.plane.listener.name; "" is the inter-broker listener
	Rack                   string             // broker.rack
	InterBrokerProtocol    string             // inter.broker.protocol.version
	ZooKeeperConnect       string             // zookeeper.connect: HOST:PORT[,HOST:PORT...][/chroot]
	ZooKeeperSession       time.Duration      // zookeeper.session.timeout.ms
	ZooKeeperConnection    time.Duration      // zookeeper.connection.timeout.ms; 0 is the session timeout
	ZooKeeperSetACL        bool               // zookeeper.set.acl
	UncleanElection        bool               // unclean.leader.election.enable
	DeleteTopics           bool               // delete.topic.enable
	AutoRebalance          bool               // auto.leader.rebalance.enable
	ImbalanceCheck         time.Duration      // leader.imbalance.check.interval.seconds
	ImbalancePercent       int                // leader.imbalance.per.broker.percentage
	DefaultReplication     int16              // default.replication.factor
	NumPartitions          int32              // num.partitions
	ReplicaLag             time.Duration      // replica.lag.time.max.ms
	ReplicaFetchWait       time.Duration      // replica.fetch.wait.max.ms
	MinInsyncReplicas      int                // min.insync.replicas
	LogDirs                []string           // log.dirs
	AutoCreateTopics       bool               // auto.create.topics.enable
	OffsetsPartitions      int32              // offsets.topic.num.partitions
	OffsetsReplication     int16              // offsets.topic.replication.factor
	ControlledShutdown     bool               // controlled.shutdown.enable
	ControlledRetries      int                // controlled.shutdown.max.retries
	ControlledRetryBackoff time.Duration      // controlled.shutdown.retry.backoff.ms
	BootstrapServers       string             // bootstrap.servers: for the tools
	Admin                  string             // zkc.admin: HOST:PORT of metrics, probes and pprof; "" is off
	LogLevel               string             // zkc.log.level
	LogFormat              string             // zkc.log.format: text or json
	LogMemory              int64              // zkc.log.memory.bytes: limit of this process's in-memory logs; -1 is unlimited, 0 the built-in limit
	ZKDigest               string             // zkc.zk.digest: USER:PASSWORD for ZooKeeper's digest scheme; "" is no credentials
	ZKBatch                int                // zkc.zk.batch: writes per ZooKeeper transaction; 0 is the built-in limit, 1 one at a time
	DeletionLinger         time.Duration      // zkc.delete.topic.linger.ms: how long a topic stays queued after its replicas are deleted
	GuardLostDisks         bool               // zkc.guard.lost.disks: run keeps a replica without a folder from erasing the others
	ISRChangeCheck         time.Duration      // zkc.isr.change.check.ms: how often a leader checks whether to announce its ISR changes
	ISRChangeLinger        time.Duration      // zkc.isr.change.linger.ms: it does when no ISR has changed for this long
	ISRChangeMaxDelay      time.Duration      // zkc.isr.change.max.delay.ms: or when it has announced nothing for this long
	settings               map[string]sourced // every known key, and the other keys of the file
	unresolved             map[string]error   // see Unresolved
}

// Endpoint is one listener: name, security protocol, host ("" is all
// interfaces) and port.
type Endpoint struct {
	Name     string
	Protocol string
	Host     string
	Port     int
}

// String returns NAME://host:port, as Kafka writes it.
func (e Endpoint) String() string {
	host := e.Host
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return fmt.Sprintf("%s://%s:%d", e.Name, host, e.Port)
}

// Setting is one value and where it came from: "flag --zookeeper",
// "environment ZKC_ZOOKEEPER", "file server.properties" or "default".
type Setting struct {
	Key    string `json:"key"`
	Value  string `json:"value"`
	Origin string `json:"origin,omitempty"`
}

// ValueError describes an invalid value, its origin and the remedy.
type ValueError struct {
	Key, Value, Origin string
	Reason             string
	Remedy             string
}

// Error returns key, value, origin, reason and remedy in one line.
func (e *ValueError) Error() string {
	return fmt.Sprintf("%s=%q (%s): %s; %s", e.Key, humanize.Shorten(e.Value), e.Origin, humanize.Shorten(e.Reason), e.Remedy)
}

// Source names the inputs of Load. Flags override ZKC_* variables, which override File.
type Source struct {
	// Flags holds the values from the command line by configuration key.
	Flags map[string]Flag
	// File is YAML or JSON (by its extension, or if it begins with { or ---), or else a
	// server.properties; "" is none.
	File string
	// ZooKeeperTLSFile is a properties file whose zookeeper.ssl.* keys override all other sources; "" is none.
	ZooKeeperTLSFile string

	// ListensAsAdvertised makes advertised.listeners the default of listeners, as in Confluent's images.
	ListensAsAdvertised bool
}

// Flag is a value from the command line.
type Flag struct {
	Name  string // without dashes
	Value string
}
