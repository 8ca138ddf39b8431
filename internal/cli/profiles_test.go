package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestDevNamesItsReleaseAndBecomesReady(t *testing.T) {
	for flag, want := range map[string]string{"--records": "2.6", "--profile=3.9": "3.9", "--profile=0.9": "0.9"} {
		t.Run(want, func(t *testing.T) {
			lines, end := runDev(t, "--brokers=1", "--topic=t", flag)
			defer end()
			if got := nextMatch(t, lines, `^Emulating +Kafka (\S+)`); got != want {
				t.Errorf("the banner names %s", got)
			}
			nextMatch(t, lines, "^Ready")
		})
	}
}

func TestRequestThatBrokersLackLeavesNoDoubt(t *testing.T) {
	c := &toolCluster{Cluster: zktest.StartCluster(t, zktest.Release("0.10.0"), zktest.Brokers(1), longSessions), t: t, way: "--bootstrap-server"}
	stdout, stderr, code := c.call("topics create --topic t")
	if said := stdout + stderr; code != 1 || !strings.Contains(said, "use --zookeeper") || strings.Contains(said, "may have been made") {
		t.Errorf("exit code %d: %s", code, said)
	}
}

// emulationAt returns the newest Fetch that broker 1 offers, and the protocol version that it describes.
func emulationAt(t *testing.T, address string) string {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	var offered kadm.BrokerApiVersions
	testenv.Eventually(t, "broker 1 has metadata", func() bool {
		all, _ := admin.ApiVersions(t.Context())
		offered = all[1]
		return offered.Raw() != nil
	})
	fetch, _ := offered.KeyMaxVersion(int16(kmsg.Fetch))
	described, err := admin.DescribeBrokerConfigs(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range described[0].Configs {
		if c.Key == "inter.broker.protocol.version" {
			return fmt.Sprintf("Fetch %d, protocol %s", fetch, c.MaybeValue())
		}
	}
	t.Fatalf("no protocol version in %v", described)
	return ""
}

func TestProfileAndProtocolVersion(t *testing.T) {
	const key = " --set inter.broker.protocol.version="
	for _, tc := range []struct{ command, flags, want string }{
		{"dev", "--profile 3.9" + key + "2.6", "Fetch 17, protocol 2.6"},
		{"dev", key + "3.9", "Fetch 17, protocol 3.9-IV0"},
		{"dev", key + "2.6", "Fetch 12, protocol 2.6"},
		{"dev", key + "2.3", "Fetch 11, protocol 2.3-IV1"},
		{"dev", "--profile 2.6" + key + "3.9", "Fetch 11, protocol 2.6-IV0"},
		{"fixture", key + "2.7", "Fetch 17, protocol 2.7"},
		{"ids", "--profile 3.9" + key + "2.6", "Fetch 17, protocol 2.6"},
		{"ids", key + "3.9", "Fetch 17, protocol 3.9-IV0"},
		{"one", "--profile 3.9" + key + "2.6", "Fetch 17, protocol 2.6"},
		{"one", "--profile 2.6", "Fetch 11, protocol 2.6-IV0"},
		{"one", key + "2.6", "Fetch 12, protocol 2.6"},
	} {
		t.Run(tc.command+" "+tc.flags, func(t *testing.T) {
			t.Parallel()
			port := testenv.FreePorts(t, 2)
			address := fmt.Sprintf("127.0.0.1:%d", port+1)
			serve := func(format string, args ...any) { serveInTest(t, strings.Fields(fmt.Sprintf(format, args...))...) }
			switch tc.command {
			case "dev":
				serve("dev --brokers 1 --port-base %d %s", port, tc.flags)
			case "fixture":
				address = startFixtureProcess(t, "--brokers 1 "+tc.flags).Bootstrap
			case "ids":
				z := zktest.StartZooKeeper(t)
				serve("broker --zookeeper %s --ids 1 --port-base %d --set controlled.shutdown.enable=false %s", z.Connect(), port, tc.flags)
				testenv.Eventually(t, "broker 1 is registered", func() bool { return z.Exists(zkpaths.BrokerPath(1)) })
				serve("run --zookeeper %s --broker-id 9", z.Connect())
			case "one":
				z := zktest.StartZooKeeper(t)
				serve("broker --zookeeper %s --controller --set broker.id=1 --set listeners=PLAINTEXT://%s %s", z.Connect(), address, tc.flags)
				defer func() {
					if strings.Contains(z.Data(zkpaths.Feature), `"status":1`) {
						t.Error("the controller acts as with protocol version 2.7 or later")
					}
				}()
			}
			if got := emulationAt(t, address); got != tc.want {
				t.Errorf("%s, want %s", got, tc.want)
			}
		})
	}
}

func TestFixtureReportsSettingsWithoutEffect(t *testing.T) {
	t.Parallel()
	f := startFixtureProcess(t, "--brokers 1 --set broker.rack=a --set listeners=PLAINTEXT://127.0.0.1:1 --set log.dirs=a --set inter.broker.protocol.version=2.6")
	defer f.end(t)
	if got := fmt.Sprint(f.fields["warnings"]); !strings.HasSuffix(got, "no effect: broker.rack listeners log.dirs; to fix the brokers' ports, give --ports, or in Python and Java the option ports]") {
		t.Errorf("the warnings are %s", got)
	}
}
