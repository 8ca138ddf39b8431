package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// The search's cluster has one partition, with a replica on each of two brokers. Broker 1 leads at first.
var (
	searchPartition = kafka.TopicPartition{Topic: "t"}
	searchBrokers   = []kafka.BrokerID{1, 2}
)

// perBroker is indexed by broker id.
type perBroker[T any] [3]T

// searchMode says how the cluster is configured and which faults it can have.
type searchMode struct {
	name      string
	version   kafka.ProtocolVersion
	guard     bool // against lost disks
	lostDisks bool
	unclean   bool // elections
}

// searchWorld is a World with what the search adds: records on disks, and brokers that answer the controller late.
// A new field is part of the fingerprint unless newFingerprinter leaves it out.
type searchWorld struct {
	*World
	mode     searchMode
	findings []finding

	machines  perBroker[machine]
	records   ackedRecords
	unclean   bool // there has been an unclean election
	move      moveHistory
	witnesses searchWitnesses
	disks     searchDisks

	// hasLateWitness is true in the event that takes a late answer, and in the held event that the question was for.
	hasLateWitness bool
}

// machine is what the search knows about a broker beyond its Broker.
type machine struct {
	cutOff    bool // from the controller; it still reaches ZooKeeper and the other broker
	hasFolder bool // for the partition
	// lostDiskAfter is the epoch of its last registration before it lost a disk, or 0.
	lostDiskAfter int64
	// expire ends the session. It is set while the broker is dead but still registered.
	expire func()
	isr    *isrChanges // of the present process
}

// newSearchWorld returns a healthy cluster at rest.
func newSearchWorld(mode searchMode) *searchWorld {
	world, err := NewWorld(1, controller.Options{Version: mode.version, DeleteTopics: true, UncleanElection: mode.unclean})
	if err != nil {
		panic(err)
	}
	w := &searchWorld{World: world, mode: mode, records: ackedRecords{}}
	w.witnesses.world, w.disks.world = w, w
	w.logLevel = logrus.WarnLevel // the checker reads only warnings, and the rest is slow
	w.adjustOptions = func(opts *controller.Options) {
		opts.Witnesses = &w.witnesses
		if mode.guard {
			opts.Disks = &w.disks
		}
	}
	for _, id := range searchBrokers {
		w.startBroker(id)
	}
	w.Candidate(dedicated).Put(events.Startup{})
	w.settle()
	partition := zkpaths.PartitionAssignment{ReplicaAssignment: kafka.ReplicaAssignment{Replicas: searchBrokers}}
	topic := zkpaths.Topic{Version: 2, Partitions: []zkpaths.PartitionAssignment{partition}}
	w.createZnode(zkpaths.TopicPath(searchPartition.Topic), zkpaths.EncodeTopic(topic))
	w.settle()
	return w
}

func (w *searchWorld) startBroker(id kafka.BrokerID) {
	w.machines[id].isr = &isrChanges{}
	// The shortest registration, since decoding the usual one would take a fifth of the search's time.
	registration := fmt.Appendf(nil, `{"version":1,"host":"h%d","port":9092}`, id)
	if err := w.Start(id, registration); err != nil {
		panic(err)
	}
}

func (w *searchWorld) createZnode(path string, data []byte) {
	result := w.ZK.Write(w.Admin, zkserver.Op{Kind: zkserver.OpCreate, Path: path, Data: data, ACL: zkserver.OpenACL()})
	if result.Code != zkserver.OK {
		panic(fmt.Sprintf("create %s: %s", path, result.Code))
	}
}

// candidate returns the only controller.
func (w *searchWorld) candidate() *Candidate { return w.Candidates[dedicated] }

// reachable reports whether a broker and the controller can talk to each other.
func (w *searchWorld) reachable(id kafka.BrokerID) bool { return w.up(id) && !w.machines[id].cutOff }

func (w *searchWorld) deadButRegistered(id kafka.BrokerID) bool { return w.machines[id].expire != nil }

// assignment returns the partition's replicas as the topic znode has them.
func (w *searchWorld) assignment() kafka.ReplicaAssignment {
	return w.check.topics[searchPartition.Topic][searchPartition.Partition]
}

// leadership returns the contents of the partition's state znode.
func (w *searchWorld) leadership() kafka.Leadership { return w.check.states[searchPartition] }

// stepsToRest is far more than any action needs until the cluster is at rest again.
const stepsToRest = 2000

// settle takes steps until the cluster is at rest.
func (w *searchWorld) settle() {
	for range stepsToRest {
		if !w.step() {
			return
		}
	}
	w.report("the cluster never comes to rest", noException)
}

// step does one thing that needs neither a fault nor time, and reports whether there was any. The order is fixed.
func (w *searchWorld) step() bool {
	known, hadLateWitness := len(w.Violations()), w.hasLateWitness
	stepped := w.handleEvent() ||
		slices.ContainsFunc(searchBrokers, w.deliverRequest) ||
		w.witnesses.answer() ||
		slices.ContainsFunc(searchBrokers, w.disks.answer) ||
		slices.ContainsFunc(searchBrokers, w.serveAsLeader)
	for _, violation := range w.Violations()[known:] {
		// I-24 has no objection to a witness that dies after its answer. The checker knows only prompt ones.
		if !w.hasLateWitness || !strings.HasPrefix(violation, "I-24") {
			w.report(violation, w.exceptionForViolation(violation))
		}
	}
	if hadLateWitness {
		w.hasLateWitness = false
	}
	return stepped
}

func (w *searchWorld) handleEvent() bool {
	isr, brokers := w.leadership().ISR, w.candidate().Controller().State().Brokers()
	if !w.candidate().Step() {
		return false
	}
	w.check.stepped()
	w.noteUncleanElection(isr, brokers)
	w.noteEndOfMove()
	return true
}

// deliverRequest passes the controller's next request to a broker, and applies it to the broker's disk.
func (w *searchWorld) deliverRequest(id kafka.BrokerID) bool {
	link := w.candidate().Links[id]
	if link == nil || len(link.Queue) == 0 || !w.reachable(id) {
		return false
	}
	epochBefore, notesBefore := w.hostedEpoch(id), len(w.Notes)
	w.Deliver(dedicated, id)
	if confirmsDeletion(w.Notes[notesBefore].(Answered).Response) {
		w.deleteLog(id)
	}
	m := &w.machines[id]
	if w.Brokers[id].Hosted[searchPartition] != nil {
		m.hasFolder = true
	}
	if w.hostedEpoch(id) != epochBefore {
		m.isr.joining, m.isr.refused = nil, false
	}
	return true
}

// hostedEpoch returns the leader epoch that a broker knows.
func (w *searchWorld) hostedEpoch(id kafka.BrokerID) int32 {
	if hosted := w.Brokers[id].Hosted[searchPartition]; hosted != nil {
		return hosted.LeaderEpoch
	}
	return kafka.NoEpoch
}

func confirmsDeletion(r control.Response) bool {
	return deletes(r.Request) && r.Error == kafka.NoError && r.Errors[searchPartition] == kafka.NoError
}
