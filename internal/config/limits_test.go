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

func TestAliasesCountAsKeys(t *testing.T) {
	text := "a: &a\n"
	for i := range 1000 {
		text += fmt.Sprintf("  k%d: 1\n", i)
	}
	for i := range 10 {
		text += fmt.Sprintf("b%d: *a\n", i)
	}
	if _, err := readYAML([]byte(text)); err == nil || !strings.Contains(err.Error(), "more than 10000 keys") {
		t.Error(err)
	}
}

func TestExpandedValuesAreLimitedLikeTheFile(t *testing.T) {
	anchor := "a: &a " + strings.Repeat("x", 100_000) + "\n"
	for name, aliases := range map[string]func(n int) string{
		"in a list": func(n int) string { return "b: [" + strings.Repeat("*a,", n) + "]" },
		"in keys": func(n int) (text string) {
			for i := range n {
				text += fmt.Sprintf("b%d: [*a, y]\n", i)
			}
			return text
		},
	} {
		if _, err := readYAML([]byte(anchor + aliases(30))); err != nil {
			t.Errorf("3 MB %s: %v", name, err)
		}
		if _, err := readYAML([]byte(anchor + aliases(50))); err == nil || !strings.Contains(err.Error(), "exceed 4 MiB") {
			t.Errorf("5 MB %s: %v", name, err)
		}
	}
}

func TestRepeatedKeysAreNotComparedInPairs(t *testing.T) {
	const repeats = 500
	text := []byte("broker:\n" + strings.Repeat("  id: 1\n", repeats))
	allocations := testing.AllocsPerRun(1, func() {
		if _, err := readYAML(text); err == nil || err.Error() != "line 3 repeats a key of line 2; keep one" {
			t.Error(err)
		}
	})
	if allocations > 50*repeats {
		t.Errorf("%v allocations for %d keys", allocations, repeats)
	}
}

func TestLongInputIsRefusedBriefly(t *testing.T) {
	long := strings.Repeat("a.", 5000)
	for _, tc := range []struct{ name, text, want string }{
		{"a.properties", "listener.name." + long + "=1", "longer than 1000 bytes"},
		{"a.yaml", "? listener.name." + long + "\n: 1", "longer than 1000 bytes"},
		{"a.yaml", long[:600] + ":\n  " + long[:600] + ": 1", "longer than 1000 bytes"},
		{"a.properties", "broker.id=" + long, `broker.id="a.a.`},
		{"a.properties", "listeners=" + long, `listeners="a.a.`},
		{"a.properties", "zookeeper.connect=a:" + long, `zookeeper.connect="a:a.`},
	} {
		_, err := Load(Source{File: write(t, tc.name, tc.text)})
		if err == nil || !strings.Contains(err.Error(), tc.want) || len(err.Error()) > 2500 {
			t.Errorf("%.30s: %.200v", tc.text, err)
		}
	}
}
