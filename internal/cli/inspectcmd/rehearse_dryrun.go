package inspectcmd

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
)

// AddRehearsalDryRuns makes --dry-run=rehearse work on the commands that can be rehearsed.
func AddRehearsalDryRuns(root *cobra.Command) {
	for path, read := range map[string]changeReader{
		"reassign execute": readReassign, "reassign cancel": readCancel,
		"elect preferred": readElect, "elect unclean": readElect,
		"topics delete": readDelete, "topics alter": readAlter,
	} {
		cmd, _, err := root.Find(strings.Fields(path))
		if err != nil {
			panic(err) // the table is wrong
		}
		flag, live := cmd.Flags().Lookup("dry-run"), cmd.RunE
		dryRun := &dryRunValue{Value: flag.Value}
		flag.Value, flag.Usage = dryRun, flag.Usage+"; --dry-run=rehearse tries it on a copy"
		cmd.Flags().Bool("probe", true, "with --dry-run=rehearse, ask the brokers at their registered endpoints")
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			if dryRun.rehearse {
				return rehearseInstead(cmd, read)
			}
			if cmd.Flags().Changed("probe") {
				return cmdutil.UsageError("--probe works only with --dry-run=rehearse")
			}
			return live(cmd, args)
		}
	}
}

// dryRunValue is a boolean flag that also takes "rehearse".
type dryRunValue struct {
	pflag.Value
	rehearse bool
}

func (v *dryRunValue) IsBoolFlag() bool { return true }

func (v *dryRunValue) Set(word string) error {
	if v.rehearse = word == "rehearse"; v.rehearse {
		word = "true"
	}
	if v.Value.Set(word) != nil {
		return errors.New("give true, false or rehearse")
	}
	return nil
}

// rehearseInstead rehearses a live command, by znode or by request as it would
// act. The tree comes from ZooKeeper either way.
func rehearseInstead(cmd *cobra.Command, read changeReader) error {
	timeout, err := cmd.Flags().GetDuration("timeout")
	if err != nil {
		return err
	}
	if c, _, err := cmdutil.ReadConfig(cmd); err == nil && c.ZooKeeperConnect == "" {
		return cmdutil.UsageError("--dry-run=rehearse copies the cluster from ZooKeeper: add --zookeeper")
	}
	run := rehearsalRun{from: &cmdutil.Source{Timeout: timeout}, options: rehearsal.Options{ByZnode: !cmd.Flags().Changed("bootstrap-server")}}
	return run.execute(cmd, read)
}
