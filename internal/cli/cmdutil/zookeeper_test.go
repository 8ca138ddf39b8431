package cmdutil

import (
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/config"
)

// What cannot work is refused before anything is tried.
func TestStoreOptions(t *testing.T) {
	for _, tc := range []struct {
		key, value, want string
	}{
		{"zookeeper.set.acl", "true", "zookeeper.set.acl"},
		{"zookeeper.connect", "zk:2181/a/./b", "chroot"},
	} {
		flags := map[string]config.Flag{"zookeeper.connect": {Name: "zookeeper", Value: "zk:2181"}}
		flags[tc.key] = config.Flag{Name: "x", Value: tc.value}
		c, err := config.Load(config.Source{Flags: flags})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := StoreOptions(c, logging.Discard(logrus.InfoLevel)); ExitCode(err) != 2 || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s=%s: %v", tc.key, tc.value, err)
		}
	}
}

// With credentials, nodes can belong to their creator.
func TestStoreCredentials(t *testing.T) {
	c, err := config.Load(config.Source{Flags: map[string]config.Flag{"zookeeper.connect": {Name: "zookeeper", Value: "zk:2181"},
		"zookeeper.set.acl": {Name: "x", Value: "true"}, "zkc.zk.digest": {Name: "x", Value: "kafka:se:cret"}}})
	if err != nil {
		t.Fatal(err)
	}
	opt, err := StoreOptions(c, logging.Discard(logrus.InfoLevel))
	if err != nil || !opt.SecureACL || len(opt.Auth) != 1 || opt.Auth[0].Scheme != "digest" || string(opt.Auth[0].Data) != "kafka:se:cret" {
		t.Errorf("%+v, %v", opt, err)
	}
	for _, s := range c.Settings() {
		if strings.Contains(s.Value, "cret") {
			t.Errorf("%s shows the password: %s", s.Key, s.Value)
		}
	}
	if _, err := config.Load(config.Source{Flags: map[string]config.Flag{"zkc.zk.digest": {Name: "x", Value: "kafka"}}}); err == nil {
		t.Error("credentials without a password are taken")
	}
}
