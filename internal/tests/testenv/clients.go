package testenv

import (
	"path/filepath"
	"strings"
	"testing"
)

// clientParts names the part that each client library needs. Those in Go need none.
var clientParts = map[string]string{"aiokafka": Python, "confluent": Python, "kafka-python": Python, "kafkajs": Node, "java": Kafka, "java4": Kafka, "streams": Kafka}

// ClientProgram installs a client library below .cache with scripts/clients.sh, and returns the
// command that runs our program for it.
func ClientProgram(t testing.TB, client string) []string {
	t.Helper()
	Require(t, Bash)
	library := strings.TrimSuffix(strings.TrimSuffix(client, "-admin"), "-defaults")
	if part, ok := clientParts[library]; ok {
		Require(t, part)
	}
	cmd := Command(t.Context(), filepath.Join(Root(), "scripts", "clients.sh"), client)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v: %s", cmd, err, &stderr)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}
