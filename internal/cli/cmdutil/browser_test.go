package cmdutil

import (
	"strings"
	"testing"
)

func TestBrowserCommand(t *testing.T) {
	const address = "http://127.0.0.1:1/?a=1&b=2"
	for goos, want := range map[string]string{"linux": "xdg-open", "darwin": "open", "windows": "rundll32|url.dll,FileProtocolHandler"} {
		if got := strings.Join(browserCommand(goos, address), "|"); got != want+"|"+address {
			t.Errorf("%s: %s", goos, got)
		}
	}
}
