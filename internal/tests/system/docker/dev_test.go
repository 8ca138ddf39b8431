package docker

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/container"
	dnet "github.com/moby/moby/api/types/network"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/network"
	"github.com/testcontainers/testcontainers-go/wait"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/manual"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// dockerRun runs the arguments of "docker run" until the test ends, and waits until dev is ready.
func dockerRun(t *testing.T, args string) *testenv.Process {
	t.Helper()
	name := fmt.Sprintf("zkcontroller-test-%d-%s", os.Getpid(), filepath.Base(t.Name()))
	p := testenv.Start(t, "docker run", testenv.Command(t.Context(), "docker", strings.Fields("run --name "+name+" "+args)...))
	t.Cleanup(func() { _ = testenv.Command(context.Background(), "docker", "rm", "--force", name).Run() })
	p.AwaitMatch(`(Ready) in`)
	return p
}

// produceAndConsume writes a record to each partition of orders, and reads the topic until it has total records.
func produceAndConsume(t *testing.T, bootstrap string, total int) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ConsumeTopics("orders"))
	check(t, err)
	defer client.Close()
	for partition := range int32(3) {
		check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: partition}).FirstErr())
	}
	for read := 0; read < total; {
		fetches := client.PollFetches(t.Context())
		check(t, fetches.Err())
		read += fetches.NumRecords()
	}
}

