package cli

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// tryConfig returns all that a command says about settings. A server that accepts
// them gets no further than "no ZooKeeper", or under dev "--brokers 0".
func tryConfig(t *testing.T, command, settings string) (said string, code int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	t.Setenv("ZKC_ZOOKEEPER", "")
	t.Setenv("ZKC_ZOOKEEPER_CONNECT", "")
	var out strings.Builder
	root := rootCommand()
	root.SetOut(&out)
	root.SetErr(&out)
	root.SetArgs(append(strings.Fields(command), "--config", testenv.PropertiesFile(t, settings)))
	err := root.ExecuteContext(ctx)
	if err != nil {
		out.WriteString("error: " + err.Error())
	}
	return out.String(), cmdutil.ExitCode(err)
}

func TestConfigurationsThatStopTheStart(t *testing.T) {
	const (
		accepted = "no ZooKeeper"
		dev      = "dev --brokers 0"
		visible  = "run --listener PLAINTEXT://127.0.0.1:0"
		acls     = "authorizer.class.name=com.example.Authorizer"
		two      = "listeners=IN://127.0.0.1:0,OUT://127.0.0.1:0 listener.security.protocol.map=IN:PLAINTEXT,OUT:PLAINTEXT"
	)
	for _, tc := range []struct{ command, settings, want string }{
		{"broker", acls, `authorizer.class.name="com.example.Authorizer"`},
		{"broker --ids 1", acls, "authorizer.class.name="},
		{dev, acls, "authorizer.class.name="},
		{visible, acls, "authorizer.class.name="},
		{"run", acls, accepted},
		{"broker", "authorizer.class.name= process.roles= zookeeper.ssl.client.enable=False max.connections.per.ip=10", accepted},
		{"broker", "listener.name.plaintext.principal.builder.class=X", "listener.name.plaintext.principal.builder.class="},
		{visible, "create.topic.policy.class.name=X", "create.topic.policy.class.name="},
		{"broker", "alter.config.policy.class.name=X", "alter.config.policy.class.name="},
		{visible, "max.connections=0", "max.connections="},
		{"broker", "max.connections.per.ip=-1", "max.connections.per.ip="},
		{"broker", "max.connections.per.ip=0 max.connections.per.ip.overrides=127.0.0.1:5,127.0.0.2:0", accepted},
		{"broker", "listeners=SSL://127.0.0.1:0 inter.broker.listener.name=SSL", "ssl.keystore.location="},
		{dev, "listeners=SASL_SSL://127.0.0.1:0", "listeners="},
		{dev, "zookeeper.set.acl=true", "zookeeper.set.acl="},
		{dev, "zookeeper.ssl.client.enable=true", "zookeeper.ssl.client.enable="},
		{"broker", "security.inter.broker.protocol=SSL", "security.inter.broker.protocol="},
		{"run", "security.inter.broker.protocol=SASL_SSL", "listener.name.sasl_ssl.gssapi.sasl.jaas.config="},
		{"run", "inter.broker.listener.name=SSL", accepted},
		{"run", "inter.broker.listener.name=SSL control.plane.listener.name=PLAINTEXT", accepted},
		{visible, "security.inter.broker.protocol=SSL", "listeners="},
		{"broker", "host.name=127.0.0.1", "host.name="},
		{"broker", "config.providers=env log.dirs=${env:DIR}", "log.dirs="},
		{"broker", "process.roles=broker,controller", "process.roles="},
		{"broker", "zookeeper.metadata.migration.enable=true", "zookeeper.metadata.migration.enable="},
		{"broker --controller", "remote.log.storage.system.enable=true", "remote.log.storage.system.enable="},
		{"run", "remote.log.storage.system.enable=true", accepted},
		{"run", "advertised.listeners=PLAINTEXT://127.0.0.1:1", "advertised.listeners="},
		{"run --broker-id 5000", two, accepted},
		{"config show", "log.segment.bytes=1g", "log.segment.bytes="},
		// KafkaConfig of 3.9.1 refuses and accepts the same.
		{"broker", two, "inter.broker.listener.name="},
		{"broker", two + " inter.broker.listener.name=IN", accepted},
		{"broker", two + " inter.broker.listener.name=IN advertised.listeners=OUT://127.0.0.1:1", "inter.broker.listener.name="},
		{"broker", "inter.broker.listener.name=PLAINTEXT security.inter.broker.protocol=PLAINTEXT", "security.inter.broker.protocol="},
		{"broker", "control.plane.listener.name=PLAINTEXT", "control.plane.listener.name="},
		{"broker", "control.plane.listener.name=SSL", "control.plane.listener.name="},
		{"broker", "controller.listener.names=C", "controller.listener.names="},
		{"broker", "advertised.listeners=PLAINTEXT://127.0.0.1:1", accepted},
		{"broker", "broker.id=5 node.id=4", "node.id="},
		{"broker", "broker.id=1000", accepted},
		{"broker", "broker.id=1001", "broker.id="},
		{"broker", "broker.id=1001 broker.id.generation.enable=false", accepted},
		{"broker", "broker.id.generation.enable=false", "broker.id="},
		{"broker", "log.retention.hours=0", "log.retention.hours="},
	} {
		if said, code := tryConfig(t, tc.command, tc.settings); code != 2 || !strings.Contains(said, "error: "+tc.want) {
			t.Errorf("%s with %s: code %d, %s; want %s", tc.command, tc.settings, code, said, tc.want)
		}
	}
}

