package repository

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

var (
	shellBlock   = regexp.MustCompile("(?s)```(sh|bash|console)\n(.*?)```")
	quotedWord   = regexp.MustCompile(`'[^']*'|"[^"]*"`)
	shellComment = regexp.MustCompile(`(^|\s)#`)
)

// At their prompts, zsh and cmd pass a comment to the command as arguments.
func TestShellBlocksHaveNoComments(t *testing.T) {
	commands := 0
	for name, text := range thisRepository(t).texts {
		if path.Ext(name) != ".md" {
			continue
		}
		for _, block := range shellBlock.FindAllStringSubmatch(text, -1) {
			for line := range strings.Lines(block[2]) {
				if block[1] == "console" && !strings.HasPrefix(line, "$ ") {
					continue // output
				}
				commands++
				if shellComment.MatchString(quotedWord.ReplaceAllString(line, "word")) {
					t.Errorf("%s: move this comment into the text: %s", name, strings.TrimSpace(line))
				}
			}
		}
	}
	if commands == 0 {
		t.Error("no command was found")
	}
}
