package adminport

import (
	"strings"
	"testing"
)

func TestCommandLineHasNoSecrets(t *testing.T) {
	for args, want := range map[string]string{
		"run|--admin=0|--set|num.partitions=2":                      "run|--admin=0|--set|num.partitions=2",
		"run|--set|zkc.zk.digest=admin:pw":                          "run|--set|zkc.zk.digest=(hidden)",
		"run|--set=ssl.key.password=p=w":                            "run|--set=ssl.key.password=(hidden)",
		"run|--set| ssl.key.password =pw":                           "run|--set| ssl.key.password =(hidden)",
		"run|--set|listener.name.a.plain.sasl.jaas.config=M u=pw;":  "run|--set|listener.name.a.plain.sasl.jaas.config=(hidden)",
		"run|--set|plugin.login=pw":                                 "run|--set|plugin.login=(hidden)",
		"run|--set|broker.rack=a ssl.keystore.password=pw":          "run|--set|broker.rack=(hidden)",
		"dev|--set|ssl.key.password=pw|--|client|--password|pw|--x": "dev|--set|ssl.key.password=(hidden)|--|(hidden)",
	} {
		if got := strings.Join(withoutSecrets(strings.Split(args, "|")), "|"); got != want {
			t.Errorf("%s is shown as %s, want %s", args, got, want)
		}
	}
}
