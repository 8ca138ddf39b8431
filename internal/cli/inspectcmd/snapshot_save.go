package inspectcmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// savedSnapshot is what snapshot save prints with -o json or yaml.
type savedSnapshot struct {
	File     string `json:"file"`
	Earlier  string `json:"earlier,omitempty"` // the new name of the snapshot that was replaced
	Brokers  int    `json:"brokers"`
	Topics   int    `json:"topics"`
	Complete bool   `json:"complete"`
}

func snapshotSaveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "save FILE", Short: "Write a cluster's metadata to a file", Args: fileArgs(1),
		Long: `Writes one JSON line for each znode, sorted by path. FILE.gz is compressed, and
- is standard output. The file has host names and topic names, but no
credentials, passwords, ACLs or delegation tokens, so it is not a backup.

If FILE is a snapshot already, that one is kept as FILE.old. Any other file with
something in it is refused.`,
		Example: `  zkcontroller snapshot save prod.jsonl.gz --zookeeper 127.0.0.1:2181/kafka
  zkcontroller snapshot save prod.jsonl --snapshot /var/lib/zookeeper`,
	}
	from, format := cmdutil.SourceFlags(cmd), cmdutil.FormatFlag(cmd)
	from.Access = cmdutil.AnyMember
	consumers := cmd.Flags().Bool("consumers", false, "also save /consumers, the offsets of old consumers")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmdutil.IsSourceFile(args[0], cmdutil.FlagsOf(cmd).Text("snapshot")) {
			return cmdutil.UsageError("%s is also the source, and a snapshot keeps only a part of it; choose another file", args[0])
		}
		if args[0] == "-" && *format != "table" {
			return cmdutil.UsageError("-o %s would print into the snapshot on standard output; give a file instead of -", *format)
		}
		var earlier string
		if args[0] != "-" {
			var err error
			if earlier, err = snapshot.CheckSave(args[0]); errors.Is(err, snapshot.ErrOtherFile) {
				return errkind.Refused.Wrap(err)
			} else if err != nil {
				return errkind.Other.Wrap(err)
			}
		}
		t, h, err := takeFromSource(cmd, from, *consumers)
		if err != nil {
			return err
		}
		if file := args[0]; file == "-" {
			err = snapshot.Write(cmd.Context(), cmd.OutOrStdout(), t, h)
		} else {
			stop := cmdutil.ShowProgress(cmd.ErrOrStderr(), "writing "+file)
			err = snapshot.Save(cmd.Context(), file, t, h)
			if stop(); err == nil {
				if earlier != "" {
					report.PrintLine(cmd.ErrOrStderr(), "the earlier", file, "is now", earlier)
				}
				brokers, topics := snapshot.Count(t)
				saved := savedSnapshot{File: file, Earlier: earlier, Brokers: brokers, Topics: topics, Complete: len(snapshot.Unreadable(t)) == 0}
				err = cmdutil.PrintData(cmd.OutOrStdout(), *format, saved, nil, [][]string{{fmt.Sprintf("Saved %s to %s.", snapshot.Describe(t), file)}})
				report.PrintLine(cmd.ErrOrStderr(), notABackup)
			}
		}
		if err != nil {
			return errkind.Other.Wrap(err)
		}
		return cmdutil.UnreadableError(snapshot.Unreadable(t), "the snapshot is incomplete")
	}
	return cmd
}
