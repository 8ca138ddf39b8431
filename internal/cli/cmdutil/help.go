package cmdutil

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// helpWidth is the number of columns that help pages fit into.
const helpWidth = 80

// Experimental begins the description of a command that is meant for real Kafka clusters.
const Experimental = "Use on real Kafka clusters is experimental: try it on a copy first.\n\n"

// builtinExamples replace the descriptions of the commands that cobra adds, which
// contain command lines that wrapping would break.
var builtinExamples = map[string]string{
	"help":       "  zkcontroller help topics create",
	"completion": "  source <(zkcontroller completion bash)",
	"bash":       "  # In ~/.bashrc; requires bash-completion.\n  source <(zkcontroller completion bash)",
	"zsh":        "  # In ~/.zshrc, after compinit.\n  source <(zkcontroller completion zsh)",
	"fish":       "  # In ~/.config/fish/config.fish.\n  zkcontroller completion fish | source",
	"powershell": "  # In $PROFILE.\n  zkcontroller completion powershell | Out-String | Invoke-Expression",
}

// PrintHelp writes a command's page: its purpose, usage and examples, then its description,
// subcommands and flags. Examples are not wrapped, so that they can be copied.
func PrintHelp(cmd *cobra.Command, _ []string) { fmt.Fprint(cmd.OutOrStdout(), helpPage(cmd)) }

// RequireSubcommand shows the page of a command that does nothing by itself, and fails with exit
// code 2. The page goes to standard error, so that a script cannot mistake it for data.
func RequireSubcommand(cmd *cobra.Command, _ []string) error {
	fmt.Fprint(cmd.ErrOrStderr(), helpPage(cmd))
	return UsageError("missing subcommand: %w", ErrSilent)
}

func helpPage(cmd *cobra.Command) string {
	if example, ok := builtinExamples[cmd.Name()]; ok {
		cmd.Long, cmd.Example = "", example
	}
	page := []string{wrapAfter("", cmd.Short)}
	section := func(title, body string) {
		if body != "" {
			page = append(page, title+strings.TrimRight(body, "\n")+"\n")
		}
	}
	if cmd.IsAdditionalHelpTopicCommand() {
		section("", wrapLines(cmd.Long))
		return strings.Join(page, "\n")
	}
	section("Usage:\n", usageLines(cmd))
	section("Examples:\n", cmd.Example)
	section("", wrapLines(cmd.Long))
	for _, group := range cmd.Groups() {
		section(group.Title+":\n", commandList(cmd, group.ID))
	}
	if len(cmd.Groups()) > 0 {
		section("Other commands:\n", commandList(cmd, ""))
	} else {
		section("Commands:\n", commandList(cmd, ""))
	}
	own, shared := splitFlags(cmd)
	section("Flags:\n", flagUsages(own))
	section("Shared flags (see \"zkcontroller help flags\"):\n", shared)
	topics := ""
	for _, c := range cmd.Commands() {
		if c.IsAdditionalHelpTopicCommand() {
			topics += wrapAfter(fmt.Sprintf("  help %-10s ", c.Name()), c.Short)
		}
	}
	section("More help:\n", topics)
	return strings.Join(page, "\n")
}

// wrapLines wraps each line of text by itself. It keeps the indentation, and wraps a row of a
// table within its last column.
func wrapLines(text string) string {
	var wrapped strings.Builder
	for line := range strings.Lines(strings.Trim(text, "\n")) {
		lastGap := max(0, strings.LastIndex(line, "  "))
		words := strings.TrimLeft(line[lastGap:], " \t")
		wrapped.WriteString(wrapAfter(line[:len(line)-len(words)], strings.TrimSpace(words)))
	}
	return wrapped.String()
}

// usageLines shows how to call cmd by itself, by an alias and with a subcommand.
func usageLines(cmd *cobra.Command) string {
	lines := ""
	isGroup := cmd.HasAvailableSubCommands()
	if !isGroup || cmd.Use != cmd.Name() || cmd.HasParent() && hasOwnFlags(cmd) {
		lines = wrapAfter("  ", cmd.UseLine())
	}
	if isGroup {
		lines += "  " + cmd.CommandPath() + " COMMAND [flags]\n"
	}
	for _, alias := range cmd.Aliases {
		lines += "  " + cmd.Parent().CommandPath() + " " + alias + " (the same)\n"
	}
	return lines
}

