package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTooManyKeysAreRefused(t *testing.T) {
	var text strings.Builder
	for i := range 10_001 {
		fmt.Fprintf(&text, "k%d: 1\n", i)
	}
	for _, name := range []string{"a.properties", "a.yaml"} {
		if _, err := Load(Source{File: write(t, name, text.String())}); err == nil || !strings.Contains(err.Error(), "more than 10000 keys") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
