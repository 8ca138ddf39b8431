// Package spelling recognizes configuration keys that were not written as they were meant.
//
// Almost any line is legal in a properties file, so a typo, a pasted no-break space or a stray
// backslash silently turns a setting into an unknown key, or into part of another value.
package spelling

import (
	"strings"
	"unicode"
)

// MaxEdits is the largest distance between a word and its misspelling. Beyond it is another word.
const MaxEdits = 2

// ASCII returns the visible ASCII characters of s. Read as Latin-1, one invisible character
// of UTF-8 is two or three letters, and so would count as another word.
func ASCII(s string) string {
	return strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' {
			return -1
		}
		return r
	}, s)
}

// Letters returns the ASCII letters of s in lower case.
func Letters(s string) string {
	return strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII || !unicode.IsLetter(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, s)
}

// Assigns reports whether a value contains "key=". A line becomes part of a value
// if the line before it ends in a backslash, or if it begins with a word such as export.
func Assigns(value, key string) bool { return AssignsWith(value, key, "=") }

// AssignsWith is like Assigns for another separator than "=".
func AssignsWith(value, key, separator string) bool {
	for {
		var found bool
		if _, value, found = strings.Cut(value, key); !found {
			return false
		}
		if strings.HasPrefix(strings.TrimLeft(value, " \t"), separator) {
			return true
		}
	}
}

// The reason and the remedy for a key that Assigns has found.
const (
	Joined   = "is part of another line, and so has no effect"
	Separate = "remove the word before it, or the backslash that ends the line before"
)

// Distance returns the Levenshtein distance in bytes, or MaxEdits+1 if it is larger than MaxEdits.
func Distance(a, b string) int {
	edits := 0
	for edits <= MaxEdits && !within(a, b, edits) {
		edits++
	}
	return edits
}

// within reports whether the given number of edits turns a into b. With so few edits,
// trying each at the first difference is much quicker than the usual table.
func within(a, b string, edits int) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	if a == "" || b == "" {
		return len(a)+len(b) <= edits
	}
	return edits > 0 && (within(a[1:], b[1:], edits-1) || within(a[1:], b, edits-1) || within(a, b[1:], edits-1))
}
