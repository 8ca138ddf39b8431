package configs

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
)

const (
	plain = "# The broker.\nbroker.id=1\nlog.dirs=/data\nzookeeper.connect=zk:2181/kafka\n"
	login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="b" password="s3cr3t" user_b="s3cr3t";`

	secured = plain + `listeners=IN://:9091,OUT://:9092
listener.security.protocol.map=IN:SASL_SSL,OUT:SSL
inter.broker.listener.name=IN
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.in.plain.sasl.jaas.config=` + login + `
listener.name.in.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="b" password="s3cr3t";
ssl.truststore.location=/trust.jks
ssl.keystore.location=/keys.jks
listener.name.in.ssl.keystore.location=/in.jks
listener.name.out.ssl.client.auth=required
authorizer.class.name=kafka.security.authorizer.AclAuthorizer
super.users=User:b
`
	first, final     = "1-controllers-migrating/controller-3000", "4-controllers-final/controller-3000"
	migrating, kraft = "2-brokers-migrating/broker-2", "3-brokers-kraft/broker-2"
)

// twoBrokers returns options for the brokers 1 and 2. The changes apply to the second.
func twoBrokers(text string, changes ...string) Options {
	second := krafttest.Edit(strings.Replace(text, "broker.id=1", "broker.id=2", 1), changes...)
	return Options{Brokers: []*readiness.File{newFile("a", []byte(text)), newFile("b", []byte(second))},
		Controllers: []Voter{{3000, "c1:9093"}, {3001, "[::1]:9093"}}, MetadataDir: "/meta"}
}

func with(o Options, secureLike string, settings ...string) Options {
	o.SecureLike, o.Settings = secureLike, newFile("", []byte(strings.Join(settings, "\n"))).Keys
	return o
}

func generate(t *testing.T, o Options) (*Result, map[string]*readiness.File) {
	t.Helper()
	r, err := Generate(t.Context(), o)
	if err != nil {
		t.Fatal(report.ErrorText(err))
	}
	files := map[string]*readiness.File{}
	for _, f := range r.Files {
		files[strings.TrimSuffix(filepath.ToSlash(f.Path), ".properties")] = f
	}
	return r, files
}

func TestWholeFiles(t *testing.T) {
	const text = plain + "\n# Caf\xe9.\nnum.partitions : 6\ninter.broker.protocol.version=3.9\nzookeeper.ssl.keystore.password=a\\\\b\\u00e9\n"
	const quorum = "controller.listener.names=CONTROLLER\ncontroller.quorum.voters=3000@c1:9093,3001@[::1]:9093\n"
	const protocols = "listener.security.protocol.map=" + defaultProtocols + ",CONTROLLER:PLAINTEXT\n"
	o := twoBrokers(text)
	o.Brokers[0] = newFile("a", []byte("\uFEFF"+strings.Replace(text, "\xe9", "e", 1)))
	r, files := generate(t, o)
	for name, want := range map[string]string{
		"0-brokers-zookeeper/broker-1": strings.Replace(text, "\xe9", "e", 1),
		migrating:                      string(o.Brokers[1].Data) + "\n# The KRaft controllers.\n" + quorum + protocols + keyMigration + "=true\n",
		kraft:                          "# The broker.\nlog.dirs=/data\n\n# Caf\xe9.\nnum.partitions : 6\n\n# The KRaft controllers.\n" + quorum + protocols + "\n# KRaft mode.\nnode.id=2\nprocess.roles=broker\n",
		first: "# KRaft controller 3000 during the migration from ZooKeeper.\n" + quorum + `listeners=CONTROLLER://c1:9093
log.dirs=/meta
node.id=3000
process.roles=controller
zookeeper.metadata.migration.enable=true

# These follow the brokers' settings.
inter.broker.listener.name=PLAINTEXT
inter.broker.protocol.version=3.9
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
num.partitions=6
zookeeper.connect=zk:2181/kafka
zookeeper.ssl.keystore.password=a\\b\u00e9
`} {
		if got := string(files[name].Data); got != want {
			t.Errorf("%s is\n%s\nwant\n%s", name, got, want)
		}
	}
	if text := string(files[final].Data); len(r.Files) != 10 || r.Notes != nil || strings.Contains(text, "zookeeper.") || !strings.Contains(text, "num.partitions=6") {
		t.Errorf("%d files, notes %q, and as the final file:\n%s", len(r.Files), r.Notes, text)
	}
}

func TestEverySettingMoves(t *testing.T) {
	for _, s := range readiness.MovedSettings {
		value := cmp.Or(map[string]string{"true": "false", "false": "true"}[s.Default], "7")
		if s.Key != keyAuthorizer {
			if _, files := generate(t, twoBrokers(plain+s.Key+"="+value+"\n")); files[first].Keys[s.Key] != value {
				t.Errorf("the controller lacks %s=%s", s.Key, value)
			}
		}
	}
}

func TestKeysAndNotes(t *testing.T) {
	const controllerLogin = "listener.name.controller.plain.sasl.jaas.config=" + login
	scram := krafttest.Edit(secured, keyInterBrokerMechanism+"=SCRAM-SHA-512", "listener.name.in.plain.sasl.jaas.config")
	open := krafttest.Edit(secured, keyProtocols+"=IN:PLAINTEXT,OUT:SSL", keyAuthorizer)
	type keys = map[string][]string // KEY=VALUE, or a KEY that must be absent
	for name, c := range map[string]struct {
		o    Options
		want keys
		note string
	}{
		"SASL and TLS": {twoBrokers(secured), keys{
			first: {keyProtocols + "=IN:SASL_SSL,CONTROLLER:SASL_SSL", keyInterBrokerMechanism + "=PLAIN", keyControllerMechanism + "=PLAIN", controllerLogin,
				"listener.name.in.plain.sasl.jaas.config=" + login, "listener.name.controller.sasl.enabled.mechanisms=PLAIN", "ssl.truststore.location=/trust.jks",
				"listener.name.in.ssl.keystore.location=/in.jks", "listener.name.controller.ssl.keystore.location=/in.jks",
				"listener.name.in.scram-sha-512.sasl.jaas.config", "listener.name.out.ssl.client.auth", keyAuthorizer + "=" + readiness.StandardAuthorizer, "super.users=User:b"},
			migrating: {keyProtocols + "=IN:SASL_SSL,OUT:SSL,CONTROLLER:SASL_SSL", keyControllerMechanism + "=PLAIN", controllerLogin, keyAuthorizer + "=kafka.security.authorizer.AclAuthorizer"},
			kraft:     {keyAuthorizer + "=" + readiness.StandardAuthorizer, controllerLogin},
			final:     {controllerLogin, "super.users=User:b"}}, "key stores"},
		"a store for each broker": {with(twoBrokers(secured, "listener.name.in.ssl.keystore.location=/2.jks"), "", "listener.name.in.ssl.keystore.location=/c.jks"), keys{
			first: {"listener.name.controller.ssl.keystore.location=/c.jks"}, migrating: {"listener.name.controller.ssl.keystore.location=/2.jks"}}, ""},
		"SCRAM and a login for the quorum": {with(twoBrokers(scram), "", keyControllerMechanism+"=PLAIN", controllerLogin), keys{
			first: {keyInterBrokerMechanism + "=SCRAM-SHA-512", keyControllerMechanism + "=PLAIN", controllerLogin}, kraft: {keyControllerMechanism + "=PLAIN", controllerLogin}}, ""},
		"like another listener": {with(twoBrokers(open), "out"), keys{
			first: {keyProtocols + "=IN:PLAINTEXT,CONTROLLER:SSL", "listener.name.controller.ssl.client.auth=required", keyControllerMechanism}}, ""},
		"open on request":           {with(twoBrokers(open), "IN"), keys{first: {keyProtocols + "=IN:PLAINTEXT,CONTROLLER:PLAINTEXT"}}, "requires no login"},
		"TLS without a login":       {with(twoBrokers(krafttest.Edit(open, "listener.name.out.ssl.client.auth")), "OUT"), nil, "requires no login"},
		"a JAAS file":               {twoBrokers(krafttest.Edit(secured, "listener.name.in.plain.sasl.jaas.config")), nil, "controller.KafkaServer"},
		"a login to ZooKeeper":      {twoBrokers(plain + "zookeeper.set.acl=true\n"), keys{first: {"zookeeper.set.acl=true"}, kraft: {"zookeeper.set.acl"}}, "Client section"},
		"controllers on one host":   {Options{Brokers: twoBrokers(plain).Brokers, Controllers: []Voter{{3000, "c:1"}, {3001, "c:2"}}, MetadataDir: "/meta"}, nil, "share a host"},
		"a dispute that is settled": {with(twoBrokers(plain, "num.partitions=6"), "", "num.partitions=6"), keys{first: {"num.partitions=6"}}, "will warn of setting-differs"},
		"brokers with ACLs only":    {with(twoBrokers(krafttest.Edit(secured, "super.users")), "", "super.users=User:b"), keys{first: {"super.users=User:b"}, kraft: {"super.users"}}, ""},
		"a local ZooKeeper":         {twoBrokers(krafttest.Edit(plain, keyZooKeeper+"=localhost:2181")), nil, "local host"},
		"a default spelled out":     {twoBrokers(plain, "num.partitions=1"), keys{first: {"num.partitions=1"}}, ""},
		"a reference": {twoBrokers(plain + "password.encoder.secret=${env:S}\nconfig.providers=env\nconfig.providers.env.class=E\n"), keys{
			first: {"password.encoder.secret=${env:S}", "config.providers.env.class=E"}, final: {"password.encoder.secret"}}, "placeholder"},
		"a reference in the settings": {with(twoBrokers(plain+"config.providers=env\nconfig.providers.env.class=E\n"), "", "metric.token=${env:T}"),
			keys{first: {"config.providers.env.class=E"}}, "metric.token has a ${placeholder}"},
		"a control plane": {twoBrokers(plain + "listeners=PLAINTEXT://:1,CONTROLLER://:2\ncontrol.plane.listener.name=CONTROLLER\n" + keyProtocols + "=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n"), keys{
			migrating: {keyNames + "=KRAFT_CONTROLLER", "control.plane.listener.name=CONTROLLER"}, kraft: {"control.plane.listener.name"}}, ""},
		"another authorizer": {with(twoBrokers(krafttest.Edit(secured, keyAuthorizer+"=com.example.Old")), "", keyAuthorizer+"=com.example.New"), keys{
			first: {keyAuthorizer + "=com.example.New"}, migrating: {keyAuthorizer + "=com.example.Old"}, kraft: {keyAuthorizer + "=com.example.New"}}, "its own settings"},
	} {
		t.Run(name, func(t *testing.T) {
			r, files := generate(t, c.o)
			for file, settings := range c.want {
				for _, setting := range settings {
					key, want, wanted := strings.Cut(setting, "=")
					if got, has := files[file].Keys[key]; has != wanted || got != want {
						t.Errorf("%s: %s is %q, want %q", file, key, got, want)
					}
				}
			}
			if notes := strings.Join(r.Notes, "\n"); !strings.Contains(notes, c.note) || strings.Contains(notes, "s3cr3t") {
				t.Errorf("want a note with %q and no secret:\n%s", c.note, notes)
			}
		})
	}
}

func TestRefusals(t *testing.T) {
	for want, o := range map[string]Options{
		"num.partitions differs between a and b":                  twoBrokers(plain, "num.partitions=6"),
		"ssl.endpoint.identification.algorithm differs":           twoBrokers(secured+"ssl.endpoint.identification.algorithm=\n", "ssl.endpoint.identification.algorithm"),
		"zookeeper.connect differs":                               twoBrokers(plain, keyZooKeeper+"=zk:2181"),
		"listener.name.in.plain.sasl.jaas.config differs":         twoBrokers(secured, "listener.name.in.plain.sasl.jaas.config=other s3cr3t"),
		"differ in the inter-broker listener":                     twoBrokers(secured, keyInterBroker+"=OUT"),
		"b: the inter-broker listener is not in":                  twoBrokers(secured, keyInterBroker+"=TYPO"),
		"b has no number as broker.id":                            twoBrokers(plain, "broker.id"),
		"a and b both have broker.id=1":                           twoBrokers(plain, "broker.id=1"),
		"3000 is the id of the broker in b":                       twoBrokers(plain, "broker.id=3000"),
		"b has settings of KRaft":                                 twoBrokers(plain, keyMigration+"=true"),
		"--metadata-dir is a log directory in b":                  twoBrokers(plain, "log.dirs=/data, /meta/"),
		"in b is a ${placeholder}":                                twoBrokers(plain, keyProtocols+"=${env:MAP}"),
		"cannot use SCRAM-SHA-512":                                twoBrokers(krafttest.Edit(secured, keyInterBrokerMechanism+"=SCRAM-SHA-512")),
		"accept this with --secure-like IN":                       twoBrokers(krafttest.Edit(secured, keyProtocols+"=IN:PLAINTEXT,OUT:SSL", keyAuthorizer)),
		"accept this with --secure-like PLAINTEXT":                twoBrokers(plain + keyAuthorizer + "=kafka.security.authorizer.AclAuthorizer\n"),
		"is not Kafka's AclAuthorizer":                            twoBrokers(krafttest.Edit(secured, keyAuthorizer+"=com.example.Old")),
		"quorum-login":                                            twoBrokers(krafttest.Edit(secured, "super.users")),
		"version-mismatch":                                        twoBrokers(plain + keyVersion + "=2.8\n"),
		"--secure-like TYPO: a lacks that listener":               with(twoBrokers(secured), "typo"),
		"the files do not say how brokers log in":                 with(twoBrokers(krafttest.Edit(secured, keyProtocols+"=IN:PLAINTEXT,OUT:SASL_SSL")), "OUT"),
		"node.id follows from the flags and the brokers' files, ": with(twoBrokers(plain), "", "node.id=5"),
	} {
		if _, err := Generate(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cr3t") {
			t.Errorf("got %v, want %q and no secret", err, want)
		}
	}
	for _, list := range []string{"", "c1:9093", "1@c1", "-1@c1:1", "1@:1", "1@c1:0", "1@c1:65536", "1@0.0.0.0:1", "1@a\nb=c:1", "1@a:1,1@b:1", "1@a:1,2@a:1"} {
		if voters, err := ParseVoters(list); err == nil {
			t.Errorf("%q is read as %v", list, voters)
		}
	}
}

// A broker of Kafka 2.8 does not start with a later protocol version, and no controller is formatted yet.
func TestOldBrokersAreToldToUpgradeFirst(t *testing.T) {
	_, err := Generate(t.Context(), twoBrokers(plain+keyVersion+"=2.8\n"))
	if err == nil {
		t.Fatal("the files were accepted")
	}
	for _, want := range []string{"; upgrade the brokers first, and then format", "; upgrade every broker to Kafka 3.9 first, as docs/kraft.md says; then set"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestWriteAllOrNothing(t *testing.T) {
	r, files := generate(t, twoBrokers(secured))
	parent := t.TempDir()
	dir := filepath.Join(parent, "out")
	broken := &Result{Files: append(r.Files[:1:1], &readiness.File{Path: filepath.Join(r.Files[0].Path, "below a file")})}
	if err := broken.Write(dir); err == nil {
		t.Error("a failure is not reported")
	}
	if left, _ := os.ReadDir(parent); len(left) > 0 {
		t.Errorf("a failure leaves %v", left)
	}
	if err := r.Write(t.TempDir()); err != nil {
		t.Errorf("an empty directory: %v", err)
	}
	if err := r.Write(dir); err != nil {
		t.Fatal(err)
	}
	other, _ := generate(t, twoBrokers(plain))
	for _, taken := range []string{dir, filepath.Join(dir, r.Files[0].Path)} {
		if err := other.Write(taken); err == nil || !strings.Contains(err.Error(), "exists") {
			t.Errorf("writing to %s: %v", taken, err)
		}
	}
	for _, f := range r.Files {
		if info, err := os.Stat(filepath.Join(dir, f.Path)); err != nil || info.Mode().Perm() != 0o600 || info.Size() != int64(len(f.Data)) {
			t.Errorf("%s: %v, %v", f.Path, info, err)
		}
	}
	d, err := Read(dir)
	if err != nil || !maps.Equal(d.File(BrokersKRaft, 2).Keys, files[kraft].Keys) || d.FinalFault(3000) != "" {
		t.Fatalf("read back %v, %v", d, err)
	}
	d.File(ControllersMigrating, 3000).Keys["super.users"] += ";User:c"
	if fault := d.FinalFault(3000); !strings.HasPrefix(fault, "super.users differs") {
		t.Errorf("a correction of only the first file gives %q", fault)
	}
}
