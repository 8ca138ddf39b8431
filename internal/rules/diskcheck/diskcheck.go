// Package diskcheck has the questions that the guard against lost disks asks brokers, their answers, and the words in
// which the controller and doctor explain why a partition waits.
package diskcheck

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// DiskQuestion is what the guard against lost disks asks a broker. It says what the DiskAnswer lists.
type DiskQuestion uint8

const (
	// WhichLackFolders asks for the replicas that have no folder.
	WhichLackFolders DiskQuestion = iota
	// WhichLackRecords asks for those that certainly have no records. Nobody waits for its answer, so that always counts as late.
	WhichLackRecords
)

// DiskAnswer is a broker's answer to a DiskQuestion.
type DiskAnswer struct {
	Broker  kafka.BrokerID         `json:"broker"`
	Lacking []kafka.TopicPartition `json:"lacking,omitempty"`
	Refusal string                 `json:"refusal,omitempty"` // why the broker cannot be asked, such as "denies DescribeLogDirs"
}

// MissingReplicas counts the replicas of one topic that have no folder on a broker.
type MissingReplicas struct {
	Broker     kafka.BrokerID
	Topic      string
	Replicas   int
	Leaderless int // how many of their partitions have no leader
}

// DoubtfulMember is a registered member of an ISR that a controller without the guard could let lead, although it may
// be empty.
type DoubtfulMember struct {
	Broker    kafka.BrokerID
	Partition kafka.TopicPartition
	Empty     bool // it has no folder; otherwise its broker has yet to answer
}

// DiskWait says why the guard against lost disks keeps a partition offline. The controller and doctor explain it alike.
type DiskWait struct {
	Empty  kafka.BrokerID   // has no folder for the partition
	InSync []kafka.BrokerID // the members of the ISR that are down; none if Empty is its last member
	// If Empty is the last member, these are the other replicas that have records, and those that cannot say.
	Have, MayHave []kafka.BrokerID
}

// Key is equal for equal waits.
func (w DiskWait) Key() string {
	return humanize.Number(w.Empty) + humanize.BrokerList(w.InSync) + humanize.BrokerList(w.Have) + humanize.BrokerList(w.MayHave)
}

// Reason names the empty broker, and those with records.
func (w DiskWait) Reason() string {
	switch {
	case len(w.InSync) > 0:
		return fmt.Sprintf("broker %d has no folder for it, and the records are on %s (in sync, but offline)", w.Empty, humanize.Brokers(w.InSync))
	case len(w.Have) > 0:
		return fmt.Sprintf("broker %d was the last in sync and has no folder for it, and there are records on %s", w.Empty, humanize.Brokers(w.Have))
	}
	return fmt.Sprintf("broker %d was the last in sync and has no folder for it, and there may be records on %s", w.Empty, humanize.Brokers(w.MayHave))
}

// Remedy says how to let a replica with records lead tps, and how to start empty.
func (w DiskWait) Remedy(tps []kafka.TopicPartition) string {
	elect := electUnclean(tps[0])
	var keep string
	switch {
	case len(w.InSync) > 0:
		keep = "start " + humanize.Brokers(w.InSync)
	case len(w.Have) > 0 && len(w.MayHave) > 0:
		keep = fmt.Sprintf("to let a replica with records lead, bring %s back, then %s; what the elected replica lacks is lost", humanize.Brokers(w.MayHave), elect)
	case len(w.Have) > 0:
		keep = fmt.Sprintf("to let a replica with records lead, %s; if broker %d alone had some records, those are lost", elect, w.Empty)
	default:
		keep = fmt.Sprintf("bring %s back, then %s", humanize.Brokers(w.MayHave), elect)
	}
	remedy := keep + "; to start empty instead, which erases those records, " + w.StartEmpty(tps[0])
	if len(tps) > 1 {
		remedy += "; likewise for the other partitions"
	}
	return remedy
}

// StartEmpty says how to let the empty replica lead.
func (w DiskWait) StartEmpty(tp kafka.TopicPartition) string {
	steps := fmt.Sprintf("create the empty folder %v in a log directory of broker %d and restart it", tp, w.Empty)
	if len(w.InSync) > 0 {
		steps += ", then " + electUnclean(tp) + " --first"
	}
	return steps
}

func electUnclean(tp kafka.TopicPartition) string {
	return fmt.Sprintf("run zkcontroller elect unclean --partition %v", tp)
}
