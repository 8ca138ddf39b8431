package admincmd

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// readDemote reads --demote, and refuses the goals that copy replicas.
func readDemote(f cmdutil.ParsedFlags, balance placement.Options) ([]kafka.BrokerID, error) {
	if !f.Set.Changed("demote") {
		return nil, nil
	}
	const conflict = "--demote only reorders replicas, and %s moves them: execute that plan first, and then demote"
	for _, other := range []string{"broker-list", "decommission", "replication-factor", "from-scratch"} {
		if f.Set.Changed(other) {
			return nil, cmdutil.UsageError(conflict, "--"+other)
		}
	}
	if balance.SpreadsAll() {
		return nil, cmdutil.UsageError(conflict, "--balance replicas, bytes or racks")
	}
	return readIDs(f, "demote")
}

// printDemotionSteps says how to carry out a demotion and how to undo it. dir is that of --out-dir, or "".
func printDemotionSteps(cmd *cobra.Command, goals reassignplan.Goals, r *reassignplan.Report, dir string) {
	step := func(why string, words ...string) {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s:\n  %s\n", why, report.Command(slices.Concat(words, clusterFlags(cmd))...))
	}
	moves := len(r.Folder.All.Moves) > 0
	switch {
	case moves && dir == "":
		step("to reorder the replicas, save the plan as plan.json and run", "reassign", "execute", "plan.json", "--wait")
	case moves:
		step("to reorder the replicas", "reassign", "execute", notAFlag(dir), "--wait")
	}
	if r.NeedsElection {
		step("to move the leaders, which the plan alone does not do", electionOf(goals, r)...)
	}
	if moves && dir != "" {
		step("to roll back, run this and then a preferred election", "reassign", "execute", notAFlag(filepath.Join(dir, planfile.BackFile)), "--wait")
	}
}

// electionOf returns the command that elects the preferred leaders of the selected topics. In other
// topics, an election could hand partitions to a demoted broker.
func electionOf(goals reassignplan.Goals, r *reassignplan.Report) []string {
	words := []string{"elect", "preferred"}
	if goals.Topics == nil {
		return append(words, "--all")
	}
	for _, topic := range r.Topics {
		words = append(words, "--topic", topic)
	}
	return words
}

// clusterFlags returns the flags of this call that lead a printed command to the same cluster by the
// same way. Beside --zookeeper, --bootstrap-server only provides sizes.
func clusterFlags(cmd *cobra.Command) []string {
	f, words := cmdutil.FlagsOf(cmd), cmdutil.ConnectFlags(cmd)
	for _, name := range []string{"bootstrap-server", cmdutil.CommandConfig} {
		if f.Set.Changed(name) && !f.Set.Changed("zookeeper") {
			words = append(words, "--"+name, f.Text(name))
		}
	}
	return words
}
