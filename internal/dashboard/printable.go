package dashboard

import (
	"bytes"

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
			if escaped := report.Printable(text); escaped != text {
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

// opensLabel reports whether a tag ends with the name of an attribute that a reader sees or hears.
func opensLabel(tag []byte) bool {
	return bytes.HasSuffix(tag, []byte(" title=")) || bytes.HasSuffix(tag, []byte(" aria-label="))
}

func isPlain(c byte) bool { return ' ' <= c && c <= '~' || c == '\n' || c == '\t' }