func TestWarningNamesKeysWithoutEffect(t *testing.T) {
	for _, tc := range []struct{ command, silent, named string }{
		{"broker", "socket.request.max.bytes=9 num.io.threads=8 log.roll.ms=9 log.cleaner.min.compaction.lag.ms=9 min.insync.replicas=2 authorizer.class.name=",
			"replica.socket.timeout.ms=9 log.flush.interval.ms=9 log.index.interval.bytes=9 log.segment.delete.delay.ms=9 log.preallocate=true " +
				"log.local.retention.ms=9 compression.gzip.level=9 log.message.format.version=2.8 delete.topic.enable=false ssl.keystore.type=PEM"},
		{"broker --controller", "delete.topic.enable=false", "my.plug.in=1"},
		{"run", "num.partitions=2", "min.insync.replicas=2 auto.create.topics.enable=false offsets.topic.num.partitions=1 offsets.topic.replication.factor=1"},
		{"dev --brokers 0", "delete.topic.enable=false", "log.dirs=d broker.id=1"},
		{"status", "log.preallocate=true authorizer.class.name=X", "my.plug.in=1"},
	} {
		said, _ := tryConfig(t, tc.command, tc.silent+" "+tc.named)
		if strings.Count(said, "level=warning")+strings.Count(said, "  warning: ") != 1 {
			t.Errorf("%s: want one warning: %s", tc.command, said)
		}
		for settings, want := range map[string]bool{tc.silent: false, tc.named: true} {
			for setting := range strings.FieldsSeq(settings) {
				if key, _, _ := strings.Cut(setting, "="); strings.Contains(said, " "+key) != want {
					t.Errorf("%s: %s should be named: %v; %s", tc.command, key, want, said)
				}
			}
		}
	}
}

func TestMaxCompactionLagOfBrokers(t *testing.T) {
	const key = "log.cleaner.max.compaction.lag.ms"
	for _, value := range []string{"100", "9223372036854775807"} {
		if said, _ := tryConfig(t, "broker", key+"="+value); strings.Contains(said, key) {
			t.Errorf("broker with %s: %s", value, said)
		}
	}
	if said, code := tryConfig(t, "config show", key+"=0"); code != 2 || !strings.Contains(said, key) {
		t.Errorf("config show must refuse a value that Kafka refuses: code %d, %s", code, said)
	}
}

func TestNoOutputHasASecret(t *testing.T) {
	for _, value := range []string{"tr0ub4dor", "me:tr0ub4dor", "me:${tr0ub4dor}"} {
		settings := "plug.in.passwd=" + value + " config.providers=x listener.name.a.plain.sasl.jaas.config=" + value
		for k := range configkeys.All() {
			if k.Secret() {
				settings += " " + k.Name + "=" + value
			}
		}
		for _, command := range []string{"config show", "config show --origin -o json", "run", "broker", "dev --brokers 0", "status"} {
			if said, _ := tryConfig(t, command+" --log-level trace", settings); strings.Contains(said, "tr0ub4dor") || !strings.Contains(said, "server.properties") {
				t.Errorf("%s: %s", command, said)
			}
		}
	}
}

func TestDevUsesAndShowsItsConfiguration(t *testing.T) {
	file := testenv.PropertiesFile(t, "num.partitions=3 default.replication.factor=2 delete.topic.enable=false broker.id=7 inter.broker.protocol.version=3.0")
	lines, end := runDev(t, "--brokers", "2", "--config", file, "--log-level", "error")
	defer func() {
		if err := end(); err != nil {
			t.Error(err)
		}
	}()
	var seeds []string
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "Ready in ") {
		if words := strings.Fields(lines.Text()); len(words) > 1 && words[0] == "Brokers" {
			seeds = strings.Split(words[1], ",")
		}
	}
	if seeds == nil {
		t.Fatal("dev named no brokers")
	}
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(seeds...))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	if r, err := admin.CreateTopic(t.Context(), -1, -1, nil, "t"); err != nil || r.NumPartitions != 3 || r.ReplicationFactor != 2 {
		t.Errorf("created %+v: %v", r, err)
	}
	if _, err := admin.DeleteTopic(t.Context(), "t"); !errors.Is(err, kerr.TopicDeletionDisabled) {
		t.Errorf("deletion: %v", err)
	}
	described, err := admin.DescribeBrokerConfigs(t.Context(), 2)
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, c := range described[0].Configs {
		got[c.Key] = c.MaybeValue()
	}
	for key, want := range map[string]string{"inter.broker.protocol.version": "2.6-IV0", "broker.id": "2", "delete.topic.enable": "false",
		"group.initial.rebalance.delay.ms": "0", "zookeeper.session.timeout.ms": "6000"} {
		if got[key] != want {
			t.Errorf("%s=%q, want %q", key, got[key], want)
		}
	}
}
