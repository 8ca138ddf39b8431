package rehearsal

import (
	"context"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A Change is one of [Reassign], [Cancel], [Elect], [Stop], [Lose], [Restart],
// [Wipe], [Delete], [Alter] and [Failover].
type Change interface {
	// rehearse makes the change, lets the cluster settle and adds its findings.
	rehearse(*rehearsal)
}

// CatchUp selects the replicas that may join an ISR.
type CatchUp string

const (
	CatchUpAdded CatchUp = "added" // those that the change adds or brings back; the default
	CatchUpAll   CatchUp = "all"
	CatchUpNone  CatchUp = "none"
)

// Options configures a rehearsal. Only Settings is required.
type Options struct {
	Settings Settings
	CatchUp  CatchUp
	ByZnode  bool // write a znode instead of sending a request

	LogDirs planfile.LogDirs // that the plan of a Reassign names
	// Batches has the order in which that plan runs, for the checks of disks and throttles. nil is one batch.
	Batches [][]zkpaths.Reassignment
	Force   bool // a plan that cannot fit is only a warning

	Sizes    map[kafka.TopicPartition]int64 // in bytes
	Throttle int64                          // bytes a second for each broker; none unless positive

	Steps, Writes, After bool // fill in StepList, WriteList and After of the report

	Connect []string // flags such as --zookeeper, for the commands in remedies

	// InferRelease replaces the Settings that have no origin with those of the
	// release that the tree and the brokers' answers point to.
	InferRelease bool

	// Ask, if set, gets the brokers' answers; see brokermeta.Client.Ask.
	Ask func(context.Context, *zkmeta.Cluster, brokermeta.Parts) *brokermeta.Cluster

	// ReadAgain pauses and copies the live cluster once more. If it is set, the brokers' answers are
	// compared with the znodes: a later copy replaces one that they contradict, and no change is safe
	// while a difference lasts.
	ReadAgain func(context.Context) (*zkmeta.Tree, error)

	// LastBrokerChange is the result of doctor.LastBrokerChange for the live cluster. Only a Wipe needs it.
	LastBrokerChange int64

	// DualWrite says that a KRaft controller was seen writing to the tree.
	DualWrite bool

	// Findings are those of the caller's input, such as a plan file. If one is
	// an error, nothing is rehearsed.
	Findings []report.Finding

	// NewController, if set, replaces controller.New, to record the events.
	NewController func(controller.Options, controller.Store, controller.Channels, controller.Timers, *controller.Queue, logrus.FieldLogger) *controller.Controller
}
