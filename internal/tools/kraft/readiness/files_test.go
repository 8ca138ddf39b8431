package readiness

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestFiles(t *testing.T) {
	for _, c := range krafttest.FileCases() {
		t.Run("M-051 "+c.Name, func(t *testing.T) {
			expect(t, krafttest.Base().Tree, withFiles(t, broker(), controller(), c.Text), c.Findings)
		})
	}
}

func TestFilesTogether(t *testing.T) {
	g := krafttest.Base().Tree
	t.Run("K-016", func(t *testing.T) {
		g := krafttest.Named("password-no-secret").Tree()
		expectOmission(t, expect(t, g.Tree, Options{}, ""), "password-encoded", "--controller-properties")
		// With another cipher, the secrets are compared.
		krafttest.Config(g, zkpaths.BrokerConfigPath(1), krafttest.PasswordKey, strings.Replace(krafttest.EncodedPassword(), "CBC", "CFB", 1))
		const secret = "password.encoder.secret=" + krafttest.Secret
		expect(t, g.Tree, withFiles(t, broker(secret), controller(secret+" ")), "")
		expect(t, g.Tree, withFiles(t, broker(secret), controller(secret+"2")), "error password-encoded")
		r := expect(t, g.Tree, withFiles(t, broker(secret), controller("password.encoder.secret=${env:SECRET}")), "")
		expectOmission(t, r, "password-encoded", "placeholder")
	})
	t.Run("K-017", func(t *testing.T) {
		const key = "delegation.token.secret.key=" + krafttest.Secret
		g := krafttest.Named("delegation-token-key").Tree().Tree
		expectOmission(t, expect(t, g, Options{}, ""), "delegation-token-key", "--controller-properties")
		expect(t, g, withFiles(t, broker(key), controller(key)), "")
		expect(t, g, withFiles(t, broker(key), controller(key+"2")), "warning delegation-token-key")
	})
	t.Run("K-030", func(t *testing.T) {
		o := withFiles(t, broker(keyVersion+"=3.7"))
		o.MetadataVersion = kafka.ProtocolVersion{Major: 3, Minor: 7, IV: 4}
		expectOmission(t, expect(t, g, o, ""), "version-mismatch", "no file of broker 2, 3")
		expect(t, g, Options{MetadataVersion: kafka.V3_4IV0}, "error version-mismatch")
		for _, separator := range []string{"=", ": ", " "} {
			expect(t, g, withFiles(t, broker(keyVersion+"=3.9\\\nssl.key.password"+separator+krafttest.Secret)), "error version-mismatch")
		}
	})
	t.Run("K-038", func(t *testing.T) {
		secured, standard := broker(keyAuthorizer+"=com.example.Own", "super.users=User:a;User:b"), keyAuthorizer+"="+StandardAuthorizer
		expect(t, g, withFiles(t, secured, controller(standard, "super.users=User:ANONYMOUS; User:b; User:a")), "")
		expect(t, g, withFiles(t, secured, controller(standard, "super.users=User:a;User:ANONYMOUS")), "warning authorizer")
	})
	t.Run("K-045", func(t *testing.T) {
		expectOmission(t, expect(t, g, withFiles(t, controller("node.id=${env:ID}", "listeners=${env:LISTENERS}")), ""), "setting-invalid", "placeholder")
		if f := expect(t, g, withFiles(t, controller(`process.roles="controller"`)), "error setting-invalid").Findings[0]; !strings.Contains(f.Remedy[0].Do, "quotes") {
			t.Errorf("%+v", f)
		}
	})
	t.Run("K-040", func(t *testing.T) {
		o := withFiles(t, controller(keyVoters+"=3000@a:1,3001@b:1"))
		o.Source = report.Source{Kind: "zookeeper", Chroot: "/kafka"}
		expectOmission(t, expect(t, treetest.Below("/kafka", g), o, "error quorum-not-migrating"), "quorum-not-migrating", "no file of controller 3001")
		expectOmission(t, expect(t, g, withFiles(t, broker(), controller(keyZooKeeper+"=zk1.example.net")), ""), "quorum-not-migrating", "localhost")
	})
}

