package cluster

import (
	"fmt"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
)

// faultDone has the words that follow "broker 2". An operation that is not listed is shown by its name.
var faultDone = map[string]string{
	"kill":           "killed",
	"crash":          "crashed",
	"stop":           "stopped",
	"start":          "started",
	"restart":        "restarted",
	"bounce":         "killed and started again",
	"expire-session": "lost its ZooKeeper session",
	"pause":          "paused replication",
	"resume":         "resumed replication",
	"slow":           "slowed replication",
	"cut":            "cut off",
	"mend":           "reconnected",
	"refuse":         "closed its port",
	"accept":         "opened its port",
	"freeze":         "frozen",
	"thaw":           "thawed",
	"hang":           "stopped answering the controller",
	"unhang":         "answers the controller again",
	"answer":         "answers the controller with an error",
	"fail-log-dir":   "lost a log directory",
	"skew":           "shifted its clock",
	"clear":          "cleared of answer, hang, cut, skew and the faults on its followers",

	OpChangeAddress: "got a new address",
	OpAddBroker:     "added",
	OpMoveLeader:    "is asked to lead",
}

// DescribeFault says what a fault has done, such as "broker 3 cut off (peer 1)".
func DescribeFault(r brokers.FaultRequest) string {
	var details []string
	add := func(given bool, detail ...any) {
		if given {
			details = append(details, fmt.Sprint(detail...))
		}
	}
	if r.Follower != nil {
		add(true, "follower ", *r.Follower)
	}
	if r.Peer != nil {
		add(true, "peer ", *r.Peer)
	}
	add(r.DelayMS != 0, "by ", time.Duration(r.DelayMS)*time.Millisecond)
	add(r.BytesPerSecond != 0, "to ", humanize.Bytes(r.BytesPerSecond), "/s")
	add(r.Error != "", r.Error)
	add(r.API != "", r.API)
	add(r.Times > 0, humanize.Counted(r.Times, "request"))
	line := humanize.Broker(r.Broker) + ": " + r.Op
	if done, ok := faultDone[r.Op]; ok {
		line = humanize.Broker(r.Broker) + " " + done
	}
	if details = append(details, r.Partitions...); len(details) > 0 {
		line += " (" + strings.Join(details, ", ") + ")"
	}
	return line
}
