package cli

import (
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/admincmd"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/cli/inspectcmd"
	"github.com/zkcontroller/zkcontroller/internal/cli/servecmd"
)

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "zkcontroller",
		Short:         "Kafka's ZooKeeper-mode control plane: controller, emulated brokers, tools",
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          cobra.NoArgs,
		Example: `  # A whole cluster in one process; it prints commands to try.
  zkcontroller dev --topic orders:3:2

  # The state of a cluster that is running.
  zkcontroller status --zookeeper 127.0.0.1:2181`,
	}
	root.Long = cmdutil.Experimental + `"zkcontroller COMMAND --help" shows the examples and flags of a command.

Exit codes: 0 done, 1 failure or findings, 2 usage, 3 unreachable or timeout,
4 refused, 5 partly done, 130 interrupted.`
	version := root.Flags().BoolP("version", "v", false, "print version, commit and Go release")
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if *version {
			return printVersion(cmd.OutOrStdout(), "table")
		}
		return cmdutil.RequireSubcommand(cmd, args)
	}
	root.SetHelpFunc(cmdutil.PrintHelp)
	f := root.PersistentFlags()
	f.String("config", "", "YAML file or Kafka server.properties (ZKC_CONFIG)")
	cmdutil.KeyFlag(f, "log-level", "zkc.log.level", "error, warn, info, debug or trace")
	cmdutil.KeyFlag(f, "log-format", "zkc.log.format", "text or json")
	root.AddCommand(servecmd.Commands()...)
	root.AddCommand(admincmd.Commands()...)
	root.AddCommand(inspectcmd.Commands()...)
	root.AddCommand(versionCommand(), cmdutil.FlagsTopic(root))
	groupByPurpose(root)
	inspectcmd.AddRehearsalDryRuns(root)
	completeFlagValues(root)
	return root
}

// purposes are the headings of the first help page. A command that is missing here is listed last.
var purposes = []struct {
	title    string
	commands []string
}{
	{"Commands to run a cluster", []string{"dev", "run", "broker", "zookeeper", "config"}},
	{"Commands to change a cluster", []string{"zk", "topics", "reassign", "elect", "fault"}},
	{"Commands to watch a cluster", []string{"status", "timeline", "dashboard", "wait"}},
	{"Commands to diagnose, repair or migrate", []string{"doctor", "rehearse", "snapshot", "recover", "kraft"}},
}

func groupByPurpose(root *cobra.Command) {
	for _, p := range purposes {
		cmdutil.AddGroup(root, p.title, p.commands)
	}
}

// Root returns the command tree, for tests in other packages that run commands in their own process.
func Root() *cobra.Command { return rootCommand() }
