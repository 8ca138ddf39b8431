package cli

import (
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/config"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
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
	root.Long = root.Short + ".\n\nExit codes: 0 done, 1 failure or findings, 2 usage, 3 unreachable or timeout,\n4 refused, 5 partly done, 130 interrupted."
	version := root.Flags().BoolP("version", "v", false, "print version, commit and Go release")
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if *version {
			return printVersion(cmd.OutOrStdout(), "table")
		}
		return requireSubcommand(cmd, args)
	}
	root.SetHelpFunc(printHelp)
	f := root.PersistentFlags()
	f.String("config", "", "YAML file or Kafka server.properties (ZKC_CONFIG)")
	keyFlag(f, "log-level", "zkc.log.level", "error, warn, info, debug or trace")
	keyFlag(f, "log-format", "zkc.log.format", "text or json")
	root.AddCommand(devCommand(), zookeeperCommand(), runCommand(), brokerCommand(), topicsCommand(), reassignCommand(), electCommand(), statusCommand(), casesCommand(), configCommand(), versionCommand())
	root.AddCommand(doctorCommand(), rehearseCommand())
	addRehearsalDryRuns(root)
	root.AddCommand(snapshotCommand())
	root.AddCommand(kraftCommand())
	root.AddCommand(timelineCommand(), dashboardCommand())
	root.AddCommand(zkCommand())
	completeFlagValues(root)
	return root
}

// requireSubcommand returns a usage error that lists the subcommands of cmd.
func requireSubcommand(cmd *cobra.Command, _ []string) error {
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return usageError("missing subcommand; use one of: %s; see %s --help", strings.Join(names, ", "), cmd.CommandPath())
}

// keyAnnotation links a flag to the configuration key that it sets.
const keyAnnotation = "configuration-key"

// keyFlag adds a flag that sets a configuration key.
func keyFlag(f *pflag.FlagSet, name, key, usage string) {
	f.String(name, "", usage+" ("+key+")")
	if err := f.SetAnnotation(name, keyAnnotation, []string{key}); err != nil {
		panic(err) // the flag was added one line above
	}
}

func zookeeperFlag(f *pflag.FlagSet) {
	keyFlag(f, "zookeeper", "zookeeper.connect", "HOST:PORT[,...][/chroot]")
	f.String(zkTLSFlag, "", "properties `file` with the zookeeper.ssl.* keys")
}

func protocolVersion(c *config.Config) (kafka.ProtocolVersion, error) {
	v, err := kafka.ParseProtocolVersion(c.InterBrokerProtocol)
	if err != nil {
		return v, errkind.Usage.Wrap(err)
	}
	return v, nil
}

// needZooKeeper returns a usage error if no ZooKeeper address is configured.
func needZooKeeper(c *config.Config) error {
	if c.ZooKeeperConnect == "" {
		return usageError("no ZooKeeper: give --zookeeper, ZKC_ZOOKEEPER or zookeeper.connect")
	}
	return nil
}

// wantsColor reports whether output may have colours (no-color.org).
func wantsColor(terminal bool) bool {
	return terminal && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// isTerminal reports whether f is a character device other than the null device.
func isTerminal(f *os.File) bool {
	info, err := f.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	null, err := os.Stat(os.DevNull)
	return err != nil || !os.SameFile(info, null)
}
