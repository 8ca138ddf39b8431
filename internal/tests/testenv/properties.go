package testenv

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// PropertiesFile writes settings, which blanks separate, to a temporary properties file and returns its path.
func PropertiesFile(t testing.TB, settings string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(settings, " ", "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
