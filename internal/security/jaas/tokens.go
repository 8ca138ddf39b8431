package jaas

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The kinds of tokens, besides the characters {, }, = and ;.
const (
	end  = 0
	word = 'w' // bare or quoted
)

type token struct {
	kind byte
	text string
	line int
}

func (t token) fail(reason string) error { return fmt.Errorf("line %d: %s", t.line, reason) }

// split returns the tokens of text; the last has the kind end.
// quotes lists the characters that may enclose a value.
func split(text, quotes string) ([]token, error) {
	var all []token
	line := 1
	for text = strings.TrimPrefix(text, "\ufeff"); text != ""; {
		t, rest, closed := token{line: line}, text[1:], true
		switch c := text[0]; {
		case c <= ' ':
		case strings.HasPrefix(text, "//"):
			rest = strings.TrimLeftFunc(text, func(r rune) bool { return r != '\n' && r != '\r' })
		case strings.HasPrefix(text, "/*"):
			_, rest, closed = strings.Cut(text[2:], "*/")
		case strings.IndexByte("{}=;", c) >= 0:
			t.kind = c
		case strings.IndexByte(quotes, c) >= 0:
			t.kind = word
			t.text, rest, closed = unquote(rest, c)
		default:
			rest = strings.TrimLeftFunc(text, inWord)
			if t.kind, t.text = word, text[:len(text)-len(rest)]; t.text == "" {
				return nil, t.fail(unexpected(text))
			}
		}
		if !closed {
			return nil, t.fail("a quoted value or a comment is not terminated")
		}
		if t.kind != end {
			all = append(all, t)
		}
		line += strings.Count(text[:len(text)-len(rest)], "\n")
		text = rest
	}
	return append(all, token{line: line}), nil
}

// unexpected says why no token begins like text. It names no visible character but # and
// quotes, since that may be part of a password.
func unexpected(text string) string {
	r, _ := utf8.DecodeRuneInString(text)
	switch {
	case r == '#':
		return "# does not begin a comment in JAAS; write // for a comment, and put values in double quotes"
	case !unicode.IsPrint(r):
		return fmt.Sprintf("an invisible character (%U), such as a no-break space; remove it, or type a plain space", r)
	case unicode.In(r, unicode.Pi, unicode.Pf) || r == '„':
		return `typographic quotes; put values in plain double quotes (")`
	}
	return "unexpected character; put values in double quotes"
}

func inWord(r rune) bool {
	return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("._-$*", r)
}

// unquote reads up to the closing quote, with the escapes of Java's StreamTokenizer.
func unquote(s string, quote byte) (value, rest string, closed bool) {
	var b strings.Builder
	for i := 0; i < len(s) && s[i] != '\n'; i++ {
		if s[i] == quote {
			return b.String(), s[i+1:], true
		}
		if s[i] != '\\' || i+1 == len(s) {
			b.WriteByte(s[i])
			continue
		}
		i++
		octal, digits := rune(0), 0
		for ; digits < 3 && octal < 0o40 && i+digits < len(s) && s[i+digits]-'0' < 8; digits++ {
			octal = octal<<3 | rune(s[i+digits]-'0')
		}
		if digits > 0 {
			b.WriteRune(octal)
			i += digits - 1
		} else if n := strings.IndexByte("abfnrtv", s[i]); n >= 0 {
			b.WriteByte("\a\b\f\n\r\t\v"[n])
		} else {
			b.WriteByte(s[i])
		}
	}
	return "", "", false
}