func hasOwnFlags(cmd *cobra.Command) (found bool) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { found = found || f.Name != "help" })
	return found
}

// AddGroup makes the help list these subcommands of cmd under a title, in the given order.
func AddGroup(cmd *cobra.Command, title string, names []string) {
	id := strings.Join(names, " ") // commandList takes the order from it
	cmd.AddGroup(&cobra.Group{ID: id, Title: title})
	for _, c := range cmd.Commands() {
		if slices.Contains(names, c.Name()) {
			c.GroupID = id
		}
	}
}

// commandList lists the subcommands of cmd that belong to a group.
func commandList(cmd *cobra.Command, group string) string {
	order, commands := strings.Fields(group), slices.Clone(cmd.Commands())
	slices.SortStableFunc(commands, func(a, b *cobra.Command) int { return slices.Index(order, a.Name()) - slices.Index(order, b.Name()) })
	list := ""
	for _, c := range commands {
		if c.IsAvailableCommand() && c.GroupID == group {
			list += wrapAfter(fmt.Sprintf("  %-*s ", c.NamePadding(), c.Name()), c.Short)
		}
	}
	return list
}

// sharedFlags returns the flags that many commands have: those of root, and those that
// open a cluster.
func sharedFlags(root *cobra.Command) *pflag.FlagSet {
	model := &cobra.Command{}
	TargetFlags(model)
	SnapshotFlag(model)
	model.Flags().AddFlagSet(root.PersistentFlags())
	return model.Flags()
}

// FlagsTopic returns the page "help flags", which explains the flags that other pages only name.
func FlagsTopic(root *cobra.Command) *cobra.Command {
	topic := &cobra.Command{Use: "flags", Short: "The flags that many commands share"}
	topic.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		fmt.Fprintf(cmd.OutOrStdout(), "%s\n\n%s\n\nFlags:\n%s", cmd.Short,
			"The page of each command says which of them it takes. A name in parentheses is\nthe configuration key or the environment variable that does the same.",
			flagUsages(sharedFlags(root)))
	})
	return topic
}

// splitFlags returns the flags that the page of cmd explains, and a paragraph that only names
// the others. A shared flag is explained if cmd gives it another meaning or default.
func splitFlags(cmd *cobra.Command) (own *pflag.FlagSet, shared string) {
	own = pflag.NewFlagSet("", pflag.ContinueOnError)
	all, models := pflag.NewFlagSet("", pflag.ContinueOnError), sharedFlags(cmd.Root())
	all.AddFlagSet(cmd.LocalFlags())
	all.AddFlagSet(cmd.InheritedFlags())
	var names []string
	all.VisitAll(func(f *pflag.Flag) {
		switch model := models.Lookup(f.Name); {
		case f.Hidden || f.Name == "help":
		case model != nil && model.Usage == f.Usage && model.DefValue == f.DefValue:
			names = append(names, "--"+f.Name)
		default:
			own.AddFlag(f)
		}
	})
	if len(names) > 0 {
		shared = wrapAfter("  ", strings.Join(names, ", "))
	}
	return own, shared
}

// flagUsages lists flags with their texts in a fixed column. pflag would put that
// column after the longest name, which leaves too little room.
func flagUsages(flags *pflag.FlagSet) string {
	const column = 28
	var list strings.Builder
	for line := range strings.Lines(flags.FlagUsages()) {
		line = strings.Replace(line, "[=true|false]", "", 1) // it would push most switches onto two lines
		head := regexp.MustCompile(`^ +(-\w, )?--\S+( \S+)*`).FindString(line)
		text := strings.TrimSpace(line[len(head):])
		if len(head)+2 > column {
			list.WriteString(head + "\n")
			head = ""
		}
		list.WriteString(wrapAfter(fmt.Sprintf("%-*s", column, head), text))
	}
	return list.String()
}

// wrapAfter returns head and text as lines of at most helpWidth columns, the later
// ones indented by the width of head.
func wrapAfter(head, text string) string {
	return report.WrapTo(helpWidth, head, strings.Repeat(" ", len(head)), text)
}
