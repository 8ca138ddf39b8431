package cmdutil

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// EscapedJSON passes on whole JSON documents, with escapes for the control and format
// characters that package json leaves as they are.
type EscapedJSON struct{ io.Writer }

func (w EscapedJSON) Write(document []byte) (int, error) {
	_, err := w.Writer.Write(escapeRunes(document, func(r rune) string {
		if high, low := utf16.EncodeRune(r); high != unicode.ReplacementChar {
			return fmt.Sprintf(`\u%04x\u%04x`, high, low)
		}
		return fmt.Sprintf(`\u%04x`, r)
	}))
	return len(document), err
}

func yamlEscape(r rune) string { return fmt.Sprintf(`\U%08x`, r) }

func needsEscape(r rune) bool { return r > '~' && !unicode.IsGraphic(r) }

// escapeRunes returns text itself if no character needs an escape.
func escapeRunes(text []byte, escape func(rune) string) []byte {
	var out []byte
	copied := 0
	for i, c := range text {
		if c <= '~' {
			continue
		}
		if r, size := utf8.DecodeRune(text[i:]); needsEscape(r) {
			out = append(append(out, text[copied:i]...), escape(r)...)
			copied = i + size
		}
	}
	if out == nil {
		return text
	}
	return append(out, text[copied:]...)
}

// quoteForEscapes puts the strings that need escapes in double quotes, the only style of
// YAML that has them.
func quoteForEscapes(n *yaml.Node) {
	if strings.ContainsFunc(n.Value, needsEscape) {
		n.Style = yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		quoteForEscapes(child)
	}
}
