package kerberos

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// TestController lets a controller without a listener lead Kafka 2.4.1.
func TestController(t *testing.T) {
	t.Parallel()
	const principal = "kafka/controller"
	s := newSite(t, true)
	s.add(principal, shortLived)
	brokers := s.startBrokers("2.4.1")
	operator, zk := s.anonymous(t).withFlag(jaasFlag+s.jaas), onZooKeeper(s.zooKeeper)
	proxy, dir := testenv.NewProxy(t, s.zooKeeper), t.TempDir()
	events, snapshot := filepath.Join(dir, "events.jsonl"), filepath.Join(dir, "snapshot.jsonl")
	run := "exec " + strings.Replace(printed(t, "zkcontroller run"), "server.properties", brokers[0].properties, 1) +
		" --log-level debug --event-log " + events + onZooKeeper(proxy.Addr())
	takeOver := func(u user) (*testenv.Process, int32) {
		controller := testenv.Start(t, "the controller", u.shell(run))
		controller.AwaitMatch("(elected controller)")
		status, _ := program.StatusOf(t, s.zooKeeper)
		if !status.ControlledBy(1000) {
			t.Fatalf("after the election: %+v", status)
		}
		return controller, *status.Epoch
	}
	// A reassignment ends only if both brokers follow the controller's requests.
	leads := func(epoch int32, step string) {
		t.Helper()
		topic := "topic-" + step
		operator.run("topics create "+topic+" --replica-assignment 1"+zk, 0)
		operator.reassign(zk, topic, "2")
		for _, b := range brokers {
			operator.await("topics describe "+topic+onBroker(t, b.addr, ""), partition("2", "2", "2"))
		}
		if status, _ := program.StatusOf(t, s.zooKeeper); !status.ControlledBy(1000) || *status.Epoch != epoch {
			t.Fatalf("the controller has changed: %+v", status)
		}
	}
	controller, epoch := takeOver(s.withKeytab(t, principal))
	leads(epoch, "first")

	for _, step := range []struct {
		name string
		do   func()
	}{
		{"restart", func() { brokers[1].stop(); brokers[1].start(); brokers[1].awaitStart() }},
		{"reconnection", proxy.Drop},
	} {
		logins := s.logins(principal)
		outliveTickets()
		step.do()
		leads(epoch, step.name)
		if s.logins(principal) == logins {
			t.Errorf("no login for the %s", step.name)
		}
	}
	controller.Stop(testenv.Patience)

	// Only with a cache does the test know the controller's tickets and session keys.
	cache := s.kinit("kafka/b2", zooKeeperPrincipal, brokerPrincipal)
	second, epoch := takeOver(s.withCache(t, cache))
	leads(epoch, "kinit")
	saving := s.withCache(t, cache).run("snapshot save "+snapshot+" --log-level debug"+zk, 0)
	second.Stop(testenv.Patience)

	secrets := read(t, cache) + read(t, s.keytabs[principal]) + read(t, s.keytabs[brokerPrincipal])
	for name, text := range map[string]string{"the log with a keytab": controller.Output(), "the log with a cache": second.Output(),
		"the event log": read(t, events), "the snapshot": saving + read(t, snapshot)} {
		if !strings.Contains(text, "topic-") {
			t.Errorf("%s does not mention a topic", name)
		}
		if part := findSecret(text, secrets); part != "" {
			t.Errorf("%s has a part of a key or ticket: %q", name, part)
		}
	}
}

// findSecret returns a piece of secrets that text has in one of the usual encodings, or "".
func findSecret(text, secrets string) string {
	const size = 12
	for i := 0; i+size <= len(secrets); i++ {
		piece, high := []byte(secrets[i:i+size]), 0
		for _, b := range piece {
			high += int(b >> 7)
		}
		if high < 4 { // names, lengths and times
			continue
		}
		for _, form := range []string{string(piece), hex.EncodeToString(piece), base64.StdEncoding.EncodeToString(piece),
			strings.Trim(fmt.Sprint(piece), "[]"), strings.Trim(fmt.Sprintf("%q", piece), `"`)} {
			if strings.Contains(text, form) {
				return form
			}
		}
	}
	return ""
}
