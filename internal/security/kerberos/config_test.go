package kerberos

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// summary has what a login takes from the configuration.
func summary(c config) string {
	return fmt.Sprint(c.realmOf("h.r.test"), " ", c.realmOf("H.x.Other.test"), " ", c.all("realms", "R.TEST", "kdc"), c.sessionTypes())
}

func TestStockFilesAsPeopleSaveThem(t *testing.T) {
	const want = "R.TEST OTHER.TEST [one.r.test two.r.test:750] [18 20]"
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"redhat.conf", "debian.conf"} {
		text := content(filepath.Join(dir, name))
		replace := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }
		for form, saved := range map[string]string{
			"as it is":           text,
			"by Notepad":         "\ufeff" + replace("\n", "\r\n"),
			"with CR":            replace("\n", "\r"),
			"from a web page":    replace(" ", "\u00a0"),
			"without last break": strings.TrimSpace(text),
			"without blanks":     replace(" = ", "="),
			"with comments":      replace("\n", " # caf\xe9\n ; x = {\n"),
			"with a title":       "Our settings\n" + text,
			"braces below":       replace("= {\n#", "= {\n#", "= {\n", "=\n{\n"),
			"braces behind":      replace("750\n }", "750 }", "88\n\t}", "88 }", "TEST = {\n\t\tkdc", "TEST = { kdc"),
			"quoted and final":   replace("= R.TEST", `= "R.TEST"`, "}\n", "}*\n", "[realms]", "[Realms]*"),
		} {
			c := config{}
			if err := c.read(write(t, filepath.Join(dir, "saved"), saved), nil); err != nil || summary(c) != want {
				t.Errorf("%s %s: got %s, %v", name, form, summary(c), err)
			}
		}
	}
}

func TestIncludeKeepsTheSectionAndTheFirstValueCounts(t *testing.T) {
	other := temp(t, "[libdefaults]\ndefault_realm = FIRST\n[realms]\n")
	c := config{}
	err := c.read(temp(t, "[libdefaults]\ninclude "+other+"\ndefault_realm = SECOND\n"), nil)
	if got := c.all("libdefaults", "default_realm"); err != nil || !slices.Equal(got, []string{"FIRST", "SECOND"}) || c.realmOf("") != "FIRST" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestBadConfiguration(t *testing.T) {
	for text, want := range map[string]string{
		"[realms]\nR = {\n[libdefaults]": "line 3 of",
		"[realms]\n}":                    "line 2 of",
		"[libdefaults]\n\nsecret":        "line 3 of",
		"\xff\xfe[\x00":                  "UTF-16",
		"include a file":                 "includes itself",
		"includedir missing":             "remove its include line",
		"include .":                      "is a directory",
	} {
		err := config{}.read(temp(t, text), nil)
		if wantError(t, err, false, want); strings.Contains(fmt.Sprint(err), "secret") {
			t.Errorf("%v quotes the file", err)
		}
	}
}

func TestWhichConfigurationIsRead(t *testing.T) {
	system, variable := temp(t, "[libdefaults]\ndefault_realm = SYSTEM"), temp(t, "[libdefaults]\ndefault_realm = VARIABLE")
	missing := filepath.Join(t.TempDir(), "missing")
	for _, tc := range []struct{ flags, variable, system, want string }{
		{"", "", system, "SYSTEM SYSTEM []"},
		{"", "", missing, "  []"},
		{"", missing + ":" + variable + ":" + system, system, "VARIABLE VARIABLE []"},
		{confFlag(t, "k"), variable, system, "R.TEST R.TEST [k]"},
		{"-Djava.security.krb5.realm=R.TEST -Djava.security.krb5.kdc=a:750:10.0.0.1:b", variable, system, "[a:750 10.0.0.1 b]"},
		{"-Djava.security.krb5.realm=R.TEST", "", system, "set both or neither"},
		{"", missing, system, "name a readable krb5.conf"},
		{"-Djava.security.krb5.conf=" + missing, "", system, "name a readable krb5.conf"},
	} {
		t.Setenv("KRB5_CONFIG", tc.variable)
		c, err := loadConfig(tc.flags, tc.system)
		if got := fmt.Sprint(summary(c), err); !strings.Contains(got, tc.want) {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}

func FuzzConfig(f *testing.F) {
	f.Add(content("testdata/redhat.conf"))
	f.Add(content("testdata/debian.conf"))
	f.Fuzz(func(t *testing.T, text string) {
		c := config{}
		if err := c.parse("file", text, func(string, bool) error { return nil }); err != nil {
			wantError(t, err, false)
		}
		c.realmOf(text)
		if len(c.sessionTypes()) == 0 {
			t.Error("no encryption type is left")
		}
	})
}
