package report

import (
	"fmt"
	"io"
	"strings"
)

// PrintLine writes words as one line that cannot control a terminal.
func PrintLine(w io.Writer, words ...any) {
	fmt.Fprintln(w, Printable(strings.TrimSuffix(fmt.Sprintln(words...), "\n")))
}

// ErrorText is like Printable for an error. It keeps only the line breaks of
// errors.Join and WithLines, since any other may come from a znode or a file.
func ErrorText(err error) string {
	var causes []error
	switch e := err.(type) {
	case *linesError:
		text := ErrorText(e.error)
		for _, line := range e.lines {
			text += "\n" + Printable(line)
		}
		return text
	case interface{ Unwrap() error }:
		causes = []error{e.Unwrap()}
	case interface{ Unwrap() []error }:
		causes = e.Unwrap()
	}
	var text strings.Builder
	rest := err.Error()
	for _, cause := range causes {
		if cause == nil {
			continue
		}
		if before, after, found := strings.Cut(rest, cause.Error()); found {
			if before != "\n" {
				before = Printable(before)
			}
			text.WriteString(before + ErrorText(cause))
			rest = after
		}
	}
	return text.String() + Printable(rest)
}

// linesError is an error followed by more lines, such as commands to run.
type linesError struct {
	error
	lines []string
}

// WithLines adds lines to err that ErrorText keeps apart.
func WithLines(err error, lines ...string) error { return &linesError{err, lines} }

func (e *linesError) Error() string { return e.error.Error() + "\n" + strings.Join(e.lines, "\n") }
func (e *linesError) Unwrap() error { return e.error }
