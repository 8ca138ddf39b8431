package servecmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// allBrokers stands for BROKER in a fault on clients' requests.
const allBrokers = "all"

// runRequestFault is the fault command for requestfault.Ops.
func (f *faultFlags) runRequestFault(cmd *cobra.Command, args []string, format string) error {
	req, err := f.requestFault(cmd, args)
	if err != nil {
		return err
	}
	var answer requestfault.Response
	err = f.withPort(cmd, func(ctx context.Context, p adminPort) error {
		return p.post(ctx, req, "fault status", &answer)
	})
	if err != nil {
		return err
	}
	if answer.Warning != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", report.Printable(answer.Warning))
	}
	return cmdutil.PrintData(cmd.OutOrStdout(), format, answer, nil, [][]string{{answer.Message}})
}

// requestFault parses and checks the arguments and flags.
func (f *faultFlags) requestFault(cmd *cobra.Command, args []string) (requestfault.Request, error) {
	given := cmd.Flags().Changed
	req := requestfault.Request{Op: args[0], API: f.fields.API, Error: f.fields.Error, Topic: f.topic, DelayMS: f.delay.Milliseconds(), Overtake: f.overtake}
	if len(args) != 2 {
		return req, cmdutil.UsageError("give one broker's id or %s, as in fault %s %[1]s", allBrokers, req.Op)
	}
	if id, ok := zkpaths.ParseBrokerID(args[1]); ok {
		req.Broker = &id
	} else if args[1] != allBrokers {
		return req, cmdutil.UsageError("%q is not a broker id; give one number, or %s", args[1], allBrokers)
	}
	for _, flag := range []string{"follower", "partitions", "bytes-per-second", "peer"} {
		if given(flag) {
			return req, cmdutil.UsageError("--%s does not apply to fault %s; leave it out", flag, req.Op)
		}
	}
	req.NewTopic = f.newTopic
	if given("topic") && req.Topic == "" {
		return req, cmdutil.UsageError("--topic is empty; name one, or leave it out to act on all")
	}
	if given("times") {
		req.Times = &f.fields.Times
	}
	if given("applied") {
		req.Applied = &f.applied
	}
	if err := req.Check(); err != nil {
		return req, cmdutil.UsageError("%w", err)
	}
	return req, nil
}

// completeAPI offers the controller's requests for answer, and otherwise the most common ones of clients.
func completeAPI(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 && requestfault.IsOp(args[0]) {
		return []string{"Produce", "Fetch", "Metadata", "ListOffsets", "FindCoordinator", "JoinGroup", "SyncGroup", "Heartbeat", "OffsetCommit",
			"OffsetFetch", "InitProducerId", "AddPartitionsToTxn", "TxnOffsetCommit", "EndTxn"}, cobra.ShellCompDirectiveNoFileComp
	}
	return []string{"LeaderAndIsr", "UpdateMetadata", "StopReplica"}, cobra.ShellCompDirectiveNoFileComp
}
