package dashboard

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
)

// formats are the ways to show a key or a value. The first shows text as text, and anything else in hex.
var formats = []string{"", "text", "json", "hex"}

// field is a key, a value or a header's value, cut to a size that a page can show.
type field struct {
	Text string
	Note string // what Text does not tell
}

const cutNote = "cut to "

func (f field) isCut() bool { return strings.Contains(f.Note, cutNote) }

// newField shows about limit bytes of data, or a third of that in hex.
func newField(data []byte, format string, limit int) field {
	switch {
	case data == nil:
		return field{Note: "null"}
	case len(data) == 0:
		return field{Note: "empty"}
	}
	var notes []string
	shown := cutAtRune(data, limit)
	f := field{Text: strings.ReplaceAll(string(shown), "\x00", `\x00`)} // printable escapes the rest, but a template would replace these
	if format == "hex" || format != "text" && isBinary(shown) {
		if shown = data[:min(len(data), limit/3)]; format != "hex" {
			notes = append(notes, "binary, in hex")
		}
		f.Text = fmt.Sprintf("% x", shown)
	} else if format == "json" && len(shown) == len(data) {
		f.Text = indented(data, 8*limit)
	}
	if len(shown) < len(data) {
		notes = append(notes, fmt.Sprintf(cutNote+"%d of %s", len(shown), humanize.Counted(len(data), "byte")))
	}
	f.Note = strings.Join(notes, ", ")
	return f
}

func cutAtRune(data []byte, limit int) []byte {
	if len(data) <= limit {
		return data
	}
	for back := range min(utf8.UTFMax, limit) {
		if utf8.RuneStart(data[limit-back]) {
			return data[:limit-back]
		}
	}
	return data[:limit]
}

// shortened cuts a name that a client has chosen.
func shortened(name string) string {
	const limit = 255
	if len(name) <= limit {
		return name
	}
	return string(cutAtRune([]byte(name[:limit+1]), limit)) + "…"
}

func isBinary(data []byte) bool {
	return !utf8.Valid(data) || bytes.ContainsFunc(data, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) })
}

// indented lays JSON out. It returns data as it is if that is not JSON, or is nested so deeply that the result
// would exceed limit.
func indented(data []byte, limit int) string {
	const maxWork = 4 << 20 // each byte may begin a line that is indented once for each bracket
	var out bytes.Buffer
	brackets := bytes.Count(data, []byte("[")) + bytes.Count(data, []byte("{"))
	if brackets*len(data) > maxWork || json.Indent(&out, data, "", "  ") != nil || out.Len() > limit {
		return string(data)
	}
	return out.String()
}
