package servecmd

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

func configCommand() *cobra.Command {
	const example = `  zkcontroller config show --config server.properties --origin
  ZKC_BROKER_RACK=east zkcontroller config show -o json`
	group := &cobra.Command{Use: "config", Short: "Inspect the configuration", Args: cobra.NoArgs, Example: example, RunE: cmdutil.RequireSubcommand}
	show := &cobra.Command{
		Use: "show", Short: "Print the keys, their values and where they were set", Args: cobra.NoArgs,
		Long: `Prints every key that a command uses. The order of precedence is flags, ZKC_*
variables, the file, Kafka's defaults. Warnings name unused keys, and settings
that would keep a broker from starting.`,
		Example: example,
	}
	origin := show.Flags().Bool("origin", false, "show each value's source: flag, environment variable, file or default")
	format := cmdutil.FormatFlag(show)
	cmdutil.ZooKeeperFlag(show.Flags())
	cmdutil.KeyFlag(show.Flags(), "broker-id", "broker.id", "the controller's id")
	listenerFlag(show.Flags(), "listener", "listeners", listenerUsage)
	cmdutil.SetKeyFlag(show.Flags())
	show.RunE = func(cmd *cobra.Command, _ []string) error {
		c, log, err := readConfig(cmd)
		if err != nil {
			return err
		}
		if err := cmdutil.CheckValues(c, configkeys.Everything); err != nil {
			return err
		}
		cmdutil.WarnOfIgnored(cmd, c, log, cmdutil.IgnoredKeys(c, configkeys.Everything))
		if err := checkBrokerStart(c); err != nil && cmdutil.ConfigFile(cmd) != "" {
			log.WithError(err).Warn("a broker would not start with this configuration")
		}
		settings := c.Settings()
		rows := make([][]string, len(settings))
		for i, s := range settings {
			rows[i] = []string{s.Key, s.Value}
			if *origin {
				rows[i] = append(rows[i], s.Origin)
			} else {
				settings[i].Origin = ""
			}
		}
		head := []string{"KEY", "VALUE", "ORIGIN"}[:len(rows[0])]
		return cmdutil.PrintData(cmd.OutOrStdout(), *format, settings, head, rows)
	}
	group.AddCommand(show)
	return group
}

// readConfig is cmdutil.ReadConfig for a command that has --set.
func readConfig(cmd *cobra.Command) (*config.Config, *logrus.Logger, error) {
	file := cmdutil.FlagsOf(cmd).Text("config")
	if key, _, isPair := strings.Cut(file, "="); isPair && !strings.Contains(key, "/") {
		if _, err := os.Stat(file); err != nil { // the value may be a secret, so it is not repeated
			return nil, nil, cmdutil.UsageError("--config takes a file; to set one key, give --set %s=VALUE", key)
		}
	}
	return cmdutil.ReadConfig(cmd)
}

// checkConfig refuses the keys that a server made of the given parts must not ignore, and warns once about those
// that it does ignore. securityOf is the command's way to a node's security settings.
func checkConfig(cmd *cobra.Command, c *config.Config, log *logrus.Logger, parts configkeys.Parts, securityOf func(*config.Config, configkeys.Parts) (*nodesecurity.Settings, error)) error {
	if parts&configkeys.Brokers != 0 || parts&configkeys.Run != 0 && len(c.Listeners) > 0 {
		parts |= configkeys.Port
	}
	if err := cmp.Or(cmdutil.CheckValues(c, parts), checkServerKeys(c, parts)); err != nil {
		return err
	}
	ignored := cmdutil.IgnoredKeys(c, parts)
	security, err := securityOf(c, parts)
	if err != nil {
		return err
	}
	for _, warning := range security.Warnings {
		log.Warn(warning)
	}
	ignored = append(slices.DeleteFunc(ignored, func(name string) bool { return slices.Contains(security.Unused, name) }), security.Unused...)
	cmdutil.WarnOfIgnored(cmd, c, log, ignored)
	if parts&configkeys.ZooKeeperClient != 0 && !cmd.Flags().Changed(cmdutil.ZKTLSFlag) {
		cmdutil.WarnOfZooKeeperTLS(c, log)
	}
	return nil
}
