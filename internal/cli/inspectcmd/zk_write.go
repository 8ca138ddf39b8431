package inspectcmd

import (
	"context"
	"fmt"
	"io"
	"path"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/zkshell"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func (z *zkTool) createCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create PATH [DATA|-]", Short: "Create a persistent node",
		Long: `Creates a persistent node with null data, DATA, or standard input for -. A payload that Kafka could not use is refused.`,
		Example: `  zkcontroller zk create /admin/delete_topics/orders
  zkcontroller zk create /admin/preferred_replica_election \
    '{"version":1,"partitions":[{"topic":"orders","partition":0}]}'`,
	}
	w := z.writeFlags(cmd, zkpaths.Create)
	cmd.Flags().BoolVar(&w.sequential, "sequential", false, "append a sequence number to the name, as notifications need")
	w.version = cmdutil.NumberFlag[int32](cmd.Flags(), "at-version", 0, "give a partition's state the version `N`; brokers ignore one below theirs")
	return cmd
}

func (z *zkTool) setCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "set PATH DATA|-", Short: "Replace the payload of a node",
		Long:    `Shows the difference and writes DATA, or standard input for -, unless the node has changed in the meantime. A payload that Kafka could not use is refused.`,
		Example: "  zkcontroller zk set /brokers/topics/orders - --if-version 3 < orders.json",
	}
	z.writeFlags(cmd, zkpaths.Set)
	return cmd
}

func (z *zkTool) deleteCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete PATH", Short: "Delete a node", Aliases: []string{"rm"},
		Long:    `Shows a node and deletes it, unless it has changed in the meantime. Nodes that registered brokers rely on are refused.`,
		Example: "  # Elect a new controller. Under run, use run --take-over instead.\n  zkcontroller zk delete /controller",
	}
	w := z.writeFlags(cmd, zkpaths.Delete)
	cmd.Flags().BoolVarP(&w.request.Recursive, "recursive", "R", false, "also delete everything below it")
	return cmd
}

// zkWrite is one call of create, set or delete.
type zkWrite struct {
	*zkTool
	request                 zkshell.Request
	dryRun, yes, sequential bool
	format                  *string
	version                 *int32 // of --if-version or --at-version
}

func (z *zkTool) writeFlags(cmd *cobra.Command, op zkpaths.WriteOp) *zkWrite {
	w := &zkWrite{zkTool: z, request: zkshell.Request{Op: op}, format: cmdutil.FormatFlag(cmd)}
	z.connectFlags(cmd, false)
	f := cmd.Flags()
	f.BoolVar(&w.dryRun, "dry-run", false, "check and show the change; change nothing")
	f.BoolVarP(&w.yes, "yes", "y", false, "skip the confirmation prompt")
	f.BoolVar(&w.request.Force, "force", false, "make the change even if it may damage the cluster")
	if op != zkpaths.Create {
		w.version = cmdutil.NumberFlag[int32](f, "if-version", 0, "refuse unless the node has this version")
	}
	cmd.RunE = w.run
	return w
}

// parse completes the request.
func (w *zkWrite) parse(cmd *cobra.Command, args []string) error {
	r := &w.request
	paths, err := zkPaths(cmd, args[:min(len(args), 1)])
	if err != nil {
		return err
	}
	r.Path, r.Connect = paths[0], cmdutil.ConnectFlags(cmd)
	if cmd.Flags().Changed("if-version") {
		r.IfVersion = w.version
	}
	if cmd.Flags().Changed("at-version") {
		r.AtVersion = *w.version
	}
	if w.sequential {
		r.Op = zkpaths.CreateSequential
	}
	const maxVersion = 1_000_000 // each costs a write
	_, isState := zkpaths.ParsePartitionStatePath(r.Path)
	switch {
	case r.AtVersion < 0 || r.AtVersion > maxVersion:
		return cmdutil.UsageError("--at-version %d is not between 0 and %d", r.AtVersion, maxVersion)
	case r.AtVersion > 0 && (!isState || w.sequential):
		return cmdutil.UsageError("--at-version is only for a partition's state, such as /brokers/topics/orders/partitions/0/state")
	case r.Path != args[0] && (r.Recursive || w.sequential): // as in /dir/$UNSET
		return cmdutil.UsageError("path %q ends with a slash; add the missing name, or remove the slash", args[0])
	case len(args) > 1 && r.Op == zkpaths.Delete:
		return zkUsage(cmd, "more than one path")
	case len(args) > 2:
		return zkUsage(cmd, "too many arguments; put the data in single quotes")
	case len(args) == 1 && r.Op == zkpaths.Set:
		return zkUsage(cmd, "no data")
	case len(args) == 1:
		return nil
	case args[1] != "-":
		r.Data = []byte(args[1])
		return nil
	case w.shell != nil:
		return cmdutil.UsageError("the shell reads its commands from standard input; give the data in single quotes instead of -")
	}
	const limit = 4 << 20 // more than a znode holds, even as UTF-16
	r.Data, err = cmdutil.ReadUntilDone(cmd.Context(), func() ([]byte, error) { return io.ReadAll(io.LimitReader(cmd.InOrStdin(), limit)) })
	switch {
	case err != nil:
		return cmdutil.UsageError("standard input: %w", err)
	case len(r.Data) == 0:
		return cmdutil.UsageError("standard input is empty; for an empty payload, give '' instead of -")
	case len(r.Data) == limit:
		return errkind.Refused.Errorf("standard input is larger than a znode can be (about 1 MB)")
	}
	r.Data = zkshell.FromFile(r.Path, r.Data)
	return nil
}

