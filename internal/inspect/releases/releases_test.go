package releases

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

type broker = brokermeta.Broker

// kafkaOf answers as Kafka does. release is what its requests show.
func kafkaOf(release, protocol string) broker {
	v, _ := kafka.ParseProtocolVersion(release)
	return broker{Release: v, Settings: brokermeta.Known(map[string]brokermeta.Setting{KafkaOnlyKey: {Value: "1"}, VersionKey: {Value: protocol}})}
}

func with(b broker, key string, s brokermeta.Setting) broker {
	b.Settings.Value[key] = s
	return b
}

func withoutSettings(b broker) broker {
	b.Settings = brokermeta.Answer[map[string]brokermeta.Setting]{Err: brokermeta.ErrNotAuthorized}
	return b
}

func inKRaftMode(b broker) broker {
	b.ID = -1
	return with(b, "process.roles", brokermeta.Setting{Value: "broker"})
}

// cluster numbers the brokers from 1, and registers those in ZooKeeper mode.
func cluster(brokers ...broker) (*zkmeta.Cluster, []broker) {
	zk := new(zkmeta.Cluster)
	for i := range brokers {
		registered := brokers[i].ID >= 0
		brokers[i].ID = kafka.BrokerID(i + 1)
		if registered {
			zk.Brokers = append(zk.Brokers, zkmeta.Broker{ID: brokers[i].ID})
		}
	}
	return zk, brokers
}

func tooNew(brokers ...broker) string {
	return strings.Join(slicesx.Map(TooNew(cluster(brokers...)), func(m Mismatch) string {
		return fmt.Sprintf("%v %v: pin %s", m.Protocol.Brokers, m, Name(m.Pin))
	}), "; ")
}

func TestBotchedUpgrades(t *testing.T) {
	upgraded := kafkaOf("3.9", "3.9-IV0")
	for name, c := range map[string]struct{ got, want string }{
		"nothing is pinned": {tooNew(kafkaOf("2.8", "2.8-IV1"), upgraded),
			"[2] it speaks protocol 3.9, which the release of broker 1 (2.8) cannot read: pin 2.8"},
		"the old broker is pinned": {tooNew(kafkaOf("2.8", "2.7-IV1"), upgraded, upgraded),
			"[2 3] they speak protocol 3.9, which the release of broker 1 (2.8) cannot read: pin 2.7-IV1"},
		"it does not describe its settings": {tooNew(withoutSettings(kafkaOf("0.10.2", "")), upgraded),
			"[2] it speaks protocol 3.9, which the release of broker 1 (0.10.2) cannot read: pin 0.10.2"},
		"its requests show an older release": {tooNew(kafkaOf("3.5", "3.6-IV2"), upgraded),
			"[2] it speaks protocol 3.9, which the release of broker 1 (3.6) cannot read: pin 3.6"},
		"only the controller's requests differ": {tooNew(kafkaOf("3.3", "3.3"), kafkaOf("3.4", "3.4")),
			"[2] it speaks protocol 3.4, which the release of broker 1 (3.3) cannot read: pin 3.3"},
		"three releases": {tooNew(upgraded, kafkaOf("2.8", "2.8"), kafkaOf("2.4", "2.4")),
			"[1] it speaks protocol 3.9, which the release of broker 3 (2.4) cannot read: pin 2.4; " +
				"[2] it speaks protocol 2.8, which the release of broker 3 (2.4) cannot read: pin 2.4"},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %q, want %q", name, c.got, c.want)
		}
	}
}

