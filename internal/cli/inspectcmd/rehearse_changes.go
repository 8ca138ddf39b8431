package inspectcmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
)

// A changeReader returns the change that the flags of cmd describe, and sets the
// options that belong to it. cmd is a subcommand of rehearse or the live command,
// whose flags have the same names.
type changeReader func(cmd *cobra.Command, o *rehearsal.Options) (rehearsal.Change, error)

func readReassign(cmd *cobra.Command, o *rehearsal.Options) (rehearsal.Change, error) {
	f := cmdutil.FlagsOf(cmd)
	if o.Throttle = f.Number("throttle"); o.Throttle <= 0 && o.Throttle != clusteradmin.NoThrottle {
		return nil, cmdutil.UsageError("--throttle %d: give at least 1 byte a second, or leave it out", o.Throttle)
	}
	o.Force = f.On("force")
	if dir := cmdutil.PlanFolder(cmd); dir != "" {
		o.Batches, _ = planfile.ReadBatches(dir) // if they are faulty, the whole plan can still be rehearsed
	}
	moves, err := cmdutil.CheckPlanFile(cmd, o)
	if err == nil {
		o.Sizes, err = cmdutil.ReadSizes(cmd)
	}
	return rehearsal.Reassign{Moves: moves, Additional: f.On("additional")}, err
}

func readCancel(cmd *cobra.Command, o *rehearsal.Options) (rehearsal.Change, error) {
	if cmdutil.FlagsOf(cmd).Text(cmdutil.PlanFlag) == "" {
		return rehearsal.Cancel{}, nil
	}
	moves, err := cmdutil.CheckPlanFile(cmd, o)
	if err == nil && len(moves)+len(o.Findings) == 0 {
		return nil, cmdutil.UsageError("the plan names no partition; leave it out to rehearse canceling all reassignments")
	}
	return rehearsal.Cancel{Partitions: clusteradmin.PartitionsOf(moves)}, err
}

// namedElection is an election whose partitions only the copy of the cluster can tell.
type namedElection struct {
	rehearsal.Elect
	selection clusteradmin.Selection
}

func readElect(cmd *cobra.Command, _ *rehearsal.Options) (rehearsal.Change, error) {
	selection, err := cmdutil.ReadElection(cmd)
	elect := rehearsal.Elect{Unclean: cmd.Name() == "unclean", First: cmdutil.FlagsOf(cmd).On("first")}
	return namedElection{elect, selection}, err
}

// resolveNames looks up the topics and partitions that a change names.
func resolveNames(ctx context.Context, change rehearsal.Change, tree zkmeta.Source) (_ rehearsal.Change, err error) {
	e, ok := change.(namedElection)
	if !ok {
		return change, nil
	}
	e.Partitions, err = e.selection.ResolveIn(ctx, tree)
	return e.Elect, err
}

func readDelete(cmd *cobra.Command, _ *rehearsal.Options) (rehearsal.Change, error) {
	names, err := cmdutil.FlagsOf(cmd).LegalTopics()
	return rehearsal.Delete{Topics: names, IfExists: cmdutil.FlagsOf(cmd).On("if-exists")}, err
}

func readAlter(cmd *cobra.Command, _ *rehearsal.Options) (_ rehearsal.Change, err error) {
	f := cmdutil.FlagsOf(cmd)
	c := rehearsal.Alter{Partitions: int32(f.Number("partitions"))}
	if c.Topics, err = f.LegalTopics(); err != nil {
		return nil, err
	}
	if c.SetConfig, err = cmdutil.ParsePairs(f.List("set")); err != nil {
		return nil, err
	}
	if c.DeleteConfig, c.MustHave, err = f.UnsetKeys(c.SetConfig); err != nil {
		return nil, err
	}
	switch c.Assignment, err = cmdutil.ParseRows(f.Text("replica-assignment")); {
	case err != nil:
		return nil, err
	case c.Partitions == 0 && len(c.SetConfig)+len(c.DeleteConfig) == 0:
		return nil, cmdutil.UsageError("nothing to change: give --partitions")
	case c.Assignment != nil && len(c.Assignment) != int(c.Partitions):
		return nil, cmdutil.UsageError("--replica-assignment has %d partitions, --partitions says %d", len(c.Assignment), c.Partitions)
	}
	return c, nil
}
