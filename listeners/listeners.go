package listeners

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Watch is a kind of ZooKeeper watch.
type Watch uint8

const (
	Children  Watch = iota + 1 // set by getChildren; fires when a child is created or deleted, or the znode is deleted
	Data                       // set by getData; fires when the znode is written or deleted
	Existence                  // set by exists; also fires on creation, and is the only kind that a missing znode can have
)

// String returns the name of the kind.
func (w Watch) String() string {
	switch w {
	case Children:
		return "children"
	case Data:
		return "data"
	case Existence:
		return "existence"
	}
	return fmt.Sprintf("Watch(%d)", uint8(w))
}

// Path is a row of Paths: it maps notifications for a path to an event.
type Path struct {
	Pattern string // a part in braces stands for any name of that kind
	Watch   Watch
	On      []zkpaths.NoticeType
	Event   string // the event's name in Kafka
	Armed   string // when the controller keeps this watch set ("armed")
	event   func(path string) (events.Retryable, bool)
}

var (
	// Deleting a parent znode removes its child watch, so the handler then watches for its creation.
	children         = []zkpaths.NoticeType{zkpaths.NodeChildrenChanged, zkpaths.NodeDeleted, zkpaths.NodeCreated}
	changed          = []zkpaths.NoticeType{zkpaths.NodeDataChanged}
	deleted          = []zkpaths.NoticeType{zkpaths.NodeDeleted}
	changedOrDeleted = slices.Concat(changed, deleted)
	appeared         = []zkpaths.NoticeType{zkpaths.NodeCreated, zkpaths.NodeDataChanged}
	// Deleting a znode uses up its watch. So a deletion gets the same event as a creation: the handler finds no
	// znode, and sets the watch again (docs/differences.md).
	cameOrWent = []zkpaths.NoticeType{zkpaths.NodeCreated, zkpaths.NodeDeleted}
)

// Paths lists everything that a controller watches (spec/controller.md §2.4). A notification matches at most one
// row. The Armed field of a row says one of three things:
//
//   - "while active": only the active controller watches the path.
//   - "always, standing by too": a standby, which is a candidate that is not the active controller, also watches it.
//   - "while the partition moves, below 2.7-IV2": the active controller watches the state znode of a partition that
//     is being reassigned, if inter.broker.protocol.version is below 2.7-IV2. From that version on, leaders send their
//     ISR changes to the controller, so it needs no watch to see that the new replicas have caught up.
var Paths = []Path{
	Controller.row(appeared, always, events.ControllerChange{}),
	Controller.row(deleted, always, events.Reelect{}),
	BrokerIDs.row(events.BrokerChange{}),
	Broker.row(changed, active, func(id kafka.BrokerID) events.Retryable {
		return events.BrokerModifications{Broker: id}
	}),
	BrokerTopics.row(events.TopicChange{}),
	Topic.row(changedOrDeleted, active, func(topic string) events.Retryable {
		return events.PartitionModifications{Topic: topic}
	}),
	PartitionState.row(changedOrDeleted, moving, func(tp kafka.TopicPartition) events.Retryable {
		return events.PartitionReassignmentISRChange{Partition: tp}
	}),
	DeleteTopics.row(events.TopicDeletion{}),
	ReassignPartitions.row(cameOrWent, active, events.ZkPartitionReassignment{}),
	ReassignPartitions.row(changed, active, events.ZkPartitionReassignment{Changed: true}),
	PreferredElection.row(cameOrWent, active, events.PreferredElectionZnode{}),
	PreferredElection.row(changed, active, events.PreferredElectionZnode{Changed: true}),
	ISRNotifications.row(events.ISRChangeNotification{}),
	LogDirNotifications.row(events.LogDirEvent{}),
	ConfigChanges.row(events.ConfigChange{}),
}

const (
	active = "while active"
	always = "always, standing by too"
	moving = "while the partition moves, below 2.7-IV2"
)

func (d Dir) row(ev events.Retryable) Path { return fixedRow(d.path, Children, children, active, ev) }

func (z Znode) row(on []zkpaths.NoticeType, armed string, ev events.Retryable) Path {
	return fixedRow(z.path, Existence, on, armed, ev)
}

func fixedRow(path string, w Watch, on []zkpaths.NoticeType, armed string, ev events.Retryable) Path {
	return Path{path, w, on, ev.Name(), armed, func(p string) (events.Retryable, bool) { return ev, p == path }}
}

func (f Family[K]) row(on []zkpaths.NoticeType, armed string, event func(K) events.Retryable) Path {
	var anyKey K
	return Path{f.pattern, Data, on, event(anyKey).Name(), armed, func(path string) (events.Retryable, bool) {
		key, ok := f.parse(path)
		return event(key), ok
	}}
}

// Event returns the event for a notification, or false if no row of Paths matches.
func Event(n zkpaths.Notice) (events.Event, bool) {
	for _, p := range Paths {
		if !slices.Contains(p.On, n.Type) {
			continue
		}
		if ev, ok := p.event(n.Path); ok {
			return ev, true
		}
	}
	return nil, false
}
