package zkshell

import (
	"strings"
	"testing"
)

// Indented, these 6 kB would be 18 MB.
func TestDeepJSONIsNotIndented(t *testing.T) {
	deep := strings.Repeat("[", 3000) + strings.Repeat("]", 3000)
	if got := new(newPayload("/deep", []byte(deep))).Layout(); got != deep+"\n" {
		t.Errorf("the layout has %d bytes", len(got))
	}
}
