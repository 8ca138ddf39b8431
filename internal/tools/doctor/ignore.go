package doctor

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Pattern selects findings to ignore.
type Pattern struct{ name, about *regexp.Regexp }

// ParsePattern parses NAME or NAME@ABOUT. In both parts * matches any text,
// including slashes, and ? any one character. NAME must match some finding,
// or one of more.
func ParsePattern(text string, more ...string) (Pattern, error) {
	name, about, hasAbout := strings.Cut(text, "@")
	switch {
	case !utf8.ValidString(text):
		return Pattern{}, fmt.Errorf("%q is not UTF-8", text)
	case hasAbout && about == "":
		return Pattern{}, fmt.Errorf("%q has nothing after the @; write NAME or NAME@ABOUT", text)
	}
	p := Pattern{wildcard(name), wildcard(cmp.Or(about, "*"))}
	if !slices.ContainsFunc(append(Names(), more...), p.name.MatchString) {
		return Pattern{}, fmt.Errorf(`there is no finding %q; "zkcontroller help findings" lists them`, name)
	}
	return p, nil
}

// ParsePatterns parses a file with one pattern a line, in UTF-8 or, with a byte
// order mark, UTF-16. A # begins a comment.
func ParsePatterns(data []byte, more ...string) (patterns []Pattern, _ error) {
	text, _, err := transform.String(unicode.BOMOverride(transform.Nop), string(data))
	if err != nil {
		return nil, err
	}
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		p, err := ParsePattern(line, more...)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		patterns = append(patterns, p)
	}
	return patterns, nil
}

func wildcard(text string) *regexp.Regexp {
	return regexp.MustCompile("(?s)^" + strings.NewReplacer(`\\`, `\\`, `\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(text)) + "$")
}

// Matches reports whether p selects the named finding about an object.
func (p Pattern) Matches(name, about string) bool {
	return p.name.MatchString(name) && p.about.MatchString(about)
}
