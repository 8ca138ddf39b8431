package eventlog

import (
	"os"
	"runtime/debug"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// NewHeader returns the header of a run that starts now in this process. It records o with its defaults.
func NewHeader(run string, o controller.Options) Header {
	o = o.WithDefaults()
	return Header{Form: Form, Run: run, At: o.Now(), PID: os.Getpid(), Program: program(), Revision: Revision, Options: Options{
		ID: o.ID, Version: o.Version.String(), Unclean: o.UncleanElection, DeleteTopics: o.DeleteTopics, AutoRebalance: o.AutoRebalance,
		ImbalancePercent: o.ImbalancePercent, ImbalanceCheck: o.ImbalanceCheck, DefaultPartitions: o.DefaultPartitions,
		DefaultReplication: o.DefaultReplication, TieredStorage: o.TieredStorage, KafkaOrder: o.KafkaOrder,
		DeletionLinger: o.DeletionLinger, ControlListener: o.ControlListener, Principal: o.Principal, Self: o.Self,
		TakeOver: o.TakeOver, Register: o.Register, Preflight: o.Preflight != nil, Dedicated: o.Dedicated, UncleanGiven: o.UncleanGiven,
		TakeOverWait: o.TakeOverWait, GuardLostDisks: o.Disks != nil}}
}

// controllerOptions returns the recorded options. Their clock and random numbers are constant, for a tap to replace.
func (h Header) controllerOptions() (controller.Options, error) {
	o := h.Options
	version, err := kafka.ParseProtocolVersion(o.Version)
	var preflight func()
	if o.Preflight {
		preflight = func() {} // its answer is an event in the record
	}
	return controller.Options{
		ID: o.ID, Version: version, UncleanElection: o.Unclean, DeleteTopics: o.DeleteTopics, AutoRebalance: o.AutoRebalance,
		ImbalancePercent: o.ImbalancePercent, ImbalanceCheck: o.ImbalanceCheck, DefaultPartitions: o.DefaultPartitions,
		DefaultReplication: o.DefaultReplication, TieredStorage: o.TieredStorage, KafkaOrder: o.KafkaOrder,
		DeletionLinger: o.DeletionLinger, ControlListener: o.ControlListener, Principal: o.Principal, Self: o.Self,
		TakeOver: o.TakeOver, Register: o.Register, Preflight: preflight,
		Dedicated: o.Dedicated, UncleanGiven: o.UncleanGiven, TakeOverWait: o.TakeOverWait,
		Now: func() time.Time { return h.At }, Rand: func(int) int { return 0 }, UUID: func() kafka.TopicID { return kafka.TopicID{} }}, err
}

// program returns the version of the main module, which names the commit of an untagged build.
func program() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Version
	}
	return ""
}
