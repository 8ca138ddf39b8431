package inspectcmd

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/zkshell"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func zkCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "zk", Short: "Read, watch and write znodes, as a ZooKeeper client", Args: cobra.NoArgs,
		Long: `Shows znodes with their meaning to Kafka, and checks changes before making them.

Without a command, zk reads commands from standard input, one on each line.
On a terminal it has a prompt, a history and completion with Tab. Otherwise it
stops at the first line that fails, with that line's exit code.`,
		Example: `  # Create, reassign, read and delete a topic by its znodes, in the cluster
  # of the first examples in "broker --help" and "run --help".
  export ZKC_ZOOKEEPER=127.0.0.1:2181/sandbox
  zkcontroller zk create -y /brokers/topics/t \
    '{"version":1,"partitions":{"0":[1,2]}}'
  zkcontroller zk create -y /admin/reassign_partitions \
    '{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[3,2]}]}'
  zkcontroller zk get /brokers/topics/t/partitions/0/state
  zkcontroller zk create -y /admin/delete_topics/t

  # A shell, on a live cluster or on a snapshot.
  zkcontroller zk --zookeeper 127.0.0.1:2181
  zkcontroller zk --snapshot before.jsonl`,
	}
	z := &zkTool{}
	z.connectFlags(cmd, true)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return z.runShell(cmd) }
	cmd.AddCommand(ZKVerbs(nil)...)
	return cmd
}

// zkTool is what the verbs of zk share. Each verb has its own session, also in the
// shell, which therefore outlasts an outage of ZooKeeper.
type zkTool struct {
	cmdutil.Source
	shell *cmdutil.OpenSource         // the shell's snapshot or configuration; nil outside it
	ask   func(context.Context) error // replaces the confirmation prompt if set
}

func (z *zkTool) verbs() []*cobra.Command {
	verbs := []*cobra.Command{z.lsCommand(), z.getCommand(), z.statCommand(), z.treeCommand(), z.aclCommand(),
		z.watchCommand(), z.createCommand(), z.setCommand(), z.deleteCommand()}
	for _, verb := range verbs {
		verb.ValidArgsFunction = func(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
			return z.complete(cmd, prefix), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
		}
	}
	return verbs
}

// connectFlags adds the flags that select a tree, unless the shell has selected one.
func (z *zkTool) connectFlags(cmd *cobra.Command, snapshot bool) {
	if z.shell != nil {
		return
	}
	cmdutil.ZooKeeperFlag(cmd.Flags())
	cmdutil.DurationVar(cmd.Flags(), &z.Timeout, "timeout", 30*time.Second, "how long to wait for ZooKeeper")
	if snapshot {
		cmdutil.SnapshotFlag(cmd)
	}
}

// step calls do within --timeout, and shows progress meanwhile.
func (z *zkTool) step(cmd *cobra.Command, activity string, do func(context.Context) error) error {
	defer cmdutil.ShowProgress(cmd.ErrOrStderr(), activity)()
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), z.Timeout, cmdutil.TimeLimit(z.Timeout))
	defer cancel()
	err := cmdutil.TimedOut(ctx, do(ctx))
	if errors.As(err, new(zkshell.RefusedError)) {
		return errkind.Refused.Wrap(err)
	}
	return err
}

// patience returns the shell's patience, whose --timeout applies to its verbs, or else that of cmd.
func (z *zkTool) patience(cmd *cobra.Command) cmdutil.Patience {
	switch {
	case z.Completing:
		return cmdutil.Patience{}
	case z.shell != nil:
		return z.shell.Patience
	}
	return cmdutil.PatienceOf(cmd)
}

// readTree calls do with the snapshot, or with a session that cannot write.
func (z *zkTool) readTree(cmd *cobra.Command, do func(context.Context, zkmeta.Source) error) error {
	if z.shell == nil {
		return z.Read(cmd, func(ctx context.Context, r *cmdutil.OpenSource) error { return do(ctx, r.Tree) })
	}
	return z.step(cmd, "reading", func(ctx context.Context) error {
		r := *z.shell
		if r.Live() {
			r.Patience = z.patience(cmd)
			if err := r.Dial(ctx, cmdutil.ReadOnly); err != nil {
				return err
			}
			defer r.Close()
		}
		return do(ctx, r.Tree)
	})
}

// liveOptions returns the configuration and the client options for a verb that does not work on a snapshot.
func (z *zkTool) liveOptions(cmd *cobra.Command) (*config.Config, zkstore.Options, error) {
	r := z.shell
	if r == nil {
		c, log, err := cmdutil.LoadConfig(cmd)
		if err == nil {
			err = cmdutil.NeedZooKeeper(c)
		}
		if err != nil {
			return nil, zkstore.Options{}, err
		}
		r = &cmdutil.OpenSource{Config: c, Log: log}
	} else if !r.Live() {
		return nil, zkstore.Options{}, cmdutil.UsageError(`%s does not work on a snapshot; "zkcontroller dev --load" starts a cluster from one`, cmd.Name())
	}
	opt, err := cmdutil.StoreOptions(r.Config, r.Log)
	return r.Config, opt, err
}

// complete returns the paths that start with prefix. It gives up before progress would be shown.
func (z *zkTool) complete(cmd *cobra.Command, prefix string) (paths []string) {
	quick := *z
	quick.Timeout, quick.Completing = min(z.Timeout, 1500*time.Millisecond), true
	_ = quick.readTree(cmd, func(ctx context.Context, src zkmeta.Source) error { // an error means no completion
		paths = zkshell.Complete(ctx, src, prefix)
		return nil
	})
	return paths
}

func zkPaths(cmd *cobra.Command, args []string) (paths []string, err error) {
	if len(args) == 0 {
		return nil, zkUsage(cmd, "no path")
	}
	for _, arg := range args {
		path, err := zkshell.CleanPath(arg)
		if err != nil {
			return nil, errkind.Usage.Wrap(err)
		}
		paths = append(paths, path)
	}
	return paths, nil
}

func zkUsage(cmd *cobra.Command, problem string) error {
	return cmdutil.UsageError("%s; the form is: %s", problem, strings.TrimSuffix(cmd.UseLine(), " [flags]"))
}

// ZKVerbs returns the subcommands of zk that also work in its shell. If confirm is not nil, it
// replaces the prompt before a write.
func ZKVerbs(confirm func(context.Context) error) []*cobra.Command {
	return (&zkTool{ask: confirm}).verbs()
}
