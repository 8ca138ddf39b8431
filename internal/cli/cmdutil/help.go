package cmdutil

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpWidth is the number of columns that help pages fit into.
const helpWidth = 80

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

// PrintHelp writes a command's page in cobra's layout, wrapped. Examples stay as
// they are, so that they can be copied.
func PrintHelp(cmd *cobra.Command, _ []string) {
	if example, ok := builtinExamples[cmd.Name()]; ok {
		cmd.Long, cmd.Example = "", example
	}
	var page strings.Builder
	for line := range strings.Lines(strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short))) {
		text := strings.TrimLeft(line, " \t")
		page.WriteString(WrapAfter(line[:len(line)-len(text)], strings.TrimSpace(text)))
	}
	section := func(title, body string) {
		if body != "" {
			fmt.Fprintf(&page, "\n%s:\n%s\n", title, strings.TrimRight(body, "\n"))
		}
	}
	usage, commands := WrapAfter("  ", cmd.UseLine()), ""
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			commands += WrapAfter(fmt.Sprintf("  %-*s ", c.NamePadding(), c.Name()), c.Short)
		}
	}
	if commands != "" {
		usage += "  " + cmd.CommandPath() + " [command]"
	}
	section("Usage", usage)
	if len(cmd.Aliases) > 0 {
		section("Aliases", "  "+cmd.NameAndAliases())
	}
	section("Examples", cmd.Example)
	section("Available Commands", commands)
	section("Flags", flagUsages(cmd.LocalFlags()))
	section("Global Flags", flagUsages(cmd.InheritedFlags()))
	if commands != "" {
		fmt.Fprintf(&page, "\nUse \"%s [command] --help\" for more about a command.\n", cmd.CommandPath())
	}
	fmt.Fprint(cmd.OutOrStdout(), page.String())
}

// flagUsages lists flags with their texts in a fixed column. pflag would put that
// column after the longest name, which leaves too little room.
func flagUsages(flags *pflag.FlagSet) string {
	const column = 28
	var list strings.Builder
	for line := range strings.Lines(flags.FlagUsages()) {
		head := regexp.MustCompile(`^ +(-\w, )?--\S+( \S+)*`).FindString(line)
		text := strings.TrimSpace(line[len(head):])
		if len(head)+2 > column {
			list.WriteString(head + "\n")
			head = ""
		}
		list.WriteString(WrapAfter(fmt.Sprintf("%-*s", column, head), text))
	}
	return list.String()
}

// WrapAfter returns head and text as lines of at most helpWidth columns, the later
// ones indented by the width of head.
func WrapAfter(head, text string) string {
	var lines strings.Builder
	line := head
	for i, word := range strings.Split(text, " ") {
		switch {
		case i == 0:
			line += word
		case utf8.RuneCountInString(line+" "+word) > helpWidth:
			lines.WriteString(line + "\n")
			line = strings.Repeat(" ", len(head)) + word
		default:
			line += " " + word
		}
	}
	return lines.String() + line + "\n"
}
