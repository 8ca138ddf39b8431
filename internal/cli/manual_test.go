package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

var (
	fencedCode = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan   = regexp.MustCompile("`([^`]+)`")
	// programCall ends where a comment, another program or the line does.
	programCall = regexp.MustCompile(`(?m)(?:^|[ /])zkcontroller ([a-z][^|;#&\n]*)`)
	// hiddenSpellings is the one section that lists what the help hides. It ends at the next heading.
	hiddenSpellings = regexp.MustCompile(`(?s)\n## Spellings of Kafka's tools\n.*?(\n#|$)`)
)

// foreignFlags has the flags of other programs that a page names: those of Kafka's tools and of pytest's plugins.
var foreignFlags = map[string][]string{
	"differences.md": {"--generate"},
	"libraries.md":   {"--allow-hosts", "--allowed-hosts", "--block-network"},
}

// The user pages teach only commands and flags that the help shows, and no spelling that is kept
// for old scripts. Package internal/tests/manual runs whole pages.
func TestManualUsesCurrentSpellings(t *testing.T) {
	root := rootCommand()
	root.InitDefaultCompletionCmd()
	root.InitDefaultHelpCmd()
	shown := map[string]bool{"--help": true}
	eachCommand(root, func(cmd *cobra.Command) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { shown["--"+f.Name] = shown["--"+f.Name] || !f.Hidden && !cmd.Hidden })
	})
	pages, err := filepath.Glob("../../docs/[a-z]*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	inBlocks, inSpans := 0, 0
	for _, page := range append(pages, "../../README.md") {
		data, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		text := strings.ReplaceAll(string(data), "\\\n", " ")
		text = hiddenSpellings.ReplaceAllString(text, "$1")
		var calls []string
		for _, block := range fencedCode.FindAllString(text, -1) {
			for _, m := range programCall.FindAllStringSubmatch(block, -1) {
				inBlocks++
				calls = append(calls, m[1])
			}
		}
		for _, m := range codeSpan.FindAllStringSubmatch(fencedCode.ReplaceAllString(text, ""), -1) {
			inSpans++
			calls = append(calls, strings.TrimPrefix(m[1], "zkcontroller "))
		}
		for _, call := range calls {
			problem := outdatedIn(root, shown, strings.Fields(call))
			if problem != "" && !slices.Contains(foreignFlags[filepath.Base(page)], problem) {
				t.Errorf("%s: %q: the help does not show %s", filepath.Base(page), call, problem)
			}
		}
	}
	if inBlocks == 0 || inSpans == 0 {
		t.Errorf("found %d calls in code blocks and %d code spans; want some of each", inBlocks, inSpans)
	}
}

// outdatedIn returns the first command or flag among words that the help does not show.
// Words that begin with neither a command nor a flag are not about this program.
func outdatedIn(root *cobra.Command, shown map[string]bool, words []string) string {
	cmd := root
	for len(words) > 0 {
		i := slices.IndexFunc(cmd.Commands(), func(c *cobra.Command) bool { return c.Name() == words[0] || c.HasAlias(words[0]) })
		if i < 0 {
			break
		}
		if cmd, words = cmd.Commands()[i], words[1:]; cmd.Hidden {
			return cmd.CommandPath()
		}
	}
	if cmd == root && (len(words) == 0 || !strings.HasPrefix(words[0], "--")) {
		return ""
	}
	for _, word := range words {
		name, _, _ := strings.Cut(word, "=")
		switch {
		case name == "--", name == "---": // the latter begins a YAML file
			return ""
		case !strings.HasPrefix(name, "--") || name == "--help":
		case cmd == root:
			if !shown[name] {
				return name
			}
		default:
			if f := cmd.Flag(name[2:]); f == nil || f.Hidden || f.Name != name[2:] {
				return name
			}
		}
	}
	return ""
}
