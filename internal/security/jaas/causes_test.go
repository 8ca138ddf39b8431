package jaas

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
)

func inUTF16(text string) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = binary.LittleEndian.AppendUint16(data, unit)
	}
	return string(data)
}

func TestFileInUTF16(t *testing.T) {
	file, err := ParseFile(inUTF16("\uFEFFClient {\r\n a required password=\"süß\"; };"))
	if err != nil || file["Client"][0].Options["password"] != "süß" {
		t.Error(file, err)
	}
}

func TestErrorsNameTheirCause(t *testing.T) {
	for text, want := range map[string]string{
		"\n# users\nClient { a required; };":   "line 2: # does not begin a comment",
		"Client {\n\u00a0 a required; };":      "line 2: an invisible character (U+00A0)",
		"Client {\n\xa0 a required; };":        "line 2: unexpected character",
		"A { a required; };\n\uFEFFB { };":     "line 2: an invisible character (U+FEFF)",
		"Client { a required b=“secret”; };":   "typographic quotes",
		"Client { a required b=secret!; };":    "put values in double quotes",
		inUTF16("Client { a required b=c; };"): "UTF-16 without a byte order mark",
	} {
		if _, err := ParseFile(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
