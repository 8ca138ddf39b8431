package servecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
)

// usualFaultOps are those that the help of fault shows, in its order.
var usualFaultOps = []string{"kill", "crash", "stop", "start", "bounce", "pause", "slow", "resume", "status", "heal"}

// faultHelp is the description of the fault command.
func faultHelp() string {
	return "Acts on a dev or broker process. The usual OPs are:\n" + faultOpsTable(usualFaultOps) +
		fmt.Sprintf("\n\"zkcontroller help operations\" lists all %d. The others cut links, fail disks, add brokers, and fail or delay clients' requests.", len(allFaultOps))
}

// operationsTopic returns the page "help operations".
func operationsTopic() *cobra.Command {
	var onCluster, onRequests []string
	for _, op := range allFaultOps {
		if requestfault.IsOp(op.Op) {
			onRequests = append(onRequests, op.Op)
		} else {
			onCluster = append(onCluster, op.Op)
		}
	}
	return &cobra.Command{Use: "operations", Short: "All operations of fault",
		Long: "On brokers and the cluster:\n" + faultOpsTable(onCluster) +
			"\nOn clients' requests, where BROKER may be all:\n" + faultOpsTable(onRequests) +
			"\n\"zkcontroller fault --help\" has the flags. See docs/reference/faults.md."}
}

// faultOpsTable has a line for each operation, with what it does.
func faultOpsTable(names []string) string {
	var table strings.Builder
	for _, name := range names {
		i := slices.IndexFunc(allFaultOps, func(op struct{ Op, Does string }) bool { return op.Op == name })
		fmt.Fprintf(&table, "  %-15s  %s\n", name, allFaultOps[i].Does)
	}
	return table.String()
}
