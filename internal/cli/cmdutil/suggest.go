package cmdutil

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// ExplainUsage adds a suggestion to cobra's error for an invalid command line. cmd is the last
// command that was recognized.
func ExplainUsage(cmd *cobra.Command, args []string, err error) error {
	words := cmd.Flags().Args() // those before the first bad flag
	unknown, badFlag := errors.AsType[*pflag.NotExistError](err)
	// Kafka's tools name the action by a flag: kafka-topics.sh --list.
	action := slices.IndexFunc(cmd.Commands(), func(c *cobra.Command) bool { return slices.Contains(args, "--"+c.Name()) })
	switch {
	case len(words) > 0 && cmd.HasSubCommands():
		err = fmt.Errorf("unknown command %q for %q", words[0], cmd.CommandPath())
		if name := nearestCommand(cmd, words[0]); name != "" {
			if meant, _, e := cmd.Find(append([]string{name}, words[1:]...)); e == nil {
				return didYouMean(err, commandWords(meant), meant)
			}
		}
	case badFlag && action >= 0:
		meant := cmd.Commands()[action]
		return didYouMean(err, commandWords(meant), meant)
	case badFlag && unknown.GetSpecifiedName() == "bootstrap-server" && cmd.Flags().Lookup(ZKTLSFlag) != nil: // dev has only --zookeeper
		err = fmt.Errorf("%s needs ZooKeeper, not a broker: give --zookeeper instead of --bootstrap-server", commandWords(cmd))
	case badFlag && unknown.GetSpecifiedShortnames() == "":
		if name := nearestFlag(cmd, unknown.GetSpecifiedName()); name != "" {
			return didYouMean(err, "--"+name, cmd)
		}
	case len(words) > 0 && strings.HasPrefix(err.Error(), "unknown command"):
		err = fmt.Errorf("%s takes no argument %q", commandWords(cmd), words[0])
		if meant, _, e := cmd.Root().Find([]string{cmd.Name()}); e == nil && cmd.Hidden && !meant.Hidden {
			return didYouMean(err, meant.Use, meant) // an old spelling, such as broker fault
		}
		if name := flagFor(cmd, words[0]); name != "" {
			err = fmt.Errorf("%w: give it with --%s", err, name)
		}
	}
	return UsageError("%w; see %s --help", err, cmd.CommandPath())
}

// flagFor returns the unused flag that a stray argument was probably meant for, or "".
func flagFor(cmd *cobra.Command, argument string) string {
	name := "topic"
	if _, err := os.Stat(argument); err == nil {
		name = "snapshot"
	}
	if f := cmd.Flags().Lookup(name); f == nil || f.Changed || f.Hidden {
		return ""
	}
	return name
}

func didYouMean(err error, meant string, page *cobra.Command) error {
	return UsageError("%w; did you mean %s? See %s --help", err, meant, page.CommandPath())
}

// commandWords returns a command's path without the program's name.
func commandWords(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
}

// nearestCommand returns the subcommand that starts with typed or differs from it by at most
// two letters, or "" if there is none.
func nearestCommand(cmd *cobra.Command, typed string) string {
	for distance := range 3 {
		cmd.SuggestionsMinimumDistance = distance
		if names := cmd.SuggestionsFor(typed); len(names) > 0 {
			return names[0]
		}
	}
	return ""
}

// nearestFlag is like nearestCommand for flags. It wraps them in commands, which cobra can
// compare.
func nearestFlag(cmd *cobra.Command, typed string) string {
	flags := &cobra.Command{}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		flags.AddCommand(&cobra.Command{Use: f.Name, Hidden: f.Hidden, RunE: RequireSubcommand})
	})
	return nearestCommand(flags, typed)
}
