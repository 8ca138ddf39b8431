package inspectcmd

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/zkshell"
)

func (z *zkTool) lsCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "ls [PATH...]", Short: "List the children of nodes", Example: "  zkcontroller zk ls /brokers/ids"}
	z.connectFlags(cmd, true)
	format := cmdutil.FormatFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return showNodes(z, cmd, orRoot(args), *format, zkshell.List)
	}
	return cmd
}

func (z *zkTool) treeCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "tree [PATH...]", Short: "Show the nodes below a path, up to 20 children of each",
		Example: "  zkcontroller zk tree /brokers --depth 2"}
	z.connectFlags(cmd, true)
	format, depth := cmdutil.FormatFlag(cmd), cmdutil.NumberFlag[int32](cmd.Flags(), "depth", 3, "how many levels to show")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *depth < 1 {
			return cmdutil.UsageError("--depth must be at least 1")
		}
		return showNodes(z, cmd, orRoot(args), *format, func(ctx context.Context, src zkmeta.Source, path string) (*zkshell.Branch, error) {
			return zkshell.Tree(ctx, src, path, int(*depth))
		})
	}
	return cmd
}

func (z *zkTool) statCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "stat PATH...", Short: "Show the version, owner and zxids of nodes", Example: "  zkcontroller zk stat /controller"}
	z.connectFlags(cmd, true)
	format := cmdutil.FormatFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return showNodes(z, cmd, args, *format, zkshell.GetStat)
	}
	return cmd
}

func (z *zkTool) aclCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "acl PATH...", Short: "Show who may read and change nodes", Example: "  zkcontroller zk acl /brokers/topics"}
	z.connectFlags(cmd, false)
	format := cmdutil.FormatFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := showNodes(z, cmd, args, *format, zkshell.ACL)
		if errors.Is(err, zkshell.ErrNoACLs) {
			return errkind.Usage.Wrap(zkshell.ErrNoACLs)
		}
		return err
	}
	return cmd
}

func (z *zkTool) getCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "get PATH...", Short: "Show the payload of nodes and what it means",
		Example: `  zkcontroller zk get /brokers/topics/orders/partitions/0/state
  zkcontroller zk get --raw /brokers/topics/orders > orders.json`}
	z.connectFlags(cmd, true)
	format, raw := cmdutil.FormatFlag(cmd), cmd.Flags().Bool("raw", false, "print only the bytes of one node, secrets included")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !*raw {
			return showNodes(z, cmd, args, *format, zkshell.Get)
		}
		if len(args) > 1 || *format != "table" {
			return cmdutil.UsageError("--raw takes one path and no -o")
		}
		return showNodes(z, cmd, args, *format, func(ctx context.Context, src zkmeta.Source, path string) (string, error) {
			data, err := zkshell.Raw(ctx, src, path)
			if cmdutil.OnTerminal(cmd.OutOrStdout()) {
				return zkshell.PrintableLines(string(data)), err
			}
			return string(data), err
		})
	}
	return cmd
}

func orRoot(args []string) []string {
	if len(args) == 0 {
		return []string{"/"}
	}
	return args
}

// showNodes prints what get returns for each path, and goes on after a path that cannot be read.
func showNodes[T any](z *zkTool, cmd *cobra.Command, args []string, format string, get func(context.Context, zkmeta.Source, string) (T, error)) error {
	paths, err := zkPaths(cmd, args)
	if err != nil {
		return err
	}
	var views []any
	err = z.readTree(cmd, func(ctx context.Context, src zkmeta.Source) (failed error) {
		for _, path := range paths {
			switch view, err := get(ctx, src, path); {
			case err != nil && ctx.Err() != nil:
				return err
			case err != nil:
				failed = errors.Join(failed, err)
			case len(paths) > 1 && format == "table":
				views = append(views, fmt.Sprintf("%s:\n%v\n", report.Printable(path), view))
			default:
				views = append(views, view)
			}
		}
		return failed
	})
	for _, view := range views {
		if err := printDocument(cmd.OutOrStdout(), format, view); err != nil {
			return err
		}
	}
	return err
}

// printDocument writes one of a stream of values: as text, a JSON object or a YAML document.
func printDocument(w io.Writer, format string, view any) error {
	switch format {
	case "table":
		_, err := fmt.Fprint(w, view)
		return err
	case "yaml":
		fmt.Fprintln(w, "---")
	}
	return cmdutil.PrintData(w, format, view, nil, nil)
}
