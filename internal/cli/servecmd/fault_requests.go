package servecmd

import (
	"context"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/ports/requestfault"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// allBrokers stands for BROKER in a fault on clients' requests.
const allBrokers = "all"

// aimFlags are only for requestfault.Ops.
var aimFlags = []string{"group", "transactional-id", "client-id", "skip", "name"}

func (f *faultFlags) addAim(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.aim.Group, "group", "", "only the requests of this group")
	flags.StringVar(&f.aim.TransactionalID, "transactional-id", "", "only the requests with this transactional id")
	flags.StringVar(&f.aim.ClientID, "client-id", "", "only the requests of this client")
	cmdutil.NumberVar(flags, &f.aim.Skip, "skip", 0, "let `N` matching requests pass first")
	flags.StringVar(&f.aim.Name, "name", "", "a name by which fault hits finds the fault")
}

// showHits prints the hits of a fault on requests, after waiting for --times of them.
func (f *faultFlags) showHits(cmd *cobra.Command, op string, args []string, format string) error {
	if len(args) != 1 || args[0] == "" {
		return cmdutil.UsageError("give one fault's --name or --api, as in fault %s Produce", op)
	}
	query := url.Values{"timeout_ms": {fmt.Sprint(f.timeout.Milliseconds())}}
	if cmd.Flags().Changed("times") {
		if f.fields.Times < 1 {
			return cmdutil.UsageError("--times is %d; give at least 1, or leave it out not to wait", f.fields.Times)
		}
		query.Set("at_least", fmt.Sprint(f.fields.Times))
	}
	f.timeout += answerTime
	var tally requestfault.Tally
	if err := f.get(cmd, "/fixture/hits/"+url.PathEscape(args[0])+"?"+query.Encode(), &tally); err != nil {
		return err
	}
	return cmdutil.PrintData(cmd.OutOrStdout(), format, tally, nil, [][]string{{humanize.Counted(tally.Hits, "hit"), tally.Fault}})
}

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
	req := f.aim
	req.Op, req.API, req.Error, req.DelayMS = args[0], f.fields.API, f.fields.Error, f.delay.Milliseconds()
	req.Topic, req.Partitions, req.Overtake = f.topic, f.fields.Partitions, f.overtake
	if len(args) != 2 {
		return req, cmdutil.UsageError("give one broker's id or %s, as in fault %s %[1]s", allBrokers, req.Op)
	}
	if id, ok := zkpaths.ParseBrokerID(args[1]); ok {
		req.Broker = &id
	} else if args[1] != allBrokers {
		return req, cmdutil.UsageError("%q is not a broker id; give one number, or %s", args[1], allBrokers)
	}
	for _, flag := range []string{"follower", "bytes-per-second", "peer"} {
		if given(flag) {
			return req, cmdutil.UsageError("--%s does not apply to fault %s; leave it out", flag, req.Op)
		}
	}
	req.NewTopic = f.newTopic
	for _, flag := range append([]string{"topic"}, aimFlags...) {
		if given(flag) && cmd.Flag(flag).Value.String() == "" {
			return req, cmdutil.UsageError("--%s is empty; name one, or leave it out to act on all", flag)
		}
	}
	if req.Op == requestfault.OpClear { // the others cannot do without an api
		if cmd.Flags().Changed("api") && f.fields.API == "" { // as from an unset shell variable
			printWarnings(cmd, []string{"--api is empty, which means all"})
		}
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
