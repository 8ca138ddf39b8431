package principal

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Rules is a parsed value of ssl.principal.mapping.rules. A nil *Rules means DEFAULT.
type Rules struct{ rules []rule }

// rule is one rule. The zero value is DEFAULT.
type rule struct {
	pattern, whole *regexp.Regexp
	atEnd          *regexp.Regexp // matches one character if pattern matches the empty text after it
	template       string
	letterCase     string // "L", "U" or ""
}

// ruleSyntax matches the first rule of a list. Kafka accepts a slash after the case.
var ruleSyntax = regexp.MustCompile(`^(?:DEFAULT|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?)/?)\s*(?:,[\s,]*|$)`)

// ParseRules parses a list of DEFAULT and RULE:PATTERN/REPLACEMENT/[LU], separated by commas.
func ParseRules(text string) (*Rules, error) {
	rest := strings.TrimLeft(text, ", \t\r\n")
	if rest == "" {
		return nil, errors.New("there is no rule, so no certificate would be accepted; write DEFAULT")
	}
	r := &Rules{}
	for rest != "" {
		m := ruleSyntax.FindStringSubmatch(rest)
		if m == nil {
			return nil, fmt.Errorf("invalid rule %q; write RULE:PATTERN/REPLACEMENT/[LU] or DEFAULT", rest)
		}
		var next rule
		if strings.HasPrefix(rest, "RULE:") {
			var err error
			if next, err = compile(m[1], m[2], m[3]); err != nil {
				return nil, fmt.Errorf("rule %d: %w", len(r.rules)+1, err)
			}
		}
		r.rules, rest = append(r.rules, next), rest[len(m[0]):]
	}
	return r, nil
}

// classOperation finds Java's unions and intersections of character classes, which Go would
// accept with another meaning.
var classOperation = regexp.MustCompile(`^(?:\\.|[^\\])*\[(?:\\.|[^\\\]])*(?:\[|&&)`)

func compile(pattern, replacement, letterCase string) (r rule, err error) {
	if classOperation.MatchString(pattern) {
		return r, errors.New("nested and intersected character classes are not supported; list the characters in one class")
	}
	if r.pattern, err = regexp.Compile(pattern); err == nil {
		r.whole, err = regexp.Compile(`^(?:` + pattern + `)$`)
	}
	if err != nil {
		return r, fmt.Errorf("%w; write the pattern without look-around, back-references and possessive quantifiers", err)
	}
	if r.atEnd, err = regexp.Compile(`^(?s:.)(?:` + pattern + `)`); err != nil {
		return r, err
	}
	r.letterCase = letterCase
	r.template, err = template(replacement, r.pattern)
	return r, err
}

var reference = regexp.MustCompile(`\\.|\$(?:\d+|\{\w+\})?`)

// template translates a replacement from Java's syntax to Go's.
func template(replacement string, pattern *regexp.Regexp) (translated string, err error) {
	translated = reference.ReplaceAllStringFunc(replacement, func(ref string) string {
		switch {
		case ref[0] == '\\':
			return strings.ReplaceAll(ref[1:], "$", "$$")
		case ref == "$" || ref[1] == '{' && pattern.SubexpIndex(ref[2:len(ref)-1]) < 0:
			err = fmt.Errorf(`%s in the replacement names no group; write $1, or \$ for a dollar sign`, ref)
			return ""
		case ref[1] == '{':
			return ref
		}
		for end := len(ref); end > 1; end-- { // the longest number that names a group
			if n, bad := strconv.Atoi(ref[1:end]); bad == nil && n <= pattern.NumSubexp() {
				return "${" + strconv.Itoa(n) + "}" + ref[end:]
			}
		}
		return "$" + ref // Kafka keeps it as text
	})
	return translated, err
}

// Name applies the first rule that matches the whole subject. It reports whether there is one.
func (r *Rules) Name(subject string) (string, bool) {
	if r == nil {
		return subject, true
	}
	for _, rule := range r.rules {
		if rule.pattern == nil {
			return subject, true
		}
		if rule.whole.MatchString(subject) {
			return rule.apply(subject), true
		}
	}
	return "", false
}

func (r rule) apply(subject string) string {
	name := r.pattern.ReplaceAllString(subject, r.template)
	// Unlike Go, Java also replaces an empty match after a match that reaches the end.
	if subject != "" && r.pattern.FindString(subject) == subject {
		last := subject[len(subject)-1:]
		if m := r.atEnd.FindStringSubmatchIndex(last); m != nil {
			m[0] = m[1]
			name += string(r.atEnd.ExpandString(nil, r.template, last, m))
		}
	}
	switch r.letterCase {
	case "L":
		return strings.ToLower(name)
	case "U":
		return strings.ToUpper(name)
	}
	return name
}
