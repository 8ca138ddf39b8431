package shell

import (
	"strings"
	"testing"
)

// spellings has a text for POSIX, Cmd, PowerShell and WindowsPowerShell.
type spellings [4]string

func (all spellings) check(t *testing.T, spell func(Shell) string) {
	t.Helper()
	for s, want := range all {
		if got := spell(Shell(s)); got != want {
			t.Errorf("shell %d: got %s, want %s", s, got, want)
		}
	}
}

func TestQuote(t *testing.T) {
	for word, want := range map[string]spellings{
		"--topic":  {`--topic`, `--topic`, `--topic`, `--topic`},
		"":         {`''`, `""`, `''`, `'""'`},
		"1,2":      {`1,2`, `"1,2"`, `'1,2'`, `'1,2'`},
		"=ls":      {`'=ls'`, `"=ls"`, `'=ls'`, `'=ls'`},
		"-a.b":     {`-a.b`, `-a.b`, `'-a.b'`, `'-a.b'`},
		`C:\a`:     {`'C:\a'`, `C:\a`, `C:\a`, `C:\a`},
		`C:\a b\`:  {`'C:\a b\'`, `"C:\a b\\"`, `'C:\a b\'`, `'C:\a b\\'`},
		`{"a":1}`:  {`'{"a":1}'`, `"{\"a\":1}"`, `'{"a":1}'`, `'{\"a\":1}'`},
		`a\"`:      {`'a\"'`, `^"a\\\^"^"`, `'a\"'`, `'a\\\"'`},
		`%OS%&$a`:  {`'%OS%&$a'`, `^"^%^OS^%^&$a^"`, `'%OS%&$a'`, `'%OS%&$a'`},
		`it's ’em`: {`'it'\''s ’em'`, `"it's ’em"`, `'it''s ’’em'`, `'it''s ’’em'`},
		"a\n":      {`$'a\012'`, `"a\n"`, `"a$([char]10)"`, `"a$([char]10)"`},
	} {
		want.check(t, func(s Shell) string { return s.Quote(word) })
	}
}

func TestProgram(t *testing.T) {
	for path, want := range map[string]spellings{
		"bin/z":      {`bin/z`, `bin\z`, `bin/z`, `bin/z`},
		`C:\a (b)\z`: {`'C:\a (b)\z'`, `"C:\a (b)\z"`, `& 'C:\a (b)\z'`, `& 'C:\a (b)\z'`},
	} {
		want.check(t, func(s Shell) string { return s.Program(path) })
	}
}

func TestExport(t *testing.T) {
	const powerShell = "$env:A = 'h:1'\n$env:B = 'R&D =2'"
	want := spellings{"export A=h:1 B='R&D =2'", "set A=h:1\nset B=R^&D =2", powerShell, powerShell}
	want.check(t, func(s Shell) string { return strings.Join(s.Export("A=h:1", "B=R&D =2"), "\n") })
}
