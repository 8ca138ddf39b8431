package topicnodes

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/timers"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Watches tracks the postponed watches.
type Watches struct {
	WatchDeps

	unarmed []unarmedTopic
	inDoubt map[string]bool // topics that a transaction of unknown outcome may have created, with their states
	list    bool            // the listing of /brokers/topics waits, too
	listed  time.Time       // when it was last listed
	known   int             // topics in memory at the last listing or count
	unknown int             // children of /brokers/topics that were not known topics at the last listing
}

// WatchDeps is all that the Watches can reach.
type WatchDeps struct {
	Settings *settings.Settings
	State    *statemachine.Context
	Timers   *timers.Scheduler
	ZKClient *zkclient.Client
}

// NewWatches returns the Watches of a term.
func NewWatches(d WatchDeps) *Watches {
	return &Watches{WatchDeps: d}
}

// armDelay postpones the watches on topics that the controller created, so that a burst sets them together. No
// change is missed, because setting a watch reads the znode (DESIGN.md#new-topics).
const armDelay = 100 * time.Millisecond

// unarmedTopic is a topic that the controller created and does not watch yet.
type unarmedTopic struct {
	*statemachine.Topic
	created []byte // the payload of its znode
}

// replacedBy is Replaced for a znode whose czxid is not known yet. A new one begins at version 0 again.
func (u unarmedTopic) replacedBy(n zkpaths.Node) bool {
	recreated := n.Code == zkpaths.OK && n.Stat.Version == 0 && !bytes.Equal(n.Data, u.created)
	return Replaced(u.Topic, n) || recreated
}

// armTopics is the timer event that sets the postponed watches.
type armTopics struct{}

// ArmTopics exports the event under another name, since event logs have that of its type.
type ArmTopics = armTopics

func (armTopics) Kind() events.Kind { return events.TopicChangeKind }
func (armTopics) Name() string      { return "ArmTopics" }
func (armTopics) Retryable()        {}

// armLater postpones the watch on a topic that was just created.
func (w *Watches) armLater(d draft) {
	w.unarmed = append(w.unarmed, unarmedTopic{d.topic, d.writes[1].Data})
	w.Timers.Schedule(armDelay, armTopics{})
}

// PostponeAfterCreation postpones the listing if the controller has just created topics, and has just listed them.
func (w *Watches) PostponeAfterCreation() bool {
	if w.Settings.KafkaOrder || len(w.unarmed) == 0 || w.Settings.Now().Sub(w.listed) >= armDelay {
		return false
	}
	w.postponeListing()
	return true
}

func (w *Watches) postponeListing() {
	w.list = true
	w.Timers.Schedule(armDelay, armTopics{})
}

const (
	// manyTopics is where a listing begins to cost more than the change that caused it.
	manyTopics = 200
	// burstPerTopic bounds how long a burst postpones the listing. It grows with a
	// listing's cost, so that listings take a constant share of the time.
	burstPerTopic = time.Millisecond
)

// PostponeByCount postpones the listing of many topics if the controller's own creations and deletions explain the
// number of children of /brokers/topics. It counts them again after armDelay.
func (w *Watches) PostponeByCount(ctx context.Context) (bool, error) {
	known := len(w.State.Topics())
	if w.Settings.KafkaOrder || known < manyTopics || known == w.known {
		return false, nil
	}
	if w.Settings.Now().Sub(w.listed) >= time.Duration(known)*burstPerTopic {
		return false, nil
	}
	n, err := w.ZKClient.ReadOne(ctx, zkpaths.Exists, zkpaths.BrokerTopics)
	if err != nil || n.Code != zkpaths.OK || int(n.Stat.NumChildren) != known+w.unknown {
		return false, err
	}
	w.known = known
	w.postponeListing()
	return true, nil
}

// BeginListing and EndListing surround each listing of /brokers/topics, whose children are names.
func (w *Watches) BeginListing() { w.listed = w.Settings.Now() }

func (w *Watches) EndListing(names []string) {
	w.list, w.known = false, len(w.State.Topics())
	w.unknown = len(names) - w.known
}

// ListingWaits reports whether a listing of /brokers/topics was postponed.
func (w *Watches) ListingWaits() bool { return w.list }

// ReadUnarmed reads and watches the topics created since the last call. Pass each result to TakeUnarmed, in order.
func (w *Watches) ReadUnarmed(ctx context.Context) ([]zkpaths.Node, error) {
	w.unarmed = slices.DeleteFunc(w.unarmed, func(u unarmedTopic) bool { return w.State.Topic(u.Name) != u.Topic })
	read := func(u unarmedTopic) zkpaths.Read { return listeners.Topic.Read(u.Name) }
	return w.ZKClient.Read(ctx, slicesx.Map(w.unarmed, read))
}

// TakeUnarmed returns the topic that n was read for, and whether its znode was deleted meanwhile.
func (w *Watches) TakeUnarmed(n zkpaths.Node) (t *statemachine.Topic, gone bool) {
	u := w.unarmed[0]
	w.unarmed = w.unarmed[1:]
	if len(w.unarmed) == 0 {
		w.unarmed = nil
	}
	gone = u.replacedBy(n)
	w.list = w.list || gone // the last listing may have shown the same names
	return u.Topic, gone
}

// doubt notes that the topics may exist, whatever the controller concludes: a transaction whose response was lost
// can still be applied later. If a listing finds them, they have states that no broker has been sent.
func (w *Watches) doubt(group []draft) {
	if w.inDoubt == nil {
		w.inDoubt = map[string]bool{}
	}
	for _, d := range group {
		w.inDoubt[d.Name] = true
	}
}

// ResolveDoubt reports whether such a transaction may have created a topic that a listing has found.
func (w *Watches) ResolveDoubt(topic string) bool {
	ours := w.inDoubt[topic]
	delete(w.inDoubt, topic)
	return ours
}
