package dashboard

import (
	"strings"
	"testing"
)

func TestFields(t *testing.T) {
	deep := strings.Repeat("[", 2000) + strings.Repeat("]", 2000)
	for _, c := range []struct {
		data, format string
		limit        int
		want         field
	}{
		{"", "", 9, field{"", "empty"}},
		{"a\tb\n", "", 9, field{"a\tb\n", ""}},
		{"ääääää", "", 9, field{"ääää", "cut to 8 of 12 bytes"}},
		{"\x00\x01", "", 9, field{"00 01", "binary, in hex"}},
		{"\xffabcd", "json", 9, field{"ff 61 62", "binary, in hex, cut to 3 of 5 bytes"}},
		{"a\x00", "text", 9, field{`a\x00`, ""}},
		{"ab", "hex", 9, field{"61 62", ""}},
		{`{"a":1}`, "", 9, field{`{"a":1}`, ""}},
		{`{"a":1}`, "json", 9, field{"{\n  \"a\": 1\n}", ""}},
		{`{"a":`, "json", 9, field{`{"a":`, ""}},
		{`{"a":1234567}`, "json", 9, field{`{"a":1234`, "cut to 9 of 13 bytes"}},
		{deep, "json", chosenBytes, field{deep, ""}},
		{deep[1800:2200], "json", listedBytes, field{deep[1800:2200], ""}},
	} {
		if got := newField([]byte(c.data), c.format, c.limit); got != c.want {
			t.Errorf("%.20q as %q is %.80q, want %.80q", c.data, c.format, got, c.want)
		}
	}
	if got := newField(nil, "", 9); got.Note != "null" {
		t.Errorf("null is %q", got)
	}
}
