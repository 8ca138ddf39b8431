package propfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf16"
)

// Format returns a properties file in ASCII, sorted by key. Keys must need no escapes.
func Format(values map[string]string) string {
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(values)) {
		b.WriteString(key + "=")
		for _, u := range utf16.Encode([]rune(values[key])) {
			switch {
			case u == '\\':
				b.WriteString(`\\`)
			case u == '\n':
				b.WriteString(`\n`)
			case u < ' ' || u > '~':
				fmt.Fprintf(&b, `\u%04x`, u)
			default:
				b.WriteByte(byte(u))
			}
		}
		b.WriteByte('\n')
	}
	return b.String()
}
