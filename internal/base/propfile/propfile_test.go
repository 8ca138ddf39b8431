package propfile

import (
	"maps"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]map[string]string{
		`a=\ud842\udfb7\u7530`:            {"a": "𠮷田"},
		"a=\xfc\\uD83D\\uDE00":            {"a": "ü😀"},
		"\uFEFFa=ü\\ud83d\\ude00":         {"a": "ü😀"},
		`\ud83d\ude00=\\\ud83d\ude00`:     {"😀": `\😀`},
		`a=\\ud83d\\ude00`:                {"a": `\ud83d\ude00`},
		"a=\\ud83d\\\r\n  \\ude00":        {"a": "😀"},
		"# \\ud83d \\\na=1":               {"a": "1"},
		"\uFEFF# \xfc\na=1":               {"a": "1"},
		"\\\na\\\n  b=1\\\n#2\\\n\nc=3\\": {"ab": "1#2", "c": "3"},
		"\xff\xfea\x00=\x00\xfc\x00\n":    {"a": "ü"},
		"\xfe\xff\x00a\x00=\xff\xfd":      {"a": "\uFFFD"},
		"\uFEFFab=\uFFFD":                 {"ab": "\uFFFD"},
		"=====\n:\\\nb=2\na=1":            {"a": "1"},
	} {
		if got, err := Parse([]byte(text)); err != nil || !maps.Equal(got, want) {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

// Replacing what is not a character would make different passwords equal.
func TestTextThatIsNoCharacterIsRefused(t *testing.T) {
	for _, value := range []string{`\ud83d`, `\ude00\ud83d`, `\ud83dx\ude00`, `\ud83d\u0041`, `\\ud83d\ude00`, "\xfc", `\u12`} {
		_, err := Parse([]byte("\uFEFFa=1\\\n2\nb=s3cr3t" + value))
		if err == nil || !strings.Contains(strings.ToLower(err.Error()), "line 3") || strings.Contains(err.Error(), "s3cr3t") {
			t.Errorf("%q: %v", value, err)
		}
	}
}

func FuzzParseReadsWhatFormatWrites(f *testing.F) {
	for _, text := range []string{"x😀", "𠮷田", " a ", "=a", ":", "#a", "!", `\`, `\ud83d`, "\x00", "\t\f\r\n", "\uFEFF\uFFFD\U0010FFFF", "ü\u00a0", "${a}"} {
		f.Add(text, text)
	}
	f.Add("a", "")
	f.Fuzz(func(t *testing.T, key, value string) {
		if key == "" || !utf8.ValidString(key) || !utf8.ValidString(value) {
			return
		}
		want := map[string]string{key: value, "z": "last"}
		if got, err := Parse([]byte(Format(want))); err != nil || !maps.Equal(got, want) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	})
}
