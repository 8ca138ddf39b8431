package cmdutil

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/base/spelling"
)

// ExplainUsage adds a suggestion to cobra's error for an invalid command line. cmd is the last
// command that was recognized.
func ExplainUsage(cmd *cobra.Command, args []string, err error) error {
	words := cmd.Flags().Args() // those before the first bad flag
	unknown, badFlag := errors.AsType[*pflag.NotExistError](err)
	switch action, flag := actionOf(cmd, args); {
	case badFlag && unknown.GetSpecifiedName() == "zookeeper" && cmd.CommandPath() == "zkcontroller" && len(words) == 0:
		err = fmt.Errorf("--zookeeper needs a command; %s", chooseController)
	case badFlag && action != nil && len(words) == 0:
		return didYouMean(fmt.Errorf("unknown flag: %s", flag), commandWords(action), action)
	case len(words) > 0 && cmd.HasSubCommands() && flagFor(cmd, words[0]) != "config":
		err = fmt.Errorf("unknown command %q for %q", words[0], cmd.CommandPath())
		if hint := bySynonym(cmd, strings.ToLower(words[0]), err); hint != nil {
			return hint
		}
		if name := Nearest(words[0], commandNames(cmd)); name != "" {
			if meant, _, e := cmd.Find(append([]string{name}, words[1:]...)); e == nil {
				return didYouMean(err, commandWords(meant), meant)
			}
		}
	case badFlag && unknown.GetSpecifiedName() == "bootstrap-server" && cmd.Flags().Lookup(ZKTLSFlag) != nil: // dev has only --zookeeper
		err = fmt.Errorf("%s needs ZooKeeper, not a broker: give --zookeeper instead of --bootstrap-server", commandWords(cmd))
	case badFlag:
		name, dashes := unknown.GetSpecifiedName(), "--"
		if unknown.GetSpecifiedShortnames() != "" {
			dashes = "-"
		}
		if hint := bySynonym(cmd, dashes+name, err); hint != nil {
			return hint
		}
		if name := Nearest(name, flagNames(cmd)); name != "" {
			return didYouMean(err, "--"+name, cmd)
		}
	case len(words) > 0 && strings.HasPrefix(err.Error(), "unknown command"):
		err = fmt.Errorf("%s takes no argument %q", commandWords(cmd), words[0])
		if name := flagFor(cmd, words[0]); name != "" {
			err = fmt.Errorf("%w: give it with --%s", err, name)
		} else if hint := bySynonym(cmd, strings.ToLower(words[0]), err); hint != nil {
			return hint
		}
	}
	return UsageError("%w; see %s --help", err, cmd.CommandPath())
}

// flagFor returns the unused flag that a stray argument was probably meant for, or "".
func flagFor(cmd *cobra.Command, argument string) string {
	name := "topic"
	if cmd.Annotations[Serving] != "" && slices.Contains([]string{".properties", ".yaml", ".yml"}, filepath.Ext(argument)) {
		name = "config" // as kafka-server-start.sh takes it
	} else if _, err := os.Stat(argument); err == nil {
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

// neverSuggested is the command that takes part in a real cluster's controller election. Nobody
// should arrive there by a guess, so only chooseController names it.
const neverSuggested = "run"

// commandNames returns the subcommands that may be suggested.
func commandNames(cmd *cobra.Command) (names []string) {
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() && c.Name() != neverSuggested {
			names = append(names, c.Name())
		}
	}
	return names
}

func flagNames(cmd *cobra.Command) (names []string) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	return names
}

// actionOf returns the subcommand that args name as Kafka's scripts do, and the flag that names it:
// kafka-topics.sh --list, or kafka-leader-election.sh --election-type PREFERRED.
func actionOf(cmd *cobra.Command, args []string) (action *cobra.Command, flag string) {
	const typeFlag = "--election-type"
	line := strings.ToLower(strings.Join(args, " ")) + " "
	for _, name := range commandNames(cmd) {
		switch {
		case slices.Contains(args, "--"+name) && cmd.Flags().Lookup(name) == nil: // --config and --version are real flags
			flag = "--" + name
		case strings.Contains(line, typeFlag+" "+name+" "), strings.Contains(line, typeFlag+"="+name+" "):
			flag = typeFlag
		default:
			continue
		}
		action, _, _ = cmd.Find([]string{name})
		return action, flag
	}
	return nil, ""
}

// bySynonym returns err with the hint of Synonyms for a word or a flag, or nil if there is none.
func bySynonym(cmd *cobra.Command, typed string, err error) error {
	root := cmd.Root() // in the shell of zk, it is zk
	after := strings.TrimSpace(strings.TrimPrefix(cmd.CommandPath(), "zkcontroller"))
	for _, s := range Synonyms {
		if !s.matches(after, typed) {
			continue
		}
		meant, page := strings.TrimPrefix(strings.ReplaceAll(s.Meant, "TYPED", typed), root.Name()+" "), cmd
		if flag, ok := strings.CutPrefix(meant, "--"); !ok && meant != "" {
			page, _, _ = root.Find(strings.Fields(meant))
		} else if ok && !slices.Contains(flagNames(cmd), strings.Fields(flag)[0]) {
			continue
		}
		if s.Note != "" {
			err = fmt.Errorf("%w; %s", err, s.Note)
		}
		if meant == "" {
			return UsageError("%w; see %s --help", err, page.CommandPath())
		}
		return didYouMean(err, meant, page)
	}
	return nil
}

// Nearest returns the name that begins with typed, or else the one that typed most likely
// misspells, or "". Any short word is close to any other, so a shorter word is allowed fewer edits.
func Nearest(typed string, names []string) (best string) {
	typed = strings.ToLower(typed)
	if slices.Contains(names, typed) {
		return typed
	}
	if len(typed) < 3 {
		return ""
	}
	least := spelling.MaxEdits + 1
	for _, name := range names {
		if strings.HasPrefix(name, typed) {
			return name
		}
		d := spelling.Distance(typed, name)
		if d < least && (d == 1 || len(typed) > 4 || sameLetters(typed, name)) {
			best, least = name, d
		}
	}
	return best
}

// sameLetters recognizes swapped letters, which count as two edits.
func sameLetters(a, b string) bool {
	return slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b))))
}
