// Package diskcheck has the questions that the guard against lost disks asks brokers, what their answers mean, and
// the words in which the controller and doctor explain why a partition waits.
package diskcheck

import "github.com/zkcontroller/zkcontroller/kafka"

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
	Broker     kafka.BrokerID         `json:"broker"`
	Lacking    []kafka.TopicPartition `json:"lacking,omitempty"`
	FailedDirs []string               `json:"failed_dirs,omitempty"` // each may hold any replica that the broker does not list
	Refusal    string                 `json:"refusal,omitempty"`     // why the broker cannot be asked, such as "denies DescribeLogDirs"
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
