package cmdutil

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// ArgumentFor lets cmd take the value of a flag as its only argument, and hides the flag. The
// command goes on reading the flag. what is the argument's name in the usage line.
func ArgumentFor(cmd *cobra.Command, flag, what string) {
	HideFlags(cmd.Flags(), flag)
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		emptyFlag := cmd.Flags().Changed(flag) && FlagsOf(cmd).Text(flag) == ""
		switch {
		case emptyFlag, slices.Equal(args, []string{""}): // an unset shell variable must not select everything
			return fmt.Errorf("%s is empty", what)
		case len(args) == 0:
			return nil
		case len(args) > 1 || cmd.Flags().Changed(flag):
			return fmt.Errorf("give only one %s", what)
		}
		if err := cmd.Flags().Lookup(flag).Value.Set(args[0]); err != nil {
			return fmt.Errorf("%s %q: %w", what, args[0], err)
		}
		cmd.Flags().Lookup(flag).Changed = true
		return nil
	}
}

// TopicArguments lets cmd take topic names as arguments or with a hidden --topic. ParsedFlags.Topics returns them.
func TopicArguments(cmd *cobra.Command) {
	cmd.Args, cmd.ValidArgsFunction = cobra.ArbitraryArgs, CompleteTopics
	cmd.Flags().StringArray("topic", nil, "topic name; may be repeated")
	HideFlags(cmd.Flags(), "topic")
}

// Topics returns the names of TopicArguments, each once. There must be one at least.
func (f ParsedFlags) Topics() ([]string, error) {
	names := slicesx.Distinct(slices.Concat(f.List("topic"), f.Set.Args()))
	if len(names) == 0 {
		return nil, UsageError("no topic: give its name as an argument")
	}
	return names, checkTopicNames(f.Set.Args()) // --topic can reach a znode with an illegal name
}

// LegalTopics is like Topics, but also refuses an illegal name in --topic.
func (f ParsedFlags) LegalTopics() ([]string, error) {
	names, err := f.Topics()
	return names, cmp.Or(err, checkTopicNames(names))
}

func checkTopicNames(names []string) error {
	for _, name := range names {
		switch why := kafka.ValidTopicName(name); {
		case why == "":
		case strings.ContainsAny(name, "*?["):
			return UsageError(`topic %q: this command takes names, not patterns; "topics list" prints the names that match`, name)
		case strings.Contains(name, "="):
			return UsageError("topic %q: %s; a setting needs --set", name, why)
		default:
			return UsageError("topic %q: %s", name, why)
		}
	}
	return nil
}
