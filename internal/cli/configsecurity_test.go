package cli

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const envProvider = " config.providers=env config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider "

// saslSSLSettings returns a node's settings in which every password is certtest.Password.
func saslSSLSettings(t *testing.T) string {
	ca := certtest.NewAuthority(t)
	t.Setenv("NODE_PASSWORD", certtest.Password)
	return strings.ReplaceAll(envProvider+"broker.id=1 controlled.shutdown.enable=false listeners=SASL_SSL://127.0.0.1:0 security.inter.broker.protocol=SASL_SSL "+
		"sasl.enabled.mechanisms=PLAIN sasl.mechanism.inter.broker.protocol=PLAIN super.users=User:node authorizer.class.name="+configkeys.ACLAuthorizer+
		` listener.name.sasl_ssl.plain.sasl.jaas.config=PlainLoginModule\trequired\tusername=node\tpassword="?"\tuser_node="?";`+
		" listener.name.sasl_ssl.ssl.keystore.password=? ssl.key.password=? ssl.truststore.password=? password.encoder.secret=? zkc.zk.digest=node:?", "?", "${env:NODE_PASSWORD}") +
		" ssl.keystore.location=" + ca.Issue(t, "node").KeyStore(t, certtest.JKS) + " ssl.truststore.location=" + ca.TrustStore(t, certtest.JKS) + " "
}

// logUntilElected runs a node until it is the controller or fails.
func logUntilElected(t *testing.T, settings string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	log, root := &awaitedLog{text: "controller_epoch=", seen: cancel}, rootCommand()
	root.SetOut(io.Discard)
	root.SetErr(log)
	root.SetArgs(append(args, "--log-level=trace", "--config", testenv.PropertiesFile(t, settings)))
	err := root.ExecuteContext(ctx)
	return log.String(), err
}

func TestL100SecuredNodesPrintNoSecret(t *testing.T) {
	settings := saslSSLSettings(t)
	for _, command := range [][]string{{"run"}, {"broker", "--controller"}} {
		path := filepath.Join(t.TempDir(), "record")
		log, err := logUntilElected(t, settings, append(command, emptyZooKeeper(t), "--event-log", path)...)
		record, readErr := os.ReadFile(path)
		if err != nil || readErr != nil || !strings.Contains(log, "controller_epoch=") || strings.Contains(log+string(record), certtest.Password) {
			t.Errorf("%s: %v, %v\n%s\n%s", command, err, readErr, log, record)
		}
	}
	said, code := tryConfig(t, "config show --origin", settings)
	if code != 0 || strings.Contains(said, certtest.Password) || strings.Contains(said, "would not start") || !strings.Contains(said, "sasl_ssl.plain.sasl.jaas.config") {
		t.Errorf("config show: code %d, %s", code, said)
	}
}

func TestL100ErrorsHaveNoSecret(t *testing.T) {
	settings := saslSSLSettings(t)
	for k := range configkeys.All() {
		if !k.Secret() || !k.Security() {
			continue
		}
		for _, name := range []string{"listener.name.sasl_ssl.plain." + k.Name, "listener.name.sasl_ssl." + k.Name + "x"} {
			said, code := tryConfig(t, "broker", settings+name+"=wrong-s3cr3t")
			if code != 2 || strings.Contains(said, "s3cr3t") || !strings.Contains(said, "error: "+name+`="(hidden)"`) {
				t.Errorf("%s: code %d, %s", name, code, said)
			}
		}
	}
}

func TestSecurityKeysThatStopTheStart(t *testing.T) {
	const noJAAS = "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0 sasl.enabled.mechanisms=PLAIN "
	const unsetPassword = envProvider + `listener.name.sasl_plaintext.plain.sasl.jaas.config=PlainLoginModule\trequired\tuser_a="${env:NOT_SET}";`
	t.Setenv("KAFKA_OPTS", "-Dzookeeper.sasl.client=false -Djava.security.auth.login.config=gone.conf")
	for _, tc := range []struct{ command, settings, want string }{
		{"broker --ids 1", "listener.security.protocol.map=PLAINTEXT:SSL", "SSL would not be served"},
		{"run", "listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0", "needs a key store"},
		{"broker", noJAAS, `"gone.conf" (environment KAFKA_OPTS)`},
		{"broker", noJAAS + "zkc.jaas.config=other.conf", `zkc.jaas.config="other.conf"`},
		{"broker", noJAAS + unsetPassword, "${env:NOT_SET}: the variable is not set"},
		{"broker", "authorizer.class.nam=" + configkeys.ACLAuthorizer, "write authorizer.class.name"},
		{"dev --brokers 0", "authorizer.class.nam=" + configkeys.ACLAuthorizer, "write authorizer.class.name"},
		{"run", "zookeeper.set.acls=true", "write zookeeper.set.acl"},
		{"run", "zookeeper.ssl.client.enabled=true", "write " + "zookeeper.ssl.client.enable"},
		{"run", unsetPassword, "no ZooKeeper"}, // it does not need the key
		{"status " + emptyZooKeeper(t), envProvider + "zkc.zk.digest=a:${env:NOT_SET}", "the variable is not set"},
		{"broker", "ssl.keystore.key=-----BEGIN\tPRIVATE\tKEY----- s3cr3t -----END\tPRIVATE\tKEY-----", "backslash"},
	} {
		if said, code := tryConfig(t, tc.command, tc.settings); code != 2 || !strings.Contains(said, tc.want) || strings.Contains(said, "s3cr3t") {
			t.Errorf("%s with %s: code %d, %s; want %s", tc.command, tc.settings, code, said, tc.want)
		}
	}
}

