package assembly

import (
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// BrokersOptions configures the emulated brokers of a process. Brokers and ZooKeeper are required.
type BrokersOptions struct {
	Brokers   []BrokerOptions // see LocalBroker
	ZooKeeper zkstore.Options // for one session per broker; Servers is required, and Log defaults to the Log below
	// LogMemory limits the bytes of records in memory, for all brokers together. 0 means
	// brokers.DefaultMemoryBytes, -1 no limit.
	LogMemory int64
	// Force starts a broker that keeps no records on disk even if it is in the ISR of a partition with other
	// replicas. If it is elected, they delete their records.
	Force    bool
	Patience time.Duration // timeout for controlled shutdown; 0 means no limit

	Record    string             // file that receives one JSON line per ISR change, announcement or fault; optional
	RecordMax int64              // size in bytes at which that file is renamed to FILE.1 and begun anew; 0 means never
	Admin     string             // loopback HOST:PORT of faults, metrics and probes; optional
	Network   Network            // the zero value is TCP
	Log       logrus.FieldLogger // nil discards the log
}

// BrokerOptions configures one emulated broker. LocalBroker returns one to start from.
type BrokerOptions struct {
	ID      kafka.BrokerID
	Version kafka.ProtocolVersion // the emulated release, and its inter.broker.protocol.version
	// Endpoints are advertised, and the first is for other brokers. Port 0 stands for the bound port.
	Endpoints []kafka.Endpoint
	Bind      []string // the HOST:PORT to listen on for each of Endpoints
	Rack      string   // broker.rack; optional
	// Settings holds the keys of server.properties for topics, logs, groups, transactions and quotas.
	// With fewer than three brokers in BrokersOptions, the internal topics default to one replica on each.
	Settings map[string]string
	// LogDirs is log.dirs. Without any, the records are in memory. If a directory can be lost between
	// runs, set ControllerOptions.GuardLostDisks: an empty replica that is elected makes the others delete their records.
	LogDirs []string
	// WithoutRecords makes the broker serve no producers and consumers. It still takes part in ISRs.
	WithoutRecords bool
	// ControlledShutdown makes the broker hand its leaderships over when Run's context ends.
	// Leave it off if the controller or all other brokers stop at the same time.
	ControlledShutdown bool
}

// LocalBroker returns the options of a broker with a PLAINTEXT listener at host and port, which
// emulates the given release. Port 0 selects a free port. The broker keeps records in memory,
// and coordinates consumer groups and transactions.
func LocalBroker(id kafka.BrokerID, host string, port int, version kafka.ProtocolVersion) BrokerOptions {
	p := brokernode.LocalBroker(id, host, port, version)
	return BrokerOptions{ID: id, Version: version, Endpoints: p.Broker.Endpoints, Bind: p.Bind}
}

// AddListener gives a broker one more plaintext listener. Port 0 selects a free port.
func (o *BrokerOptions) AddListener(name, host string, port int) {
	endpoint := kafka.Endpoint{Listener: name, Host: host, Port: int32(port)}
	o.Endpoints = append(o.Endpoints, endpoint)
	o.Bind = append(o.Bind, nodenet.Address(endpoint))
}

func (o BrokerOptions) nodeOptions(brokers int) brokernode.BrokerOptions {
	p := brokernode.LocalBroker(o.ID, "", 0, o.Version)
	p.Bind, p.Broker.Endpoints = slices.Clone(o.Bind), slices.Clone(o.Endpoints)
	p.Broker.Rack, p.Broker.HasRack = o.Rack, o.Rack != ""
	p.Broker.ControlledShutdown.Disabled = !o.ControlledShutdown
	p.LogDirs, p.LikeReal = o.LogDirs, len(o.LogDirs) > 0
	p.Settings = brokerport.Settings(o.Settings).ForBrokers(brokers)
	if !o.WithoutRecords {
		p.KeepRecords()
	}
	return p
}

func (o BrokersOptions) nodeOptions() brokernode.BrokersOptions {
	return brokernode.BrokersOptions{
		Brokers:   slicesx.Map(o.Brokers, func(b BrokerOptions) brokernode.BrokerOptions { return b.nodeOptions(len(o.Brokers)) }),
		ZooKeeper: o.ZooKeeper,
		LogMemory: o.LogMemory,
		Force:     o.Force,
		Patience:  o.Patience,
		Record:    o.Record,
		RecordMax: o.RecordMax,
		Admin:     o.Admin,
		Network:   nodenet.Network(o.Network),
		Log:       o.Log,
	}
}
