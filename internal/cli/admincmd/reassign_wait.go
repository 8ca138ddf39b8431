package admincmd

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
)

// executeAndWait is "reassign execute --wait".
func executeAndWait(cmd *cobra.Command, m *cmdutil.Mutation, r *clusteradmin.Rollout) error {
	conn, err := m.Target.Open(cmd)
	if err != nil {
		return err
	}
	defer conn.Close()
	r.Step, r.DirPlan, r.Pace.Client = conn.Step, m.Target.DirPlan, conn.ClientSettings()
	r.Notes, r.Terminal = cmd.ErrOrStderr(), cmdutil.OnTerminal(cmd.ErrOrStderr())
	var c clusteradmin.Change
	err = conn.Step(cmd.Context(), func(ctx context.Context, admin clusteradmin.Admin) (err error) {
		c, err = r.Prepare(ctx, admin)
		return err
	})
	if err != nil {
		return err
	}
	if cmdutil.PlanFolder(cmd) != "" {
		c.Notes = nil // the folder has the rollback
	}
	if err := m.Confirm(cmd, conn, c); err != nil {
		return err
	}
	results, err := r.Run(cmd.Context())
	if printErr := cmdutil.PrintResults(cmd.OutOrStdout(), *m.Format, results); err == nil {
		printDrained(cmd, conn, clusteradmin.Drain{Plan: slices.Concat(r.Batches...), Back: r.Back})
		return printErr
	}
	if _, left := r.ThrottlesLeft(); left {
		err = fmt.Errorf("%w; the throttles stay, so that reassignments in progress do not run at full speed", err)
	}
	return report.WithLines(err, nextCommands(cmd, r)...)
}

// nextCommands returns the lines that say how to continue, remove the throttles, and roll back.
func nextCommands(cmd *cobra.Command, r *clusteradmin.Rollout) []string {
	f := cmdutil.FlagsOf(cmd)
	command := func(verb, plan string, flags ...string) string {
		words := append([]string{"reassign", verb, notAFlag(plan), "--wait"}, cmdutil.ConnectFlags(cmd)...)
		for _, name := range append([]string{"bootstrap-server", cmdutil.CommandConfig, "inter-broker-protocol-version", "timeout"}, flags...) {
			if cmd.Flags().Changed(name) {
				words = append(words, "--"+name, f.Text(name))
			}
		}
		if r.Additional && verb == "execute" {
			words = append(words, "--additional")
		}
		return "  " + report.Command(words...)
	}
	execute := func(plan string) string { return command("execute", plan, "throttle", dirRateFlag, "sizes") }
	plan, dir := f.Text(cmdutil.PlanFlag), cmdutil.PlanFolder(cmd)
	again := execute(plan)
	if r.Force { // not for the rollback, which fills other disks
		again += " --force"
	}
	lines := []string{"to continue:", again}
	if batch, left := r.ThrottlesLeft(); left {
		if len(r.Batches) > 1 { // verify would count the later batches as failed
			plan = filepath.Join(dir, fmt.Sprintf("%03d.json", batch+1))
		}
		lines = append(lines, "to remove the throttles when the reassignments in progress have ended:", command("verify", plan))
	}
	if dir != "" {
		lines = append(lines, "to roll back, when no reassignment is in progress:", execute(filepath.Join(dir, planfile.BackFile)))
	}
	return lines
}

// notAFlag returns the name of a plan in a form that a command does not read as a flag.
func notAFlag(plan string) string {
	if plan != "-" && strings.HasPrefix(plan, "-") {
		return "./" + plan
	}
	return plan
}
