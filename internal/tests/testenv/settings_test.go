package testenv

import (
	"os"
	"testing"
)

func TestClearSettingsKeepsOnlyThoseOfTests(t *testing.T) {
	kept := map[string]bool{"ZKC_ZOOKEEPER": false, "ZKC_BOOTSTRAP_SERVERS": false, "ZKC_JARS": true, "ZKC_TEST_INTERRUPT": true}
	for name := range kept {
		t.Setenv(name, "x")
	}
	ClearSettings()
	for name, want := range kept {
		if _, got := os.LookupEnv(name); got != want {
			t.Errorf("%s is set: %t, want %t", name, got, want)
		}
	}
}
