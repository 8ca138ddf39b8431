package testenv

import (
	"path/filepath"
	"strings"
	"testing"
)

// ClientProgram installs a client library with scripts/clients.sh below root, the module's
// directory, and returns the command that runs our program for it. If that fails, it calls
// Missing for part.
func ClientProgram(t testing.TB, root, client, part string) []string {
	t.Helper()
	cmd := Command(t.Context(), filepath.Join(root, "scripts", "clients.sh"), client)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		Missing(t, part, strings.TrimSpace(stderr.String()), "scripts/clients.sh "+client+" says what it lacks")
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}
