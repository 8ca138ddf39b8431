package servecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/faultop"
	"github.com/zkcontroller/zkcontroller/internal/ports/requestfault"
)

// usualFaultOps are those that the help of fault shows, in its order.
var usualFaultOps = []string{"kill", "crash", "stop", "start", "bounce", "pause", "slow", "resume", "status", "heal"}

// faultHelp is the description of the fault command.
func faultHelp() string {
	return "Acts on a dev or broker process. The usual OPs are:\n" + faultOpsTable(usualFaultOps) +
		fmt.Sprintf("\n\"zkcontroller help operations\" lists all %d. The others cut links, fail disks, add brokers, and fail or delay clients' requests.", len(allFaultOps))
}

// printFaultHelp narrows the page of fault to the operation that was named, if any.
func printFaultHelp(cmd *cobra.Command, args []string) {
	name := cmd.Flags().Arg(0)
	if does := faultOpDoes(name); does != "" {
		argument, flags := faultSyntax(name)
		cmd.Use = strings.TrimSpace("fault " + name + " " + argument)
		cmd.Short = strings.ToUpper(does[:1]) + does[1:]
		cmd.Long = `"zkcontroller help operations" lists the others. See docs/faults.md.`
		cmd.Example = ""
		cmd.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
			if !slices.Contains(flags, f.Name) && !slices.Contains(commonFaultFlags, f.Name) {
				f.Hidden = true
			}
		})
	}
	cmdutil.PrintHelp(cmd, args)
}

// requestOpFlags has the flags of each of requestfault.Ops, besides those that select requests.
var requestOpFlags = map[string][]string{
	requestfault.OpFail:  {"times", "skip", "error", "applied", "overtake"},
	requestfault.OpDelay: {"times", "skip", "delay"},
	requestfault.OpLose:  {"times", "skip"},
	requestfault.OpKill:  {"times", "skip"},
}

// faultSyntax returns the argument of an operation, and its own flags.
func faultSyntax(op string) (argument string, flags []string) {
	switch {
	case op == "cluster":
		return "", nil
	case op == "group":
		return "GROUP", groupFlags
	case op == "hits":
		return "NAME|API", []string{"times"}
	case op == "status":
		return "[BROKER]", nil
	case requestfault.IsOp(op):
		selectors := []string{"api", "topic", "new-topic", "partitions", "group", "transactional-id", "client-id", "name"}
		return "BROKER|" + allBrokers, append(selectors, requestOpFlags[op]...)
	case faultop.IsChangeOp(op):
		needs, fields := faultop.ChangeFields(op)
		if slices.Contains(needs, "broker") {
			argument = "BROKER"
		} else if slices.Contains(fields, "broker") {
			argument = "[BROKER]"
		}
		return argument, fields
	}
	_, flags = faultop.Fields(op)
	return "BROKER", flags
}

// faultOpDoes returns what an operation does, or "" if there is none of that name.
func faultOpDoes(name string) string {
	for _, op := range allFaultOps {
		if op.Op == name {
			return op.Does
		}
	}
	return ""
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
			"\n\"zkcontroller fault OP --help\" has the flags of one.\nSee docs/faults.md."}
}

// faultOpsTable has a line for each operation, with what it does.
func faultOpsTable(names []string) string {
	var table strings.Builder
	for _, name := range names {
		fmt.Fprintf(&table, "  %-15s  %s\n", name, faultOpDoes(name))
	}
	return table.String()
}
