package propfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf16"
)

// Format returns a properties file in ASCII, sorted by key. Parse reads it back unchanged,
// if keys and values are valid UTF-8 and no key is empty.
func Format(values map[string]string) string {
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(values)) {
		escape(&b, key, " =:#!")
		b.WriteByte('=')
		if strings.HasPrefix(values[key], " ") { // a reader skips the blanks before a value
			b.WriteByte('\\')
		}
		escape(&b, values[key], "")
		b.WriteByte('\n')
	}
	return b.String()
}

// escape writes text in ASCII, with a backslash before each of the special characters.
func escape(b *strings.Builder, text, special string) {
	for _, u := range utf16.Encode([]rune(text)) {
		switch {
		case u == '\n':
			b.WriteString(`\n`)
		case u < ' ' || u > '~':
			fmt.Fprintf(b, `\u%04x`, u)
		case u == '\\' || strings.ContainsRune(special, rune(u)):
			b.Write([]byte{'\\', byte(u)})
		default:
			b.WriteByte(byte(u))
		}
	}
}
