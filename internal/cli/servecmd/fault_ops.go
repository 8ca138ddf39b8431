package servecmd

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// faultOps says how the command line treats each of brokers.FaultOps.
var faultOps = map[string]struct {
	done  string   // follows "broker 2"
	needs []string // flags of which one must be given
	takes []string // other flags
}{
	"kill":           {done: "killed"},
	"crash":          {done: "crashed"},
	"stop":           {done: "stopped"},
	"start":          {done: "started"},
	"restart":        {done: "restarted"},
	"bounce":         {done: "killed and started again"},
	"expire-session": {done: "lost its ZooKeeper session"},
	"pause":          {done: "paused replication", takes: []string{"follower", "partitions"}},
	"resume":         {done: "resumed replication", takes: []string{"follower", "partitions"}},
	"slow":           {done: "slowed replication", needs: []string{"delay", "bytes-per-second"}, takes: []string{"follower", "partitions"}},
	"cut":            {done: "cut off", needs: []string{"peer"}},
	"mend":           {done: "reconnected", takes: []string{"peer"}},
	"refuse":         {done: "closed its port"},
	"accept":         {done: "opened its port"},
	"hang":           {done: "stopped answering the controller"},
	"unhang":         {done: "answers the controller again"},
	"answer":         {done: "answers the controller with an error", needs: []string{"error"}, takes: []string{"api", "times", "partitions"}},
	"fail-log-dir":   {done: "lost a log directory", takes: []string{"partitions"}},
	"skew":           {done: "shifted its clock", needs: []string{"delay"}},
	"clear":          {done: "cleared of faults"},
	"status":         {},

	cluster.OpChangeAddress: {done: "got a new address"},
	cluster.OpAddBroker:     {done: "added"},
}

// describeFault says what a fault has done, such as "broker 3 cut off (peer 1)".
func describeFault(r brokers.FaultRequest) string {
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
	line := humanize.Broker(r.Broker) + " " + faultOps[r.Op].done
	if details = append(details, r.Partitions...); len(details) > 0 {
		line += " (" + strings.Join(details, ", ") + ")"
	}
	return line
}

// printBrokerStatus prints whether a broker runs, the faults on its clients' requests, and a row for each of its replicas.
func printBrokerStatus(w io.Writer, s *brokers.Snapshot, faults []requestfault.Request) error {
	line := fmt.Sprintf("broker %d is %s", s.ID, strings.Replace(s.Phase, "leaving", "shutting down", 1))
	if !s.Registered && s.Phase != "down" {
		line += ", and not registered in ZooKeeper"
	}
	lines := [][]string{{line}}
	for _, f := range faults {
		lines = append(lines, []string{"fault on " + f.String()})
	}
	if err := cmdutil.PrintTable(w, nil, lines); err != nil || len(s.Partitions) == 0 {
		return err
	}
	var rows [][]string
	for _, p := range s.Partitions {
		role, isr, end := p.Role, "-", "-"
		if p.Offline {
			role = "offline"
		}
		if len(p.ISR) > 0 { // only a leader keeps it
			isr = humanize.BrokerList(p.ISR)
		}
		if p.Log != nil {
			end = fmt.Sprint(p.Log.End)
		}
		rows = append(rows, []string{p.Partition.String(), role, leaderName(p.Leader), isr, end})
	}
	return cmdutil.PrintTable(w, []string{"PARTITION", "ROLE", "LEADER", "ISR", "END OFFSET"}, rows)
}
