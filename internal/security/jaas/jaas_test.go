package jaas

import (
	"fmt"
	"strings"
	"testing"
)

func TestValues(t *testing.T) {
	const odd = "a\"b\\c\r\n;}é"
	for text, want := range map[string]string{
		`bare-1_$`: "bare-1_$", `""`: "", `'it"s'`: `it"s`, `"\d\t\101\477"`: "d\tA'7", `"${x}//"`: "${x}//",
		"/* a */ b // c\n": "b", `"a\"b\\c\r\n;}é"`: odd,
	} {
		entries, err := ParseEntries("a.Plain REQUIRED user_x = " + text + " other=y;")
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		e := entries[0]
		if users := e.Users(); len(users) != 1 || users["x"] != want || e.Module() != "Plain" {
			t.Errorf("%s: %s has the users %q", text, e.Module(), users)
		}
		if got := fmt.Sprintf("%#v", e); got != "a.Plain (hidden)" {
			t.Errorf("an entry prints as %s", got)
		}
	}
}

func TestSyntaxErrors(t *testing.T) {
	for text, want := range map[string]string{
		``:                            "expected a login module",
		`secret`:                      "no control flag",
		`a required b="secret"`:       "not terminated by semi-colon",
		"a required\nb=my secret;":    "line 2: an option has no",
		`a required b=secret!;`:       "double quotes",
		`a required b="secret\`:       "not terminated",
		`a required b="secret"; /* c`: "not terminated",
		`a required b="secret"; }`:    "expected a login module",
	} {
		if _, err := ParseEntries(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestSections(t *testing.T) {
	const text = `x.KafkaServer { a required; b optional c="d"; }; Client { a required password="${p}"; };`
	file, err := ParseFile(text)
	if err != nil {
		t.Fatal(err)
	}
	if entries, err := file.Section("x.KafkaServer"); len(entries) != 2 || err != nil {
		t.Error(entries, err)
	}
	if entries, err := file.Section("Server"); entries != nil || err != nil {
		t.Error(entries, err)
	}
	if _, err := file.Section("Client"); err == nil {
		t.Error("a reference is taken as a password")
	}
	if _, err := ParseFile(text + text); err == nil {
		t.Error("a section may appear twice")
	}
	for n := 1; n <= strings.Index(text, "}"); n++ {
		if _, err := ParseFile(text[:n]); err == nil {
			t.Errorf("%q is accepted", text[:n])
		}
	}
}

func TestCommentEndsAtAnyLineBreak(t *testing.T) {
	for _, eol := range []string{"\n", "\r\n", "\r"} {
		if file, err := ParseFile("// comment" + eol + "Client { A required; }; // last"); err != nil || file["Client"] == nil {
			t.Errorf("%q: %v, %v", eol, file, err)
		}
	}
}