func TestLogDirectories(t *testing.T) {
	const ours = "\r\ncluster.id=" + krafttest.ClusterID
	t.Chdir(writeTree(t, map[string]string{
		"good/meta.properties": "broker.id=1" + ours, "good/pay-0/partition.metadata": "", "good/a-0.12ab-delete/0.log": "", "good/a-0.12ab-stray/0.log": "",
		"good/__cluster_metadata-0/0.log": "", "good/notes-1": "",
		"bad/meta.properties": "broker.id=1", "bad/pay-0/0.log": "", "bad/a-b-7/0.log": "",
		"ours/meta.properties": "node.id=3000" + ours, "other/meta.properties": "node.id=3000\ncluster.id=other",
	}))
	g := krafttest.Base().Tree
	t.Run("M-051 K-037", func(t *testing.T) {
		expect(t, g, withFiles(t, broker("log.dirs=good")), "")
		found := expect(t, g, withFiles(t, broker("log.dirs", "log.dir=bad")), "error log-without-topic-id, error log-without-topic-id").Findings
		if found[0].About != "bad/a-b-7" || !strings.Contains(found[0].Remedy[0].Do, "move") || !strings.HasPrefix(found[1].Remedy[0].Do, "restart") {
			t.Errorf("%+v", found)
		}
		expectOmission(t, expect(t, g, withFiles(t, broker("log.dirs=bad", "broker.id=2")), ""), "log-without-topic-id", "not on this host")
	})
	t.Run("M-051 K-041", func(t *testing.T) {
		expect(t, g, withFiles(t, controller("log.dirs=ours")), "")
		expect(t, g, withFiles(t, controller("log.dirs=other", "metadata.log.dir=other/")), "error cluster-id-mismatch")
	})
	t.Run("nothing is left out", func(t *testing.T) {
		g := krafttest.Large(1, 0).Tree
		if r := expect(t, liveTree{Tree: g}, withFiles(t, broker("log.dirs=good"), controller("log.dirs=ours")), ""); len(r.NotChecked) > 0 {
			t.Error(r.NotChecked)
		}
	})
}

func TestReadFiles(t *testing.T) {
	t.Chdir(writeTree(t, map[string]string{
		"config/server.properties": broker(), "config/server.properties.bak": broker(), "config/._server.properties": "\x00\x05",
		"config/kraft/server.properties": controller(), "config/keystore.jks": "\xfe\xed\x00", "config/meta.properties": "broker.id=1",
		"config/log4j.properties": `log4j.appender.a.File=C:\users\kafka`, "config/zookeeper.properties": "clientPort=2181",
		"config/consumer.properties":       "zookeeper.connect=a\ngroup.id=g",
		"hosts/a/etc/kafka/S.PROPERTIES":   broker(),
		"hosts/b/..data/server.properties": controller(),
		"broken/server.properties":         broker() + `ssl.key.password=\u` + krafttest.Secret, "empty/notes.txt": "",
	}))
	must(t, os.Symlink("..data/server.properties", "hosts/b/server.properties"))
	for args, want := range map[string]string{
		"config ./config/server.properties": "[config/server.properties] [config/consumer.properties config/log4j.properties config/meta.properties config/zookeeper.properties] <nil>",
		"hosts":                             "[hosts/a/etc/kafka/S.PROPERTIES hosts/b/server.properties] [] <nil>",
		"config/server.properties.bak":      "[config/server.properties.bak] [] <nil>",
		"config/zookeeper.properties":       "is not the properties file of a Kafka broker",
		"config/keystore.jks":               "is binary",
		"config empty":                      "empty has no *.properties",
		"missing":                           "no such file",
		"broken":                            "Line 10",
	} {
		files, skipped, err := ReadFiles(strings.Fields(args)...)
		if got := fmt.Sprint(paths(files), skipped, err); !strings.Contains(got, want) || strings.Contains(got, krafttest.Secret[:4]) {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}

func TestCheckFilesNeedsNoCluster(t *testing.T) {
	for want, text := range map[int]string{0: controller(), 1: controller(keyZooKeeper), 2: finalController()} {
		if found, err := CheckFiles(t.Context(), withFiles(t, broker(), text).Files...); err != nil || len(found) != want {
			t.Errorf("got %+v, %v; want %d findings", found, err, want)
		}
	}
	if found, err := CheckFiles(t.Context(), withFiles(t, kraftBroker(), finalController()).Files...); err != nil || len(found) > 0 {
		t.Errorf("the last generation of files: %+v, %v", found, err)
	}
}
