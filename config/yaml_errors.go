package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// syntaxError is an error of the YAML library. Its text names Go's types and quotes the file,
// which may hold a password, so it must pass through explainYAML before it is printed.
type syntaxError struct{ error }

func (e syntaxError) Unwrap() error { return e.error }

const writeKeyAndValue = "write KEY: VALUE, with special characters in quotes"

// repeatedKey matches the library's error about a key that one map has twice.
var repeatedKey = regexp.MustCompile(`^line (\d+): mapping key .* already defined at line (\d+)$`)

// explainYAML returns the line, the cause and the remedy for a file that the library has refused.
// It quotes nothing from the file.
func explainYAML(data []byte, err error) error {
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data))
	lines := slices.Collect(strings.Lines(text))
	if i := slices.IndexFunc(lines, func(line string) bool { return !utf8.ValidString(line) }); i >= 0 {
		return fmt.Errorf("line %d is not UTF-8; save the file as UTF-8", i+1)
	}
	if m := repeatedKey.FindStringSubmatch(firstProblem(err)); m != nil {
		return fmt.Errorf("line %s repeats a key of line %s; keep one", m[1], m[2])
	}
	number, problem := findBadLine(lines)
	says := func(words string) bool { return strings.Contains(problem, words) }
	line := lines[number-1]
	indentation := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
	inBraces := strings.HasPrefix(strings.TrimSpace(text), "{") // where tabs are allowed
	switch {
	case says("expected ','"):
		return fmt.Errorf("line %d lacks a comma or a closing bracket; add it, or put special characters in quotes", number)
	case says("end of stream"):
		return fmt.Errorf("line %d opens a quote that is never closed; add the closing quote", number)
	case says("escape character"), says("hexdecimal"): // the library's spelling
		return fmt.Errorf("line %d has a backslash inside double quotes; double it", number)
	case strings.Contains(indentation, "\t") && !inBraces:
		return fmt.Errorf("line %d is indented with a tab; use spaces", number)
	case says("expected ':'"), says(textForMap):
		return fmt.Errorf("line %d lacks a colon and a space after its key; %s", number, writeKeyAndValue)
	case says("not allowed in this context"), says("expected key"), says("expected '-'"):
		return fmt.Errorf("line %d is not YAML or JSON; check the indentation and the line before, and %s", number, writeKeyAndValue)
	}
	return fmt.Errorf("line %d is not YAML or JSON; %s", number, writeKeyAndValue)
}

// textForMap is part of the library's error about a document that is one text, such as KEY=VALUE.
const textForMap = "cannot unmarshal !!str"

// findBadLine returns the number of the line with which reading begins to fail, and the library's
// error. The library's own number is often missing, or is that of the enclosing map.
func findBadLine(lines []string) (number int, problem string) {
	problemIn := func(count int) string {
		// Without the added line, an error about a quote on the first line would name the text's last line.
		_, err := decodeYAML([]byte("\n" + strings.Join(lines[:count], "")))
		return firstProblem(err)
	}
	whole := problemIn(len(lines))
	number = 1 + sort.Search(len(lines)-1, func(i int) bool {
		// Other errors may only mean that the text was cut inside quotes or brackets.
		// A file that begins with KEY=VALUE gets another error once a correct line follows.
		problem := problemIn(i + 1)
		return problem == whole || strings.Contains(problem, textForMap)
	})
	return number, problemIn(number)
}

// firstProblem returns the text of the first error that the library has found, or "".
func firstProblem(err error) string {
	if all, ok := errors.AsType[*yaml.TypeError](err); ok {
		return all.Errors[0]
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

// printableKey cuts a key at its first separator. YAML reads KEY=VALUE as one key if the value has a colon and a space.
func printableKey(key string) string {
	if i := strings.IndexAny(key, "=: "); i >= 0 {
		return key[:i+1] + hidden
	}
	return key
}
