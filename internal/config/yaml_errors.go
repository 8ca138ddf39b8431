package config

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/zkcontroller/zkcontroller/internal/base/jsonerr"
)

// syntaxError is an error of the YAML library. Its text names Go's types and quotes the file,
// which may hold a password, so it must pass through explainYAML before it is printed.
type syntaxError struct{ error }

func (e syntaxError) Unwrap() error { return e.error }

const writeKeyAndValue = "write KEY: VALUE, with special characters in quotes"

// problemLine matches the line in the library's error. It may be a few lines off, and some errors have none.
var problemLine = regexp.MustCompile(`^(?:yaml: )?(line \d+): `)

// explainYAML returns the line, the cause and the remedy for a file that the library has refused.
// It quotes nothing from the file.
func explainYAML(text []byte, err error) error {
	if at := jsonerr.Locate(text); bytes.HasPrefix(text[at:], []byte("//")) || bytes.HasPrefix(text[at:], []byte("/*")) {
		return commentError(1 + bytes.Count(text[:at], []byte("\n")))
	}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if !utf8.Valid(line) {
			return fmt.Errorf("line %d is not UTF-8; save the file as UTF-8", number)
		}
	}
	problem := firstProblem(err)
	if m := problemLine.FindStringSubmatch(problem); m != nil {
		return fmt.Errorf("near %s: %s", m[1], causeOf(problem))
	}
	return errors.New(causeOf(problem))
}

func commentError(line int) error {
	return fmt.Errorf("line %d has a comment, which JSON does not allow; remove it", line)
}

// causeOf rewords the library's error, and adds the remedy.
func causeOf(problem string) string {
	says := func(words string) bool { return strings.Contains(problem, words) }
	switch {
	case says("unknown anchor"):
		return "a value begins with *, but no anchor has its name; put the value in single quotes, or define the anchor above it"
	case says("expected ','"):
		return "a comma or a closing bracket is missing; add it, or put special characters in quotes"
	case says("end of stream"):
		return "a quote is never closed; add the closing quote"
	case says("escape character"), says("hexdecimal"): // the library's spelling
		return "a backslash is inside double quotes; double it"
	case says("expected ':'"), says("cannot unmarshal !!str"):
		return "a key lacks its colon and space; " + writeKeyAndValue
	}
	return "the text is not YAML or JSON; check the indentation, use no tabs, and " + writeKeyAndValue
}

// firstProblem returns the text of the first error that the library has found.
func firstProblem(err error) string {
	if all, ok := errors.AsType[*yaml.TypeError](err); ok {
		return all.Errors[0]
	}
	return err.Error()
}

// printableKey cuts a key at its first separator. YAML reads KEY=VALUE as one key if the value has a colon and a space.
func printableKey(key string) string {
	if i := strings.IndexAny(key, "=: "); i >= 0 {
		return key[:i+1] + hidden
	}
	return key
}