// send sends a request with headers, given as names and values. The status is 0 if there is no answer.
func send(t *testing.T, method, url, body string, headers ...string) (status int, answer string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	check(t, err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	r.Host = r.Header.Get("Host")
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	check(t, err)
	return resp.StatusCode, string(text)
}

// The command of the guide and the two of the reference run as printed, except that the ports are free ones.
func TestDockerRunOfTheManual(t *testing.T) {
	t.Parallel()
	image := buildImage(t)
	pages := manual.Read(t, "docs/testing.md") + manual.Read(t, "docs/containers.md")
	commands := regexp.MustCompile(`(?m)^docker run (.*)`).FindAllStringSubmatch(strings.ReplaceAll(pages, "\\\n", ""), -1)
	if len(commands) != 3 {
		t.Fatalf("the pages have %d commands", len(commands))
	}
	base := testenv.FreePorts(t, 6)
	port := func(n int) string { return strconv.Itoa(base + n) }
	free := strings.NewReplacer("9091", port(0), "9092", port(1), "9094", port(3), "9097", port(4), "2181", port(5), "zkcontroller", image)
	bootstrap, admin, zk := "127.0.0.1:"+port(1), "127.0.0.1:"+port(4), "127.0.0.1:"+port(5)

	t.Run("brokers", func(t *testing.T) {
		// Publishing the other two ports is not enough to reach them.
		dev := dockerRun(t, free.Replace("-p 127.0.0.1:9097:9097 -p 127.0.0.1:2181:2181 "+commands[0][1]+" --admin 9097 --listen 2181"))
		dev.AwaitMatch(`(Kafka on all interfaces, ZooKeeper on loopback only .*faults and dashboard on loopback only)`)
		produceAndConsume(t, bootstrap, 3)
		if answer, _ := testenv.FourLetterWord(zk, "ruok"); answer != "" {
			t.Errorf("ZooKeeper answers %q", answer)
		}
		if got, _ := send(t, "GET", "http://"+admin+"/readyz", ""); got != 0 {
			t.Errorf("the admin port answers with status %d", got)
		}
	})
	t.Run("second-address", func(t *testing.T) {
		tests, err := network.New(t.Context())
		check(t, err)
		t.Cleanup(func() { _ = tests.Remove(context.Background()) })
		// The first pair keeps the second port from being taken for 9092.
		own := strings.NewReplacer("29092", "SECOND", "--name kafka --network tests", "--network-alias kafka --network "+tests.Name)
		dockerRun(t, strings.Replace(free.Replace(own.Replace(commands[1][1])), "SECOND", "29092", 1))
		out, err := testenv.Command(t.Context(), "docker", "run", "--rm", "--network", tests.Name, image,
			"topics", "create", "orders", "--partitions", "3", "--replication-factor", "3", "--bootstrap-server", "kafka:29092").CombinedOutput()
		if err != nil {
			t.Fatalf("a client in another container: %v\n%s", err, out)
		}
		produceAndConsume(t, bootstrap, 3)
	})
	t.Run("everything", func(t *testing.T) {
		dev := dockerRun(t, free.Replace(commands[2][1]))
		dev.AwaitMatch(`(ZooKeeper on all interfaces, faults and dashboard on all interfaces)`)
		dev.AwaitMatch("(export ZKC_ZOOKEEPER=" + zk + " ZKC_ADMIN=" + admin + ")")
		program.Must(t, "topics", "describe", "orders", "--zookeeper", zk)
		program.Must(t, "fault", "kill", "2", "--admin", admin)
		produceAndConsume(t, bootstrap, 3)
	})
}

// Without a command, the image runs dev on the ports that it exposes. Its user may write to /data and /tmp.
func TestImageDefaults(t *testing.T) {
	t.Parallel()
	image := buildImage(t)
	out, err := testenv.Command(t.Context(), "docker", "image", "inspect", "--format",
		`{{.Config.ExposedPorts}} {{index .Config.Labels "org.opencontainers.image.licenses"}}`, image).Output()
	if want := "map[9092/tcp:{} 9093/tcp:{} 9094/tcp:{}] Apache-2.0\n"; err != nil || string(out) != want {
		t.Errorf("ports and license are %q (%v), want %q", out, err, want)
	}
	t.Run("command", func(t *testing.T) {
		dev := dockerRun(t, image)
		dev.AwaitMatch(`(127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094)`)
		dev.AwaitMatch(`(Kafka on all interfaces, ZooKeeper on loopback only .*faults and dashboard on loopback only)`)
	})
	t.Run("folders", func(t *testing.T) { dockerRun(t, image+" dev --data-dir data/cluster --event-log /tmp/events.jsonl") })
}

// Clients and a browser on the host use ports that Docker has picked, and a leader dies.
func TestTestcontainers(t *testing.T) {
	t.Parallel()
	ctx, ports := t.Context(), []string{"9092/tcp", "9093/tcp", "9094/tcp", "9097/tcp"}
	kafka, err := testcontainers.Run(ctx, buildImage(t),
		testcontainers.WithCmd("dev", "--fixture", "--bind", "0.0.0.0", "--port-base", "9091", "--advertise", "@/advertised",
			"--admin", "0.0.0.0:9097", "--topic", "orders:3:3"),
		testcontainers.WithExposedPorts(ports...),
		testcontainers.WithConfigModifier(func(c *container.Config) { c.OpenStdin = true }), // for --fixture
		testcontainers.WithHostConfigModifier(func(h *container.HostConfig) {
			h.PortBindings = dnet.PortMap{}
			for _, port := range ports {
				h.PortBindings[dnet.MustParsePort(port)] = []dnet.PortBinding{{HostIP: netip.MustParseAddr("127.0.0.1")}}
			}
		}))
	testcontainers.CleanupContainer(t, kafka)
	check(t, err)
	var mapped []string
	for _, port := range ports {
		check(t, wait.ForMappedPort(port).WaitUntilReady(ctx, kafka)) // outside Linux, the mapping can come after the start
		address, err := kafka.PortEndpoint(ctx, port, "")
		check(t, err)
		mapped = append(mapped, address)
	}
	brokers, admin := strings.Join(mapped[:3], ","), "http://"+mapped[3]
	check(t, kafka.CopyToContainer(ctx, []byte(brokers+"\n"), "/advertised", 0o644))
	check(t, wait.ForLog(`"event":"ready"`).WaitUntilReady(ctx, kafka))

	logs, err := kafka.Logs(ctx)
	check(t, err)
	defer logs.Close()
	printed, err := io.ReadAll(logs)
	check(t, err)
	var ready struct {
		Bootstrap string `json:"bootstrap_servers"`
	}
	if check(t, json.Unmarshal(regexp.MustCompile(`(?m)^\{.*`).Find(printed), &ready)); ready.Bootstrap != brokers {
		t.Errorf("the ready line names %s, want %s", ready.Bootstrap, brokers)
	}
	produceAndConsume(t, mapped[0], 3)

	client, err := kgo.NewClient(kgo.SeedBrokers(mapped[:3]...))
	check(t, err)
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(ctx, "orders")
	check(t, err)
	leader := int(topics["orders"].Partitions[0].Leader)
	kill := fmt.Sprintf(`{"op":"kill","broker":%d}`, leader)
	_, page := send(t, "GET", admin+"/actions/kill?broker=1", "")
	token := regexp.MustCompile(`name="token" value="(\w+)"`).FindStringSubmatch(page)
	if token == nil {
		t.Fatalf("the dashboard offers no action:\n%s", page)
	}
	for _, c := range []struct {
		method, path string
		headers      []string
		want         int
	}{
		{"GET", "/", []string{"Host", "foreign.example"}, http.StatusForbidden},
		{"POST", "/fixture/faults", []string{"Origin", "http://foreign.example", "X-Dashboard-Token", token[1]}, http.StatusForbidden},
		{"POST", "/fixture/faults", []string{"Origin", admin, "X-Dashboard-Token", token[1]}, http.StatusOK},
		{"GET", fmt.Sprintf("/fixture/partitions/orders/0?not_leader=%d", leader), nil, http.StatusOK},
	} {
		if got, answer := send(t, c.method, admin+c.path, kill, c.headers...); got != c.want {
			t.Fatalf("%+v: status %d: %s", c, got, answer)
		}
	}
	produceAndConsume(t, mapped[leader%3], 6) // the next broker
	if _, err := client.Broker(leader).Request(ctx, new(kmsg.ApiVersionsRequest)); err == nil {
		t.Errorf("broker %d still answers", leader)
	}
}
