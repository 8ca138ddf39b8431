package record

import (
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outcome"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Record lists, in order, what one event read, wrote, decided and sent. The same event with the same ZooKeeper
// results produces the same record. docs/formats.md describes its JSON.
type Record struct {
	Seq         uint64            `json:"seq"`
	Time        time.Time         `json:"time"`
	Micros      int64             `json:"micros"` // how long it took
	Event       string            `json:"event"`
	About       any               `json:"about,omitempty"` // the event's content, without functions
	Active      bool              `json:"active"`          // whether the controller was active at its end
	Epoch       int32             `json:"controller_epoch"`
	Reads       []RecordedRead    `json:"reads,omitempty"`
	Writes      []RecordedWrite   `json:"writes,omitempty"`
	Transitions []Transition      `json:"transitions,omitempty"`
	Requests    []RecordedRequest `json:"requests,omitempty"`
	Error       string            `json:"error,omitempty"`

	Waited   int64           `json:"waited_micros,omitempty"` // time in the queue
	Cause    *cause.Cause    `json:"cause,omitempty"`         // nil if the event's source gave none
	Together []RecordedEvent `json:"together,omitempty"`      // the rest of the batch

	NoBrokerAnswered      bool `json:"no_broker_answered,omitempty"`      // it waits for a broker to show that it reaches ZooKeeper
	AbsentBrokersAnswered bool `json:"absent_brokers_answered,omitempty"` // the absent members of ISRs still run

	Problems        []problem.Problem `json:"problems,omitempty"` // what it refused, ignored or waits for
	OmittedProblems int               `json:"omitted_problems,omitempty"`
	Result          *outcome.Result   `json:"result,omitempty"` // how a watch has ended, unless Problems or Error say that

	Reassigned    int      `json:"reassigned,omitempty"` // how many partitions have reached their target replicas
	DeletedTopics []string `json:"-"`                    // those whose deletion has ended

	DiskAnswers []diskcheck.DiskAnswer `json:"disk_answers,omitempty"` // for the guard against lost disks

	// WriteOrder has the Order of each call of Store.Write or Store.Transact, like that of a Transition.
	WriteOrder []int `json:"-"`

	OmittedReads       int `json:"omitted_reads,omitempty"` // see Controller.SetRecordLimit
	OmittedTransitions int `json:"omitted_transitions,omitempty"`
}

// RecordedEvent is an event that was handled together with the first of a Record.
type RecordedEvent struct {
	Cause *cause.Cause `json:"cause,omitempty"`
	About any          `json:"about,omitempty"`
}

// RecordedRead is one answered read.
type RecordedRead struct {
	Op       string   `json:"op"`
	Path     string   `json:"path"`
	Watch    bool     `json:"watch,omitempty"`
	Code     string   `json:"code"`
	Data     *string  `json:"data,omitempty"` // null payloads are left out
	Version  int32    `json:"version"`
	Children []string `json:"children,omitempty"`

	// Only in event logs: the rest of the Stat, and the reason for the code "failed".
	Czxid       int64  `json:"czxid,omitempty"`
	Mzxid       int64  `json:"mzxid,omitempty"`
	Mtime       int64  `json:"mtime,omitempty"`
	Owner       int64  `json:"owner,omitempty"`
	NumChildren int32  `json:"num_children,omitempty"`
	Error       string `json:"error,omitempty"`
}

// RecordedWrite is one write and its outcome.
type RecordedWrite struct {
	Op      string  `json:"op"`
	Path    string  `json:"path"`
	Data    *string `json:"data,omitempty"`
	Expect  int32   `json:"if_version"`
	Code    string  `json:"code"`
	Version int32   `json:"version"` // after it

	// Only in event logs.
	Created string `json:"created,omitempty"` // the path of a sequential znode
	Error   string `json:"error,omitempty"`   // the reason for the code "failed"
}

// Transition is a change of state and its cause, or one that failed and why.
type Transition struct {
	Who        string            `json:"who"` // topic-partition, or topic-partition/broker
	From       string            `json:"from"`
	To         string            `json:"to"`
	Cause      string            `json:"cause,omitempty"`
	Leadership *kafka.Leadership `json:"leadership,omitempty"`
	Unclean    bool              `json:"unclean,omitempty"` // the leader is from outside the ISR: records may be lost
	Error      string            `json:"error,omitempty"`
	Chosen     string            `json:"chosen,omitempty"` // as in Decision
	Rule       string            `json:"rule,omitempty"`
	// Order is its place among the event's transitions, decisions, writes and requests, from 1. Older logs have none.
	Order int `json:"order,omitempty"`
}

// RecordedRequest is one control request as it was queued.
type RecordedRequest struct {
	Kind       string   `json:"kind"`
	To         int32    `json:"to"`
	Partitions []string `json:"partitions"`
	Omitted    int      `json:"omitted_partitions,omitempty"` // see Controller.SetRecordLimit
	Hash       string   `json:"hash,omitempty"`               // of the whole request; only in event logs
	Deletes    int      `json:"deletes,omitempty"`            // how many of the partitions of a StopReplica are to be deleted
	Order      int      `json:"order,omitempty"`              // as in Transition
}

// Decision is a successful write of a partition's state znode, with its reason.
type Decision struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	Replicas  []kafka.BrokerID `json:"replicas"`
	Before    kafka.Leadership `json:"before,omitzero"` // zero if Cause is "new"
	After     kafka.Leadership `json:"after"`
	// Cause is the name of a statemachine.Strategy, or "new", "replica-offline", "alter-partition", "epoch-bump" or
	// "follower-left-out".
	Cause   string `json:"cause"`
	Chosen  string `json:"chosen,omitempty"` // for an election: see statemachine.Context.Why
	Rule    string `json:"rule"`             // a section of the specification
	Unclean bool   `json:"outside_isr,omitempty"`
	Order   int    `json:"order,omitempty"` // as in Transition
}
