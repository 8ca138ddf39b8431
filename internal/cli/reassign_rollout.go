package cli

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
)

// executeAndWait is "reassign execute --wait".
func executeAndWait(cmd *cobra.Command, m *mutation, r *rollout) error {
	conn, err := m.at.open(cmd)
	if err != nil {
		return err
	}
	defer conn.close()
	r.step, r.dirPlan = conn.step, m.at.dirPlan
	r.notes, r.terminal = cmd.ErrOrStderr(), onTerminal(cmd.ErrOrStderr())
	var c change
	err = conn.step(cmd.Context(), func(ctx context.Context, admin clusterAdmin) (err error) {
		c, err = r.prepare(ctx, admin)
		return err
	})
	if err != nil {
		return err
	}
	if planFolder(cmd) != "" {
		c.notes = nil // the folder has the rollback
	}
	if err := m.confirm(cmd, conn, c); err != nil {
		return err
	}
	results, err := r.run(cmd.Context())
	if printErr := printResults(cmd.OutOrStdout(), *m.format, results); err == nil {
		return printErr
	}
	if _, left := r.throttlesLeft(); left {
		err = fmt.Errorf("%w; the throttles stay, so that moves in progress do not run at full speed", err)
	}
	return report.WithLines(err, nextCommands(cmd, r)...)
}

// nextCommands returns the lines that say how to continue, remove the throttles, and roll back.
func nextCommands(cmd *cobra.Command, r *rollout) []string {
	f := flagsOf(cmd)
	command := func(verb, plan string, flags ...string) string {
		words := append([]string{"reassign", verb, "--" + planFlag, plan, "--wait"}, connectFlags(cmd)...)
		for _, name := range append([]string{"bootstrap-server", commandConfig, "inter-broker-protocol-version", "timeout"}, flags...) {
			if cmd.Flags().Changed(name) {
				words = append(words, "--"+name, f.text(name))
			}
		}
		if r.additional && verb == "execute" {
			words = append(words, "--additional")
		}
		return "  " + report.Command(words...)
	}
	execute := func(plan string) string { return command("execute", plan, "throttle", dirRateFlag, "sizes") }
	plan, dir := f.text(planFlag), planFolder(cmd)
	lines := []string{"to continue:", execute(plan)}
	if batch, left := r.throttlesLeft(); left {
		if len(r.batches) > 1 { // verify would count the later batches as failed
			plan = filepath.Join(dir, fmt.Sprintf("%03d.json", batch+1))
		}
		lines = append(lines, "to remove the throttles when the moves in progress have ended:", command("verify", plan))
	}
	if dir != "" {
		lines = append(lines, "to roll back, when no move is in progress:", execute(filepath.Join(dir, planfile.BackFile)))
	}
	return lines
}
