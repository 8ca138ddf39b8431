package listeners

import (
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The directories whose children the controller watches.
var (
	BrokerIDs           = Dir{zkpaths.BrokerIDs}           // a broker registers, or its session ends
	BrokerTopics        = Dir{zkpaths.BrokerTopics}        // a topic is created or removed
	DeleteTopics        = Dir{zkpaths.DeleteTopics}        // a tool asks to delete a topic
	ISRNotifications    = Dir{zkpaths.ISRNotifications}    // a leader announces ISR changes
	LogDirNotifications = Dir{zkpaths.LogDirNotifications} // a broker reports a failed log directory
	ConfigChanges       = Dir{zkpaths.ConfigChanges}       // a tool announces changed settings
)

// The znodes that come and go.
var (
	Controller         = Znode{zkpaths.Controller}         // a controller is elected, or the role is free
	ReassignPartitions = Znode{zkpaths.ReassignPartitions} // a tool asks for a reassignment
	PreferredElection  = Znode{zkpaths.PreferredElection}  // a tool asks for the election of preferred leaders
)

// The znodes whose data the controller watches.
var (
	Broker         = Family[kafka.BrokerID]{zkpaths.BrokerIDs + "/{broker}", zkpaths.BrokerPath, zkpaths.ParseBrokerPath}
	Topic          = Family[string]{zkpaths.BrokerTopics + "/{topic}", zkpaths.TopicPath, zkpaths.ParseTopicPath}
	PartitionState = Family[kafka.TopicPartition]{zkpaths.BrokerTopics + "/{topic}/partitions/{partition}/state",
		zkpaths.PartitionStatePath, zkpaths.ParsePartitionStatePath}
)

// Dir is a [Children] watch on one directory.
type Dir struct{ path string }

// Path returns the path of the directory.
func (d Dir) Path() string { return d.path }

// Read lists the directory and sets the watch. If the directory is missing, it sets none; see [Dir.Creation].
func (d Dir) Read() zkpaths.Read {
	return zkpaths.Read{Op: zkpaths.GetChildren, Path: d.path, Watch: true}
}

// Creation returns the watch that waits for a missing directory. It leads to the same event.
func (d Dir) Creation() Znode { return Znode(d) }

// Znode is an [Existence] watch on one znode.
type Znode struct{ path string }

// Read asks whether the znode exists, and sets the watch in either case.
func (z Znode) Read() zkpaths.Read {
	return zkpaths.Read{Op: zkpaths.Exists, Path: z.path, Watch: true}
}

// Family is a [Data] watch on the znode of each broker, topic or partition. K identifies one of them.
type Family[K any] struct {
	pattern string
	path    func(K) string
	parse   func(path string) (K, bool)
}

// Read gets the data of one znode and sets its watch. If the znode is missing, it sets none.
func (f Family[K]) Read(key K) zkpaths.Read {
	return zkpaths.Read{Op: zkpaths.GetData, Path: f.path(key), Watch: true}
}

// Reads returns the Read of each key.
func (f Family[K]) Reads(keys []K) []zkpaths.Read { return slicesx.Map(keys, f.Read) }
