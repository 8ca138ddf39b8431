package zkserver

import (
	"strings"
	"testing"
)

func TestFolderWithUnescapedLettersIsRefused(t *testing.T) {
	for name, c := range map[string]struct{ text, ours, apaches string }{
		"UTF-8":           {"dataDir=/données", `dataDir=/donn\u00e9es`, `dataDir=/donn\u00c3\u00a9es`},
		"Latin-1":         {"dataDir=/donn\xe9es", `dataDir=/donn\u00e9es`, ""},
		"byte order mark": {"\uFEFF#\r\ndataDir=/é \r", `dataDir=/\u00e9`, `dataDir=/\u00c3\u00a9`},
		"last byte 0xa0":  {"dataDir=/voilà", `dataDir=/voil\u00e0`, `dataDir=/voil\u00c3\u00a0`},
		"dataLogDir":      {"dataDir=/x\ndataLogDir=/é", `dataLogDir=/\u00e9`, `dataLogDir=/\u00c3\u00a9`},
	} {
		_, err := ParseZooCfg(zooCfg(t, c.text+"\nclientPort=2181"), "")
		if err == nil {
			t.Errorf("%s: accepted", name)
			continue
		}
		if !strings.Contains(err.Error(), "write "+c.ours+" for the folder of that name, which earlier releases") {
			t.Errorf("%s: %v\nwant the line %s", name, err, c.ours)
		}
		_, second, _ := strings.Cut(err.Error(), ", or ")
		if got, _, _ := strings.Cut(second, " for the folder that Apache"); got != c.apaches {
			t.Errorf("%s: Apache's folder is %q, want %q", name, got, c.apaches)
		}
	}
}

// Java trims no character above the space, and UTF-8 read as Latin-1 can end in U+0085 or U+00A0.
func TestEscapedFolderKeepsItsLastLetter(t *testing.T) {
	cfg, err := ParseZooCfg(zooCfg(t, `dataDir=/voil\u00c3\u00a0 `+"\nclientPort=2181"), "")
	if err != nil || cfg.Options.DataDir != "/voil\u00c3\u00a0" {
		t.Errorf("%+v, %v", cfg, err)
	}
}

func TestZooCfgIsLatin1(t *testing.T) {
	cfg, err := ParseZooCfg(zooCfg(t, "dataDir=/x\nclientPort=2181\nX509AuthenticationProvider.superUser=CN=é"), "")
	if err != nil || cfg.Options.Access.X509Super != "CN=Ã©" {
		t.Errorf("%+v, %v", cfg, err)
	}
}
