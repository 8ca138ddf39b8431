package zkshell

import (
	"bytes"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/kballard/go-shellquote"
	"golang.org/x/term"
)

// Split returns the words of a line, which are quoted as in a POSIX shell.
// A line that starts with # has none.
func Split(line string) ([]string, error) {
	if line = strings.TrimSpace(line); strings.HasPrefix(line, "#") {
		return nil, nil
	}
	words, err := shellquote.Split(line)
	if err != nil {
		return nil, fmt.Errorf("%s; a command must be on one line", strings.ToLower(err.Error()))
	}
	return words, nil
}

const prompt = "zk> "

// Editor reads lines from a terminal in raw mode, with history and completion.
// The history is not saved, because it may contain secrets.
type Editor struct {
	*term.Terminal
	verbs []string
	paths func(prefix string) []string
}

// NewEditor returns an editor in which Tab completes a verb, or a path with the given function.
func NewEditor(in io.Reader, out io.Writer, verbs []string, paths func(prefix string) []string) *Editor {
	e := &Editor{term.NewTerminal(&keyboard{in: in, Writer: out}, prompt), verbs, paths}
	e.AutoCompleteCallback = e.complete
	return e
}

// Ask reads the answer to a question and keeps it out of the history.
func (e *Editor) Ask(question string) (string, error) {
	defer func(history term.History) {
		e.History = history
		e.SetPrompt(prompt)
	}(e.History)
	e.History = term.NewTerminal(nil, "").History
	e.SetPrompt(question)
	return e.ReadLine()
}

func (e *Editor) complete(line string, pos int, key rune) (string, int, bool) {
	if key != '\t' {
		return "", 0, false
	}
	start := strings.LastIndexByte(strings.ReplaceAll(line[:pos], `\ `, "__"), ' ') + 1
	words, err := Split(line[start:pos])
	if err != nil {
		return line, pos, true
	}
	typed := strings.Join(words, "")
	var matches []string
	if strings.TrimSpace(line[:start]) != "" {
		matches = e.paths(typed)
	} else {
		for _, verb := range e.verbs {
			if strings.HasPrefix(verb, typed) {
				matches = append(matches, verb)
			}
		}
	}
	if len(matches) == 0 {
		return line, pos, true
	}
	added := escape(strings.TrimPrefix(commonPrefix(matches), typed))
	if len(matches) == 1 && !strings.HasSuffix(added, "/") {
		added += " "
	}
	if added == "" {
		e.list(matches)
	}
	return line[:pos] + added + line[pos:], pos + len(added), true
}

func (e *Editor) list(matches []string) {
	var shown []string
	for _, match := range matches[:min(len(matches), treeWidth)] {
		shown = append(shown, path.Base(match))
	}
	if more := len(matches) - len(shown); more > 0 {
		shown = append(shown, fmt.Sprintf("and %d more", more))
	}
	fmt.Fprint(e, wrap("", strings.Join(shown, ", ")))
}

func escape(text string) string {
	return strings.NewReplacer(`\`, `\\`, " ", `\ `, "'", `\'`, `"`, `\"`).Replace(text)
}

func commonPrefix(words []string) string {
	prefix := words[0]
	for _, word := range words {
		for !strings.HasPrefix(word, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
	}
	return strings.ToValidUTF8(prefix, "")
}

// keyboard makes Ctrl-C discard the line; term.Terminal would take it for the end of input.
type keyboard struct {
	io.Writer
	in      io.Reader
	pending bytes.Buffer
}

func (k *keyboard) Read(p []byte) (int, error) {
	const ctrlC, endEraseEnter = "\x03", "\x05\x15\r"
	if k.pending.Len() == 0 {
		n, err := k.in.Read(p)
		if n == 0 {
			return 0, err
		}
		k.pending.WriteString(strings.ReplaceAll(string(p[:n]), ctrlC, endEraseEnter))
	}
	return k.pending.Read(p)
}
