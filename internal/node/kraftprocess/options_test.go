package kraftprocess

import (
	"maps"
	"strings"
	"testing"

	"github.com/magiconair/properties"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
)

func TestOnlyLoopbackAddresses(t *testing.T) {
	for line, allowed := range map[string]bool{
		"zookeeper.connect=127.0.0.1:1,localhost:2,[::1]:3/a,b": true,
		"zookeeper.connect=127.0.0.1:1,zk.invalid:2":            false,
		"zookeeper.connect=zk.invalid:1/a://127.0.0.1:1":        false,
		"zookeeper.connect=127.0.0.1.invalid:1":                 false,
		"listeners=":                                            false,
		"listeners=CONTROLLER://:1":                             false,
		"advertised.listeners=CONTROLLER://c.invalid:1":         false,
		"controller.quorum.voters=1@127.0.0.1:1, 2@127.0.0.1:2": true,
		"controller.quorum.voters=1@127.0.0.1:1,2@c.invalid:2":  false,
		"controller.quorum.bootstrap.servers=c.invalid:1":       false,
	} {
		key, value, _ := strings.Cut(line, "=")
		if _, err := (Options{Properties: map[string]string{key: value}}).properties(); (err == nil) != allowed {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestValuesCannotAddKeys(t *testing.T) {
	keys := map[string]string{"a": "x\nzookeeper.connect=y", "b": `é\`, "listeners =": "z"}
	p, err := properties.Load([]byte(propfile.Format(keys)), properties.ISO_8859_1)
	if err != nil || !maps.Equal(p.Map(), keys) {
		t.Errorf("read back %v, %v", p, err)
	}
}

func TestContentKeys(t *testing.T) {
	got := ContentKeys(map[string]string{"zookeeper.connect": "zk.invalid:1", "metric.reporters": "a.B",
		"security.inter.broker.protocol": "SSL", "password.encoder.secret": "s", "delegation.token.master.key": "k"}, "x")
	want := map[string]string{"inter.broker.listener.name": "SSL", "password.encoder.secret": "x", "delegation.token.secret.key": "x"}
	if !maps.Equal(got, want) || len(ContentKeys(nil, "x")) > 0 {
		t.Errorf("got %v, want %v", got, want)
	}
}
