package configkeys

import (
	"strings"
	"testing"
)

func TestSplitFindsEveryKeyBehindALongPrefix(t *testing.T) {
	want := strings.Repeat("a.", 100) + "plain"
	for k := range All() {
		if prefix, key := Split(ListenerPrefix + want + "." + k.Name); !k.Is(Own) && (prefix != want || key != k.Name) {
			t.Errorf("%s: got %q and %q", k.Name, prefix, key)
		}
	}
}
