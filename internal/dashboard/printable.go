package dashboard

import (
	"bytes"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// printable escapes the text of a page as the command line does, so that a znode cannot reverse or hide what follows
// it. Attributes and text areas stay as they are, because links and forms send them back. The templates have escaped
// every < and > that is not part of a tag.
func printable(page []byte) []byte {
	var out []byte
	copied, inTag, inTextarea := 0, false, false
	for i := 0; i < len(page); i++ {
		switch c := page[i]; {
		case c == '<':
			inTag, inTextarea = true, bytes.HasPrefix(page[i:], []byte("<textarea"))
		case c == '>':
			inTag = false
		case !inTag && !inTextarea && !isPlain(c):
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

func isPlain(c byte) bool { return ' ' <= c && c <= '~' || c == '\n' || c == '\t' }
