package admincmd

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
)

func reassignVerify() *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify PLAN", Short: "Show which reassignments of a plan are done, and remove throttles",
		Long: `PLAN is what "execute" was given. The exit code is 5 if some reassignments are
in progress, and 1 if some failed. When none at all is in progress, the command
removes the replication throttles of the plan's topics and of all brokers, as
Kafka's tool does, and lists them on standard error.

It asks the brokers how much is left to copy. It warns if a throttle would need
over a day for that; only --zookeeper shows the rates. With --wait, it also
warns if it measures no progress or too little, and keeps waiting.`,
		Example: "  zkcontroller reassign verify plan.json --wait --zookeeper localhost:2181",
	}
	f := cmd.Flags()
	planArgument(cmd)
	keep := f.Bool("preserve-throttles", false, "leave replication throttles as they are")
	wait := f.Bool("wait", false, "wait until the reassignments have ended, however long they take")
	format, at := cmdutil.FormatFlag(cmd), cmdutil.TargetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		moves, err := at.ReadPlan(cmd)
		if err != nil {
			return err
		}
		at.Probes = true
		conn, err := at.Open(cmd)
		if err != nil {
			return err
		}
		defer conn.Close()
		var v clusteradmin.Verification
		pace := clusteradmin.Pace{Client: conn.ClientSettings()}
		noteOf := pace.Note
		if *wait {
			noteOf = pace.Follow
		}
		poll := func() ([]clusteradmin.Result, error) {
			err := conn.Step(cmd.Context(), func(ctx context.Context, admin clusteradmin.Admin) (err error) {
				v, err = clusteradmin.VerifyMoves(ctx, admin, moves, *keep)
				for _, line := range v.Removed {
					report.PrintLine(cmd.ErrOrStderr(), line)
				}
				if err != nil {
					return err
				}
				if note := noteOf(ctx, admin, v); note != "" {
					report.PrintLine(cmd.ErrOrStderr(), note)
				}
				return nil
			})
			return v.Results, err
		}
		if *wait {
			err = clusteradmin.AwaitMoves(cmd.Context(), cmd.ErrOrStderr(), poll)
		} else {
			_, err = poll()
		}
		if v.Results == nil {
			return err
		}
		if err := cmp.Or(cmdutil.PrintResults(cmd.OutOrStdout(), *format, v.Results), err); err != nil {
			return err
		}
		if v.Outcome() != clusteradmin.ResultFailed {
			printDrained(cmd, conn, clusteradmin.Drain{Plan: moves, Back: at.Back})
		}
		switch v.Outcome() {
		case clusteradmin.ResultFailed:
			return cmdutil.WithCode(1, cmdutil.ErrSilent)
		case clusteradmin.ResultInProgress:
			return cmdutil.WithCode(5, cmdutil.ErrSilent)
		}
		return nil
	}
	return cmd
}

// printDrained follows the results, so that "complete" is not the last word on a broker that is not empty.
func printDrained(cmd *cobra.Command, conn *cmdutil.Connection, d clusteradmin.Drain) {
	_ = conn.Step(cmd.Context(), func(ctx context.Context, admin clusteradmin.Admin) error { // the results decide the exit code
		d.Print(ctx, admin, cmd.ErrOrStderr())
		return nil
	})
}
