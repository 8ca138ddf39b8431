package servecmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func TestListenerFlagsAddUp(t *testing.T) {
	for _, c := range []struct{ flag, values, want string }{
		{"listener", "A://h:1 B://h:2", "A://h:1,B://h:2"},
		{"listener", "A://h:1,B://h:2 a://h:3", "B://h:2,a://h:3"},
		{"listener", "A://[::1]:1 B://h:1", "B://h:1"},
		{"listener", "A://h:0 B://h:0", "A://h:0,B://h:0"},
		{"listener", "A://h:1 ", ""},
		{"listener", "A://h:1,A://h:1", "A://h:1,A://h:1"}, // config.Load refuses that
		{"advertised-listener", "A://a:443 B://b:443 A://c:443", "B://b:443,A://c:443"},
	} {
		flags := runCommand().Flags()
		for value := range strings.SplitSeq(c.values, " ") {
			if err := flags.Set(c.flag, value); err != nil {
				t.Fatal(err)
			}
		}
		if got := flags.Lookup(c.flag).Value.String(); got != c.want {
			t.Errorf("--%s %q: got %q, want %q", c.flag, c.values, got, c.want)
		}
	}
}

func TestListenerReplacesOnlyABrokersAdvertisedListeners(t *testing.T) {
	server, err := zkserver.New(zkserver.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	zk := zkstore.Options{Servers: []string{"zookeeper:2181"}, Dialer: server.Dial, Log: logging.OrDiscard(nil)}
	session, err := zkstore.Dial(t.Context(), zk, func(zkpaths.Notice) {})
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close(t.Context())
	broker := zkpaths.Registration{Version: 4, Broker: kafka.Broker{Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "one", Port: 1}}}}
	if _, err := session.Write(t.Context(), zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Create, Path: "/brokers"}, {Op: zkpaths.Create, Path: zkpaths.BrokerIDs},
		{Op: zkpaths.Create, Path: zkpaths.BrokerPath(1), Data: zkpaths.EncodeBroker(broker)}}); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ file, flags, want string }{
		"by id":            {"broker.id=1\nadvertised.listeners=PLAINTEXT://other:1", "", "own"},
		"by address":       {"advertised.listeners=PLAINTEXT://ONE:1", "", "own"},
		"not a broker's":   {"broker.id=2\nadvertised.listeners=PLAINTEXT://other:1", "", "other"},
		"given by a flag":  {"broker.id=1\nadvertised.listeners=PLAINTEXT://one:1", "--advertised-listener PLAINTEXT://given:1", "given"},
		"given with --set": {"broker.id=2\nadvertised.listeners=PLAINTEXT://other:1", "--set advertised.listeners=", "own"},
	} {
		path := filepath.Join(t.TempDir(), "server.properties")
		if err := os.WriteFile(path, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := runCommand()
		cmd.SetContext(t.Context())
		cmd.Flags().String("config", path, "")
		if err := cmd.ParseFlags(strings.Fields("--broker-id 900 --listener PLAINTEXT://own:9 " + c.flags)); err != nil {
			t.Fatal(err)
		}
		got, _, file, err := readRunConfig(cmd)
		if file != nil {
			got, err = chooseAdvertised(cmd, got, file, zk)
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if host := got.AdvertisedListeners[0].Host; host != c.want {
			t.Errorf("%s: it publishes the host %q, want %q", name, host, c.want)
		}
	}
}
