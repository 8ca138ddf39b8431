package zkserver

import (
	"fmt"
	"strings"
	"testing"
)

func TestWarningAboutKeysIsShortAndHasNoPassword(t *testing.T) {
	var text strings.Builder
	text.WriteString("dataDir=/x\nclientPort=1\nssl.keyStore.password=\nHunter2secret\nHunter2==\n")
	for i := range 8000 {
		fmt.Fprintf(&text, "z.key%d=1\n", i)
	}
	cfg, err := ParseZooCfg(zooCfg(t, text.String()), "")
	if err != nil {
		t.Fatal(err)
	}
	if w := strings.Join(cfg.Warnings, "\n"); len(w) > 3000 || strings.Contains(w, "Hunter2") || !strings.Contains(w, "z.key0,") {
		t.Errorf("%d bytes: %.500s", len(w), w)
	}
}
