package cli

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// fixtureWithRoutes starts a fixture, and returns a client of its routes too.
func fixtureWithRoutes(t *testing.T, flags string) (*fixtureProcess, fixtureClient) {
	f := startFixtureProcess(t, flags)
	return f, fixtureClient{t, f.Admin}
}

func produceTo(t *testing.T, client *kgo.Client, topic string) {
	t.Helper()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func TestFixtureTimesFitItsWaits(t *testing.T) {
	for flags, want := range map[string][]string{
		"":                                      {"replica.lag.time.max.ms=10000", "controlled.shutdown.retry.backoff.ms=250"},
		"--lag-time 30s":                        {"replica.lag.time.max.ms=30000"},
		"--set replica.fetch.wait.max.ms=20000": {"replica.lag.time.max.ms=30000"},
	} {
		described, err := kadm.NewClient(startFixtureProcess(t, "--brokers 1 "+flags).client(t)).DescribeBrokerConfigs(t.Context(), 1)
		if err != nil {
			t.Fatal(err)
		}
		for _, pair := range want {
			if !slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool { return c.Key+"="+c.MaybeValue() == pair }) {
				t.Errorf("%q: the broker lacks %s", flags, pair)
			}
		}
	}
}

func TestWaitForAnISRNamesTheLagTime(t *testing.T) {
	_, c := fixtureWithRoutes(t, "--topic t:1:3")
	if _, answer := c.send("partitions/t/0?isr=1,2&timeout_ms=0", ""); !strings.Contains(answer, "lacked a record for 10s (--lag-time)") {
		t.Error(answer)
	}
}

func TestWaitsWaitForATopic(t *testing.T) {
	f, c := fixtureWithRoutes(t, "")
	if status, answer := c.send("partitions/t/0?leader=any&timeout_ms=20", ""); status != 404 || !strings.Contains(answer, "waited 20ms") {
		t.Error(status, answer)
	}
	client := f.client(t, kgo.AllowAutoTopicCreation())
	go client.Produce(t.Context(), &kgo.Record{Topic: "t"}, nil)
	if p := c.partition("leader=any"); p.Leader != 2 {
		t.Error(p)
	}
}

func TestFixtureReplicatesTheTopicsOfProducers(t *testing.T) {
	for flags, want := range map[string]string{"": "3 2", "--set default.replication.factor=1": "1 1"} {
		f, c := fixtureWithRoutes(t, "--set zkc.unkind=false "+flags)
		replicas := func(topic string) int {
			produceTo(t, f.client(t, kgo.AllowAutoTopicCreation()), topic)
			var p struct{ Replicas []int }
			c.ok("partitions/"+topic+"/0", "", &p)
			return len(p.Replicas)
		}
		before := replicas("before")
		c.fault("kill", 2)
		if got := fmt.Sprint(before, replicas("after")); got != want {
			t.Errorf("%q: %s replicas before and after a kill, want %s", flags, got, want)
		}
	}
}

func TestDevWarnsOfWhatItIgnores(t *testing.T) {
	for _, name := range []string{"CREATE_TOPICS", "AUTO_CREATE_TOPICS_ENABLE", "CFG_NUM_PARTITIONS", "BROKER_ID", "HOME", "BOOTSTRAP_SERVERS"} {
		t.Setenv("KAFKA_"+name, "secret")
	}
	got := fmt.Sprint(startFixtureProcess(t, "--brokers 1 --set listeners=PLAINTEXT://:0").fields["warnings"])
	for text, want := range map[string]bool{
		"KAFKA_CREATE_TOPICS (use --topic)": true, "KAFKA_AUTO_CREATE_TOPICS_ENABLE (use --set auto.create.topics.enable=VALUE)": true,
		"KAFKA_CFG_NUM_PARTITIONS (use --set num.partitions=VALUE)": true, "KAFKA_BROKER_ID,": true, "no effect: listeners": true,
		"KAFKA_HOME": false, "KAFKA_BOOTSTRAP_SERVERS": false, "secret": false,
	} {
		if strings.Contains(got, text) != want {
			t.Errorf("%q should appear: %v; the warnings are %s", text, want, got)
		}
	}
}

func TestDevTakesAListOfTopics(t *testing.T) {
	_, c := fixtureWithRoutes(t, "--topic a:1:1,b:2:1,c:3:1:cleanup.policy=compact,delete")
	for _, partition := range []string{"a/0", "b/1", "c/2"} {
		c.ok("partitions/"+partition, "", new(any))
	}
}

