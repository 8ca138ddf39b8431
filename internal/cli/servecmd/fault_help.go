package servecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

// faultPairs has the operations that share a line of the help, which must fit two screens.
var faultPairs = []struct{ first, second, does string }{
	{"kill", "crash", "end the process; its session closes at once, or times out"},
	{"stop", "start", "do a controlled shutdown; start a broker that is down"},
	{"restart", "bounce", "stop and start; kill and start"},
	{"pause", "resume", "stop fetching from leaders; fetch at full speed again"},
	{"slow", "skew", "delay or throttle fetching; shift the clock by --delay"},
	{"cut", "mend", "block fetches and control requests with a peer; end that"},
	{"refuse", "accept", "close the port; open it again"},
	{"freeze", "thaw", "accept connections but answer nothing; go on"},
	{"hang", "unhang", "stop answering the controller's requests; answer them"},
	{"answer", "clear", "fail control requests; end answer, hang, cut and skew"},
	{"status", "heal", "list the faults, of all brokers if none is named; end all"},
	{"cluster", "group", "show brokers and controller; show or wait for a group"},
	{"expire-session", "fail-log-dir", "get a new session; take partitions offline"},
	{"change-address", "add-broker", "restart on a new port; start one more broker"},
	{"move-leader", "delete-topic", "lead --partitions; delete --topic (no BROKER)"},
	{"fail-request", "delay-request", "give clients an --error; make them wait"},
	{"lose-answer", "clear-requests", "serve clients but hang up; end these faults"},
}

// faultOpsHelp lists all operations with what they do.
func faultOpsHelp() string {
	var text strings.Builder
	var shown []string
	for _, op := range allFaultOps {
		for _, pair := range faultPairs {
			if pair.first == op.Op {
				shown = append(shown, pair.second)
				op.Op, op.Does = pair.first+", "+pair.second, pair.does
			}
		}
		if !slices.Contains(shown, op.Op) {
			width := 15
			if len(op.Op) > width {
				width = 28
			}
			text.WriteString(cmdutil.WrapAfter(fmt.Sprintf("  %-*s ", width, op.Op), op.Does))
		}
	}
	return text.String()
}
