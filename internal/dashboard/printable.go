package dashboard

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// printable escapes the text of a page as the command line does, so that a znode cannot reverse or hide what follows
// it. That includes tooltips and labels. Other attributes and text areas stay as they are, because links and forms
// send them back. The templates have escaped every <, > and " that is not part of a tag.
func printable(page []byte) []byte {
	var out []byte
	copied, inTag, inTextarea, inLabel := 0, false, false, false
	for i := 0; i < len(page); i++ {
		switch c := page[i]; {
		case c == '<':
			inTag, inTextarea = true, bytes.HasPrefix(page[i:], []byte("<textarea"))
		case c == '>':
			inTag = false
		case c == '"':
			inLabel = inTag && !inLabel && opensLabel(page[:i])
		case isPlain(c):
		case inLabel, !inTag && !inTextarea:
			end := i + 1
			for end < len(page) && !isPlain(page[end]) {
				end++
			}
			text := string(page[i:end])
			if escaped := printableText(text); escaped != text {
				out = append(append(out, page[copied:i]...), escaped...)
				copied = end
			}
			i = end - 1
		}
	}
	if out == nil {
		return page
	}
	return append(out, page[copied:]...)
}

const (
	nonJoiner = "\u200c"
	joiner    = "\u200d"
)

// printableText is report.Printable, but keeps the joiners that shape the characters beside them.
func printableText(text string) string {
	var out strings.Builder
	copied := 0
	for i := range text {
		if shapesText(text[:i], text[i:]) {
			out.WriteString(report.Printable(text[copied:i]))
			copied = i + len(joiner)
			out.WriteString(text[i:copied])
		}
	}
	return out.String() + report.Printable(text[copied:])
}

// joinedScripts are the scripts whose spelling needs joiners.
var joinedScripts = []*unicode.RangeTable{unicode.Arabic, unicode.Syriac, unicode.Nko, unicode.Mongolian, unicode.Devanagari, unicode.Bengali,
	unicode.Gurmukhi, unicode.Gujarati, unicode.Oriya, unicode.Tamil, unicode.Telugu, unicode.Kannada, unicode.Malayalam, unicode.Sinhala,
	unicode.Myanmar, unicode.Khmer}

// shapesText reports whether rest begins with a joiner within an emoji or a word of joinedScripts. Elsewhere a
// joiner is invisible, so that two different names would look the same.
func shapesText(head, rest string) bool {
	tail, joins := strings.CutPrefix(rest, joiner)
	tail, parts := strings.CutPrefix(tail, nonJoiner)
	if joins == parts { // neither, or both in a row
		return false
	}
	before, _ := utf8.DecodeLastRuneInString(head)
	after, _ := utf8.DecodeRuneInString(tail)
	isJoined := func(r rune) bool { return unicode.In(r, joinedScripts...) }
	isSymbol := func(r rune) bool { return unicode.IsSymbol(r) && r != utf8.RuneError }
	afterMark := unicode.IsMark(before) // such as a vowel of Arabic, or the variation selector of an emoji
	inWord := (isJoined(before) || afterMark) && isJoined(after)
	endsWord := isJoined(before) && afterMark // as after the virama of an Indic script
	inEmoji := joins && (isSymbol(before) || afterMark) && isSymbol(after)
	return inWord || endsWord || inEmoji
}

// opensLabel reports whether a tag ends with the name of an attribute that a reader sees or hears.
func opensLabel(tag []byte) bool {
	return bytes.HasSuffix(tag, []byte(" title=")) || bytes.HasSuffix(tag, []byte(" aria-label="))
}

func isPlain(c byte) bool { return ' ' <= c && c <= '~' || c == '\n' || c == '\t' }