func TestDevTakesOnlyThePortsOfItsBrokers(t *testing.T) {
	base := testenv.FreePorts(t, 4)
	startFixtureProcess(t, fmt.Sprint("--brokers 1 --ports ", base))
	f := startFixtureProcess(t, fmt.Sprintf("--ports %d,%d,0 --advertise localhost", base+1, base+3))
	if want := fmt.Sprintf("localhost:%d,localhost:%d,localhost:", base+1, base+3); !strings.HasPrefix(f.Bootstrap, want) {
		t.Errorf("the brokers are at %s, want %s", f.Bootstrap, want)
	}
	if brokers, err := kadm.NewClient(f.client(t)).ListBrokers(t.Context()); err != nil || len(brokers) != 3 {
		t.Error(brokers, err)
	}
}

func TestDevServesClientsUnderTwoNames(t *testing.T) {
	base := testenv.FreePorts(t, 7)
	for _, flags := range []string{
		"--advertise-second localhost",
		fmt.Sprintf("--advertise 127.0.0.1 --port-base %d --advertise-second localhost:%d", base, base+4),
	} {
		f, c := fixtureWithRoutes(t, "--topic t:1:3 "+flags)
		second := fmt.Sprint(f.fields["second_bootstrap_servers"])
		if strings.Contains(flags, "--port-base") && second != fmt.Sprintf("localhost:%d,localhost:%d,localhost:%d", base+4, base+5, base+6) {
			t.Errorf("the second addresses are %s", second)
		}
		c.fault("restart", 2)
		for i, host := range []string{"127.0.0.1", "localhost"} {
			client := f.client(t, kgo.ConsumeTopics("t"), kgo.ConsumerGroup(host))
			brokers, err := kadm.NewClient(client).ListBrokers(t.Context())
			if err != nil || len(brokers) != 3 {
				t.Fatal(brokers, err)
			}
			for _, b := range brokers {
				if b.Host != host || !strings.Contains(f.Bootstrap, net.JoinHostPort(b.Host, fmt.Sprint(b.Port))) {
					t.Errorf("%s: a client of %s is sent to %s:%d", flags, f.Bootstrap, b.Host, b.Port)
				}
			}
			produceTo(t, client, "t")
			for read := 0; read <= i; { // the second client also reads the first one's record
				fetches := client.PollFetches(t.Context())
				if read += fetches.NumRecords(); fetches.Err() != nil {
					t.Fatal(fetches.Err())
				}
			}
			client.Close()
			f.Bootstrap = second
		}
		f.end(t)
	}
}

func TestDevRefusesBadSecondAddressesAndLists(t *testing.T) {
	for flags, want := range map[string]string{
		"--advertise-second localhost:1,localhost:2":                                                "give one HOST",
		"--advertise-second PLAINTEXT://localhost:1":                                                "give one HOST",
		"--advertise-second 0.0.0.0":                                                                "clients cannot connect",
		"--advertise-second localhost:65535":                                                        "port 65537",
		"--advertise-second localhost --port-base 9091":                                             "also give the first broker's port",
		"--advertise-second localhost:9094 --port-base 9091":                                        "takes the ports 9091 to 9094",
		"--advertise-second localhost:9000 --port-base 9091 --brokers 1 --advertise localhost:9000": "one of these addresses",
		"--advertise-second localhost --secure":                                                     "does not work with",
		"--topic a:1:1:retention.ms=5,b:1:1":                                                        "a --topic of its own",
		"--topic a:1:1,":                                                                            `"1," is not a number`,
	} {
		err := run(t.Context(), strings.Fields("dev "+flags+" -- true"), t.Output())
		if cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", flags, err, want)
		}
	}
}

func TestFaultOnATopicThatIsYetToBeCreated(t *testing.T) {
	f, c := fixtureWithRoutes(t, "--set zkc.unkind=false")
	const fault = `{"op":"fail-request","api":"Produce","error":"INVALID_RECORD",`
	for fields, want := range map[string]string{`"topic":"t"}`: "404 .*set new_topic", `"new_topic":true}`: "400 .*valid name", `"topic":"t","new_topic":true}`: "200"} {
		if status, answer := c.send("faults", fault+fields); !regexp.MustCompile(want).MatchString(fmt.Sprint(status, " ", answer)) {
			t.Errorf("%s: %d %s", fields, status, answer)
		}
	}
	printedBy(t, "fault", "lose-answer", "all", "--api", "Fetch", "--topic", "u", "--new-topic", "--admin", c.admin)
	client := f.client(t, kgo.AllowAutoTopicCreation())
	produceTo(t, client, "other")
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("got %v", err)
	}
}
