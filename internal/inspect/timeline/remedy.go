package timeline

import (
	"regexp"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// The commands in a controller's remedies that change the cluster.
var (
	znodeCommand    = regexp.MustCompile(`zkcontroller zk delete /[\w/]+`)
	electionCommand = regexp.MustCompile(`(zkcontroller elect unclean(?: --partition [\w.-]+)+(?: --first)?)(?: --bootstrap-server HOST:PORT)?`)
)

// AddressedRemedy makes the commands in a controller's remedy name their cluster. Otherwise they would
// change whichever cluster the reader's environment names. connect has the flags for ZooKeeper; an
// address that is not known is left for the reader to fill in.
func AddressedRemedy(remedy string, connect []string) string {
	flags := " --zookeeper HOST:PORT"
	if len(connect) > 0 {
		flags = strings.TrimPrefix(report.Command(connect...), report.Command())
	}
	remedy = znodeCommand.ReplaceAllStringFunc(remedy, func(command string) string { return command + flags })
	return electionCommand.ReplaceAllString(remedy, "$1 --bootstrap-server HOST:PORT") // older event logs lack the flag
}
