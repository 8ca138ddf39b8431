package dashboard

import (
	"strings"
	"testing"
)

func TestJoinersStayOnlyWhereTheyShapeText(t *testing.T) {
	for _, text := range []string{
		"👩\u200d💻", "👩🏽\u200d💻", "🏳\ufe0f\u200d🌈", "👨\u200d👩\u200d👧", "🙂\u200d↔\ufe0f",
		"می\u200cخواهم", "نامه\u0654\u200cها", "क्\u200dष", "അവന്\u200d",
	} {
		if got := string(printable([]byte(text))); got != text {
			t.Errorf("%+q is shown as %+q", text, got)
		}
	}
	escape := strings.NewReplacer("\u200b", `\u200b`, "\u200c", `\u200c`, "\u200d", `\u200d`, "\u202e", `\u202e`, "\xff", `\xff`)
	for _, text := range []string{
		"\u200d", "ad\u200dmin", "ä\u200cö", "д\u200cа", "a\u0301\u200d", "👩\u200d", "\u200d💻", "👩\u200c💻", "👩\u200d\u200d💻", "👩\u200d\xff",
		"می\u200c", "\u200cمی", "می\u200c\u200cخ", "می\u200bخ", "می\u202eخ", "می\u200d\u200cخ",
	} {
		if got, want := string(printable([]byte(text))), escape.Replace(text); got != want {
			t.Errorf("%+q is shown as %+q, want %+q", text, got, want)
		}
	}
}
