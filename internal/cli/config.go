package cli

import (
	"cmp"
	"os"
	"slices"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/config"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
)

// loadConfig reads the configuration of a command that is neither broker nor controller. It refuses
// the keys that such a command must not ignore, and warns once about those that it does ignore.
func loadConfig(cmd *cobra.Command) (*config.Config, *logrus.Logger, error) {
	c, log, err := readConfig(cmd)
	if err != nil {
		return nil, nil, err
	}
	if err := cmp.Or(checkValues(c, configkeys.Tools), checkRefusedKeys(c, configkeys.Tools)); err != nil {
		return nil, nil, err
	}
	warnOfIgnored(cmd, c, log, ignoredKeys(c, configkeys.Tools))
	return c, log, nil
}

// loadConfigFor reads the configuration of a command made of the given parts. It refuses
// the keys that they must not ignore, and warns once about those that they do ignore.
func loadConfigFor(cmd *cobra.Command, parts configkeys.Parts) (*config.Config, *logrus.Logger, error) {
	return loadConfigWith(cmd, parts, nodeSecurity)
}

// loadConfigWith is loadConfigFor a command that has its own way to a node's security settings.
func loadConfigWith(cmd *cobra.Command, parts configkeys.Parts, securityOf func(*config.Config, configkeys.Parts) (*nodesecurity.Settings, error)) (*config.Config, *logrus.Logger, error) {
	c, log, err := readConfig(cmd)
	if err != nil {
		return nil, nil, err
	}
	if parts&configkeys.Brokers != 0 || parts&configkeys.Run != 0 && len(c.Listeners) > 0 {
		parts |= configkeys.Port
	}
	if err := cmp.Or(checkValues(c, parts), checkHonoured(c, parts)); err != nil {
		return nil, nil, err
	}
	ignored := ignoredKeys(c, parts)
	if parts&(configkeys.Run|configkeys.Brokers) != 0 {
		security, err := securityOf(c, parts)
		if err != nil {
			return nil, nil, err
		}
		for _, warning := range security.Warnings {
			log.Warn(warning)
		}
		ignored = append(slices.DeleteFunc(ignored, func(name string) bool { return slices.Contains(security.Unused, name) }), security.Unused...)
	}
	warnOfIgnored(cmd, c, log, ignored)
	if parts&configkeys.ZooKeeperClient != 0 && !cmd.Flags().Changed(zkTLSFlag) {
		warnOfZooKeeperTLS(c, log)
	}
	return c, log, nil
}

func warnOfIgnored(cmd *cobra.Command, c *config.Config, log logrus.FieldLogger, names []string) {
	if file := configFile(cmd); file != "" {
		log = log.WithField("config", file)
	}
	if len(names) > 0 {
		log.Warn(configkeys.Warning(names, func(name string) string { return c.Lookup(name).Value }))
	}
}

// configFile returns the path of the command's configuration, or "".
func configFile(cmd *cobra.Command) string {
	// Under topics, --config is Kafka's KEY=VALUE of a topic; there only the variable names a file.
	if f := cmd.Flags().Lookup("config"); f.Value.Type() == "string" && f.Value.String() != "" {
		return f.Value.String()
	}
	return os.Getenv("ZKC_CONFIG")
}

// readConfig reads all sources of a command, and returns the logger that they describe.
func readConfig(cmd *cobra.Command) (*config.Config, *logrus.Logger, error) {
	src := config.Source{File: configFile(cmd), Flags: map[string]config.Flag{}}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.Name == zkTLSFlag {
			src.ZooKeeperTLSFile = f.Value.String()
		}
		if key := f.Annotations[keyAnnotation]; len(key) == 1 {
			src.Flags[key[0]] = config.Flag{Name: f.Name, Value: f.Value.String()}
		}
	})
	c, err := config.Load(src)
	if err != nil {
		return nil, nil, errkind.Usage.Wrap(err)
	}
	log := logrus.New()
	log.SetOutput(cmd.ErrOrStderr())
	level, err := logrus.ParseLevel(c.LogLevel)
	if err != nil {
		return nil, nil, errkind.Usage.Wrap(err)
	}
	log.SetLevel(level)
	if c.LogFormat == "json" {
		log.SetFormatter(&logrus.JSONFormatter{TimestampFormat: time.RFC3339Nano})
	} else {
		log.SetFormatter(&logrus.TextFormatter{FullTimestamp: true, TimestampFormat: "2006-01-02T15:04:05.000Z07:00", DisableColors: !wantsColor(isTerminal(os.Stderr))})
	}
	return c, log, nil
}

func configCommand() *cobra.Command {
	const example = `  zkcontroller config show --config server.properties --origin
  ZKC_BROKER_RACK=east zkcontroller config show -o json`
	group := &cobra.Command{Use: "config", Short: "Inspect the configuration", Args: cobra.NoArgs, Example: example, RunE: requireSubcommand}
	show := &cobra.Command{
		Use: "show", Short: "Print the keys, their values and where they were set", Args: cobra.NoArgs,
		Long: `Prints every key that a command uses. The order of precedence is flags, ZKC_*
variables, the file, Kafka's defaults. Warnings name unused keys, and settings
that would keep a broker from starting.`,
		Example: example,
	}
	origin := show.Flags().Bool("origin", false, "show each value's source: flag, environment variable, file or default")
	format := formatFlag(show)
	zookeeperFlag(show.Flags())
	keyFlag(show.Flags(), "broker-id", "broker.id", "the controller's id")
	keyFlag(show.Flags(), "listener", "listeners", "NAME://HOST:PORT")
	show.RunE = func(cmd *cobra.Command, _ []string) error {
		c, log, err := readConfig(cmd)
		if err != nil {
			return err
		}
		if err := checkValues(c, configkeys.Everything); err != nil {
			return err
		}
		warnOfIgnored(cmd, c, log, ignoredKeys(c, configkeys.Everything))
		if err := checkBrokerStart(c); err != nil && configFile(cmd) != "" {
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
		return printData(cmd.OutOrStdout(), *format, settings, head, rows)
	}
	group.AddCommand(show)
	return group
}