func (w *zkWrite) run(cmd *cobra.Command, args []string) error {
	if err := w.parse(cmd, args); err != nil {
		return err
	}
	settings, opt, err := w.liveOptions(cmd)
	if err != nil {
		return err
	}
	at := cmdutil.ZooKeeperAddress(settings)
	if err := cmdutil.CheckOneCluster(cmd, settings, w.Timeout, w.patience(cmd), at, cmdutil.Addresses(settings, clientconfig.Config{})); err != nil {
		return err
	}
	opt.ExistingChroot = true
	var session *zkstore.Session
	err = w.step(cmd, "connecting to ZooKeeper", func(ctx context.Context) (err error) {
		session, err = cmdutil.DialTool(ctx, zkstore.Dial, opt, w.patience(cmd), func(zkpaths.Notice) {})
		return err
	})
	if err != nil {
		return cmdutil.DialError(err, opt)
	}
	defer cmdutil.CloseSession(cmd.Context(), session.Close, opt.Log)
	var c *zkshell.Change
	err = w.step(cmd, "reading", func(ctx context.Context) (err error) {
		if err = session.ProtectLike(ctx, path.Dir(w.request.Path)); err != nil {
			return err
		}
		if err = session.Sync(ctx); err == nil {
			c, err = zkshell.Prepare(ctx, session, w.request)
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := w.confirm(cmd, session, at, c); err != nil {
		return err
	}
	last := "dry run: nothing was changed"
	if !w.dryRun {
		if err := w.apply(cmd, c); err != nil {
			return err
		}
		last = c.Path + "  " + c.Result
	}
	return cmdutil.PrintData(cmd.OutOrStdout(), *w.format, c, nil, [][]string{{last}})
}

// confirm shows the change and, on a terminal, asks whether to go on.
func (w *zkWrite) confirm(cmd *cobra.Command, session *zkstore.Session, at cmdutil.Address, c *zkshell.Change) error {
	if w.dryRun || w.yes || w.ask == nil && !cmdutil.OnTerminal(cmd.InOrStdin()) {
		if *w.format != "table" {
			return nil
		}
		return printDocument(cmd.OutOrStdout(), *w.format, c)
	}
	var cluster clusteradmin.Identity
	_ = w.step(cmd, "reading", func(ctx context.Context) (err error) { // after an error, the address will do
		cluster, err = clusteradmin.ByZnode{Store: session}.Identity(ctx)
		return err
	})
	cmdutil.PrintChangeOn(cmd.ErrOrStderr(), at.Describe(cluster), c.String())
	if w.ask != nil {
		return w.ask(cmd.Context())
	}
	return cmdutil.PromptToContinue(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr())
}

func (w *zkWrite) apply(cmd *cobra.Command, c *zkshell.Change) error {
	var done int
	err := w.step(cmd, "writing", func(ctx context.Context) (err error) {
		done, err = c.Apply(ctx)
		return err
	})
	switch {
	case clusteradmin.OutcomeUnknown(cmd.Context(), err):
		return fmt.Errorf(`%w; the change may have been made, so check with "zk get"`, err)
	case err != nil && done > 0 && c.Before == nil:
		return errkind.Partial.Errorf("created the node, but stopped below --at-version at %w; delete it and try again", err)
	case err != nil && done > 0:
		return errkind.Partial.Errorf("deleted %d of %d nodes, then stopped at %w", done, c.Below+1, err)
	}
	return err
}
