package cli

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

const migrationSettings = "broker.id=1 listeners=PLAINTEXT://127.0.0.1:0 zookeeper.metadata.migration.enable=true controller.quorum.voters=3000@127.0.0.1:1 " +
	"controller.listener.names=c listener.security.protocol.map=PLAINTEXT:PLAINTEXT,C:PLAINTEXT,S:SSL "

func TestMigrationStartChecks(t *testing.T) {
	for settings, want := range map[string]string{
		"log.dirs=a,b":                                      "no ZooKeeper", // accepted
		"inter.broker.protocol.version=3.3":                 "3.4 or higher",
		"inter.broker.protocol.version=3.6 log.dirs=a,b":    "3.7-IV2 or higher",
		"broker.id=-1":                                      "generation is incompatible",
		"controller.quorum.voters=":                         "parseable set",
		"controller.quorum.voters=127.0.0.1:1":              "give ID@HOST:PORT",
		"controller.quorum.bootstrap.servers=1@localhost:1": "give HOST:PORT",
		"controller.listener.names=":                        "must not be empty",
		"controller.listener.names=X":                       "add X:PLAINTEXT",
		"controller.listener.names=S,C":                     "no ZooKeeper",
		"broker.heartbeat.interval.ms=0":                    "must be positive",
	} {
		if said, code := tryConfig(t, "broker", migrationSettings+settings); code != 2 || !strings.Contains(said, want) {
			t.Errorf("%s: code %d, %s; want %s", settings, code, said, want)
		}
	}
}

func TestDevKRaftUsage(t *testing.T) {
	t.Setenv(cmdutil.AdminVariable, "")
	for command, want := range map[string]string{
		"dev --kraft-migration": "requires --kafka",
		"dev --kafka .":         "requires --kraft-migration",
		"dev kraft finalize":    "give one step",
		"dev kraft migrate":     "give --admin",
	} {
		if said, code := tryConfig(t, command, ""); code != 2 || !strings.Contains(said, want) {
			t.Errorf("%s: code %d, %s; want %s", command, code, said, want)
		}
	}
}
