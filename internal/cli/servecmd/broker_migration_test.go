package servecmd

import (
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestMigrationOptions(t *testing.T) {
	c, err := config.Load(config.Source{File: testenv.PropertiesFile(t, "zookeeper.metadata.migration.enable=true broker.id=1 controller.quorum.voters=3000@127.0.0.1:1 "+
		"controller.listener.names=c listener.security.protocol.map=PLAINTEXT:PLAINTEXT,C:PLAINTEXT "+
		"controller.quorum.bootstrap.servers=[::1]:2 broker.heartbeat.interval.ms=70")})
	if err != nil {
		t.Fatal(err)
	}
	plans, err := planOfConfig(c)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(plans[0].Migration), "&{[127.0.0.1:1 [::1]:2] 70ms}"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
