package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestWarningAboutThousandsOfKeysIsShort(t *testing.T) {
	var settings strings.Builder
	settings.WriteString("a." + strings.Repeat("long", 249) + "=1")
	for i := range 7999 {
		fmt.Fprintf(&settings, " some.other.program.key%d=1", i)
	}
	said, _ := tryConfig(t, "broker", settings.String())
	if len(said) > 3000 || !strings.Contains(said, "8000 keys are not used") || !strings.Contains(said, "key0 ") || !strings.Contains(said, "no ZooKeeper") {
		t.Errorf("%d bytes: %.3000s", len(said), said)
	}
}

func TestWarningHidesAPasswordOnItsOwnLine(t *testing.T) {
	for _, password := range []string{"Hunter2secret", "hunter2.secret", "Hunter2==", "Hunter2:secret", "hunter2\tsecret"} {
		for _, command := range []string{"config show", "broker", "status"} {
			said, _ := tryConfig(t, command, "my.plug.in=1 ssl.keystore.password=\n"+password)
			if strings.Contains(said, "unter2") || !strings.Contains(said, "my.plug.in") || !strings.Contains(said, "may be a password") {
				t.Errorf("%s with %q: %.400s", command, password, said)
			}
		}
	}
}

func TestWarningHidesAPasswordThatResemblesAKey(t *testing.T) {
	for _, settings := range []string{
		"admin", "admin==", "zookeeper", "Listener", "broker1d",
	} {
		said, _ := tryConfig(t, "config show", settings)
		if !strings.Contains(said, `has no effect: (a name that may be a password)"`) {
			t.Errorf("%q: %.300s", settings, said)
		}
	}
}

func TestWarningNamesAFlagThatIsWrittenAsAKey(t *testing.T) {
	for settings, want := range map[string]string{
		"zookeeper:127.0.0.1:1":         "zookeeper (did you mean zookeeper.connect?)",
		"--zookeeper=127.0.0.1:1":       "--zookeeper (did you mean zookeeper.connect?)",
		"ZOOKEEPER=127.0.0.1:1":         "ZOOKEEPER (did you mean zookeeper.connect?)",
		"rack=east stray":               "rack (did you mean broker.rack?)",
		"lag_time=5s":                   "lag_time (did you mean replica.lag.time.max.ms?)",
		"ssl.key.password= zookeeper=a": "zookeeper (did you mean zookeeper.connect?)",
		"broker.rak=":                   "broker.rak (did you mean broker.rack?)",
		"admin=9080":                    "admin (did you mean zkc.admin?)",
		"log-level=debug":               "log-level (did you mean zkc.log.level?)",
		"brokers=5":                     "brokers (a flag, not a key)",
		"take-over=true":                "take-over (a flag, not a key)",
		"ssl.key.password=x data-dir=d": "data-dir (a flag, not a key)",
	} {
		for _, command := range []string{"dev --brokers 0", "run", "broker", "status", "config show"} {
			if said, _ := tryConfig(t, command, settings); !strings.Contains(said, want) {
				t.Errorf("%s with %q: %.400s", command, settings, said)
			}
		}
	}
	// dev ignores the key that was meant, too.
	if said, _ := tryConfig(t, "dev --brokers 0", "zookeeper=127.0.0.1:1"); !strings.Contains(said, "give --zookeeper") {
		t.Error(said)
	}
}

func TestWarningNamesKafkasKeysWithoutADot(t *testing.T) {
	if said, _ := tryConfig(t, "broker", "listeners=PLAINTEXT://127.0.0.1:0 port=9092 KAFKA_HEAP_OPTS=-Xmx1g"); !strings.Contains(said, "KAFKA_HEAP_OPTS port") {
		t.Error(said)
	}
}

func TestWarningsSayWhatWasMeant(t *testing.T) {
	t.Setenv("ZKC_ISR_LINGER_MS", "1")
	said, _ := tryConfig(t, "dev --brokers 0", "zookeeper.connect=127.0.0.1:1\nisr.max.delay=1\nlinger.ms=1")
	for _, want := range []string{
		"to use your own ZooKeeper, give --zookeeper",
		"isr.max.delay (did you mean zkc.isr.change.max.delay.ms?)",
		"ZKC_ISR_LINGER_MS (did you mean ZKC_ISR_CHANGE_LINGER_MS?)",
	} {
		if !strings.Contains(said, want) {
			t.Errorf("%q is not in %s", want, said)
		}
	}
	if strings.Contains(said, "linger.ms (did") {
		t.Errorf("two keys fit linger.ms, but got %s", said)
	}
}