func TestHealthyPairs(t *testing.T) {
	hidden := brokermeta.Setting{Hidden: true}
	for name, got := range map[string]string{
		"pinned":                      tooNew(kafkaOf("2.8", "2.8-IV1"), kafkaOf("3.9", "2.8")),
		"the second rolling restart":  tooNew(kafkaOf("3.9", "2.8"), kafkaOf("3.9", "3.9-IV0")),
		"patch releases":              tooNew(kafkaOf("2.8", "2.8.0"), kafkaOf("2.8", "2.8.2")),
		"the same requests":           tooNew(kafkaOf("2.4", "2.4"), kafkaOf("2.5", "2.5")),
		"a lower bound":               tooNew(kafkaOf("3.5", "2.8"), kafkaOf("3.5", "3.6")),
		"a proxy that hides versions": tooNew(kafkaOf("2.8", "3.9"), kafkaOf("3.9", "3.9")),
		"an unknown release":          tooNew(kafkaOf("3.9", "3.9"), kafkaOf("3.9", "3.10-IV0")),
		"a hidden version":            tooNew(kafkaOf("2.8", "2.8"), with(kafkaOf("3.9", ""), VersionKey, hidden)),
		"no settings":                 tooNew(kafkaOf("2.8", "2.8"), withoutSettings(kafkaOf("3.9", ""))),
		"no answer":                   tooNew(broker{Err: brokermeta.ErrNoAnswer}, kafkaOf("3.9", "3.9")),
		"KRaft ignores the setting":   tooNew(kafkaOf("3.6", "3.6"), inKRaftMode(kafkaOf("3.9", "3.9-IV0"))),
		"KRaft hides requests":        tooNew(kafkaOf("3.4", "3.4"), withoutSettings(inKRaftMode(kafkaOf("3.3", "")))),
	} {
		if got != "" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// Emulated brokers negotiate their request versions, so they work beside any release.
func TestEmulatedBrokersAreNeverTooNew(t *testing.T) {
	brokers := []broker{kafkaOf("2.4", "2.4")}
	for _, release := range []string{"0.11.0", "2.3", "2.6", "2.8", "3.9"} {
		client := &brokermeta.Client{Bootstrap: zktest.StartCluster(t, zktest.Brokers(1), zktest.Release(release)).Bootstrap(), Timeout: time.Minute}
		client.Config.Protocol = kafka.Plaintext
		answers := client.Ask(t.Context(), nil, brokermeta.Settings).Brokers
		if len(Version.Static(answers)) == 0 {
			t.Fatalf("%s has not described its protocol version: %+v", release, answers)
		}
		brokers = append(brokers, answers...)
	}
	if got := tooNew(brokers...); got != "" {
		t.Error(got)
	}
}

func TestDifferences(t *testing.T) {
	set := func(key string, s brokermeta.Setting) broker { return with(kafkaOf("3.9", "3.9"), key, s) }
	file := func(value string) brokermeta.Setting { return brokermeta.Setting{Value: value} }
	overriding := func(value string) brokermeta.Setting {
		return brokermeta.Setting{Value: "2", Source: brokermeta.FromAllBrokers, Static: new(file(value))}
	}
	for name, c := range map[string]struct {
		brokers []broker
		want    string
	}{
		"spelling":            {[]broker{set(DeleteKey, file("TRUE")), with(kafkaOf("3.9", "3.9-IV0"), DeleteKey, file(" true"))}, "[]"},
		"a hidden value":      {[]broker{set(MinISRKey, file("1")), set(MinISRKey, brokermeta.Setting{Hidden: true})}, "[]"},
		"overridden files":    {[]broker{set(MinISRKey, overriding("1")), set(MinISRKey, overriding("3"))}, "[]"},
		"a migration":         {[]broker{kafkaOf("3.9", "3.6"), inKRaftMode(kafkaOf("3.8", "3.9-IV0"))}, "[]"},
		"a pinned upgrade":    {[]broker{kafkaOf("2.8", "2.8"), kafkaOf("3.9", "2.8")}, "[{release 2.8 (broker 1) or 3.9 (broker 2)}]"},
		"the second restart":  {[]broker{kafkaOf("3.9", "2.8"), kafkaOf("3.9", "3.9")}, "[{" + VersionKey + " 2.8-IV1 (broker 1) or 3.9-IV0 (broker 2)}]"},
		"a forgotten setting": {[]broker{set(MinISRKey, file("2")), set(MinISRKey, file("1")), set(MinISRKey, file("2"))}, "[{" + MinISRKey + " 2 (brokers 1 and 3) or 1 (broker 2)}]"},
	} {
		if got := fmt.Sprint(Differences(cluster(c.brokers...))); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