func TestSecurityKeysInZooKeeperAreNotIgnored(t *testing.T) {
	const key = "listener.name.sasl_ssl.ssl.client.auth"
	start := func(settings string) (string, error) {
		zk := strings.TrimSuffix(emptyZooKeeper(t), "/kafka")
		session := sessionAt(t, strings.TrimPrefix(zk, "--zookeeper="))
		for _, path := range []string{"/config", "/config/brokers", "/config/brokers/1"} {
			w := zkpaths.Write{Op: zkpaths.Create, Path: path, Data: []byte(`{"version":1,"config":{"` + key + `":"required"}}`)}
			if _, err := session.Write(t.Context(), zkpaths.Unfenced, []zkpaths.Write{w}); err != nil {
				t.Fatal(err)
			}
		}
		return logUntilElected(t, settings, "broker", "--controller", zk)
	}
	settings := saslSSLSettings(t)
	if _, err := start(settings + "ssl.client.auth=required"); cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), "/config/brokers/1 sets "+key) {
		t.Errorf("a secured broker: %v", err)
	}
	if log, err := start(settings + key + "=required"); err != nil || strings.Contains(log, key) {
		t.Errorf("with the same value in its file: %v\n%s", err, log)
	}
	if log, err := start("broker.id=1 controlled.shutdown.enable=false listeners=PLAINTEXT://127.0.0.1:0"); err != nil || !strings.Contains(log, key) {
		t.Errorf("an open broker: %v\n%s", err, log)
	}
}

// Kafka would not use these keys on a PLAINTEXT broker either.
func TestLeftoverSecurityKeysOnlyWarn(t *testing.T) {
	for setting := range strings.FieldsSeq(`sasl.kerberos.service.name=kafka sasl.login.refresh.buffer.seconds=1 sasl.login.class=X
		sasl.oauthbearer.expected.issuer=x ssl.provider=X ssl.client.auth=required ssl.keystore.pasword=s3cr3t security.providers=X
		delegation.token.secret.key=s3cr3t authorizer.zookeeper.url=x super.user=User:a listener.name.gone.ssl.key.password=s3cr3t
		listener.name.plaintext.sasl.enabled.mechanisms=PLAIN zookeeper.ssl.keystore.password=${env:NOT_SET} zookeeper.ssl.crl.enable=true`) {
		for _, command := range []string{"broker", "broker --ids 1", "run --listener PLAINTEXT://127.0.0.1:0"} {
			said, _ := tryConfig(t, command, setting)
			if key, _, _ := strings.Cut(setting, "="); !strings.Contains(said, "no ZooKeeper") || !strings.Contains(said, key) || strings.Contains(said, "s3cr3t") {
				t.Errorf("%s with %s: %s", command, setting, said)
			}
		}
	}
}

func TestL100EverySecretKeyIsHidden(t *testing.T) {
	secret, settings := regexp.MustCompile(`(password|secret|\.key|chain|certificates|sasl\.jaas\.config|digest)$`), ""
	for k := range configkeys.All() {
		if secret.MatchString(k.Name) {
			settings += " " + k.Name + "=a:s3cr3t listener.name.ssl." + k.Name + "=a:s3cr3t"
		}
	}
	for command, want := range map[string]int{"config show": 0, "config show --origin": 0, "broker": 2, "run": 2} {
		for _, more := range []string{"", " listeners=SSL://127.0.0.1:0 security.inter.broker.protocol=SSL"} {
			if said, code := tryConfig(t, command, settings+more); code != want || strings.Contains(said, "s3cr3t") {
				t.Errorf("%s: code %d, %s", command, code, said)
			}
		}
	}
}

func TestControllerWithAnAuthorizerReadsTopicKeys(t *testing.T) {
	const plain = "broker.id=1 listeners=PLAINTEXT://127.0.0.1:0 auto.create.topics.enable=false "
	const authorizing = plain + "authorizer.class.name=" + configkeys.ACLAuthorizer
	for settings, ignored := range map[string]bool{plain: true, authorizing: false} {
		log, err := logUntilElected(t, settings+" offsets.topic.num.partitions=3", "run", emptyZooKeeper(t))
		if err != nil || strings.Contains(log, "no effect") != ignored {
			t.Errorf("%s: %v\n%s", settings, err, log)
		}
	}
	if _, err := logUntilElected(t, authorizing+" offsets.topic.num.partitions=many", "run", emptyZooKeeper(t)); cmdutil.ExitCode(err) != 2 {
		t.Errorf("an invalid value: %v", err)
	}
}
