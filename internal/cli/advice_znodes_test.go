package cli

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// A mistake is written into a cluster with brokers 1 and 2, and the topic orders on broker 1.
type mistake struct {
	name       string
	path, data string
	offline    bool   // first, the topic old is created on broker 2, which then stops
	strictOnly bool   // the controller of protocol 2.3 serves it
	cause      string // the pattern of what status says; "" if the controller serves the request, or refuses and removes it
	// The exit codes while the request stays. Scripts depend on them.
	status, doctor int
}

func mistakes() []mistake {
	const (
		plan, election = zkpaths.ReassignPartitions, zkpaths.PreferredElection
		topic          = zkpaths.BrokerTopics + "/pay"
		mark           = "\ufeff"
		logDirs        = `has not begun; from protocol 2.4 on, the controller refuses .*"log_dirs"`
	)
	list := func(entry string) string { return `{"version":1,"partitions":[{` + entry + `}]}` }
	move := func(topic, rest string) string {
		return list(`"topic":"` + topic + `","partition":0,"replicas":` + rest)
	}
	toBroker2, orders0 := move("orders", `[2]`), list(`"topic":"orders","partition":0`)
	assign := func(partitions string) string { return `{"version":1,"partitions":{` + partitions + `}}` }
	return []mistake{
		{name: "correct plan", path: plan, data: toBroker2},
		{name: "plan with a mark", path: plan, data: mark + toBroker2},
		{name: "plan that changes nothing", path: plan, data: move("orders", `[1]`)},
		{name: "plan for an unknown topic", path: plan, data: move("odrers", `[2]`)},
		{name: "plan with a broker twice", path: plan, data: move("orders", `[2,2]`)},
		{name: "plan without replicas", path: plan, data: move("orders", `[]`)},
		{name: "plan without its last brace", path: plan, data: toBroker2[:len(toBroker2)-1], cause: "is not JSON", status: 1},
		{name: "plan without data", path: plan, cause: "empty data", status: 1},
		{name: "plan with a broker in quotes", path: plan, data: move("orders", `["2"]`), cause: "not a 32-bit integer", status: 1},
		{name: "plan with replicas misspelled", path: plan, data: strings.Replace(toBroker2, "replicas", "replica", 1), cause: `"replicas"`, status: 1},
		{name: "plan without partitions", path: plan, data: `{"version":1,"partitions":[]}`, cause: "lists no partitions", doctor: 1},
		{name: "plan for an unknown broker", path: plan, data: move("orders", `[7]`), cause: "orders-0 waits for broker 7", doctor: 1},
		{name: "plan away from a dead broker", path: plan, data: move("old", `[1]`), offline: true, cause: "old-0 waits for broker 2", status: 1, doctor: 1},
		{name: "plan with log_dirs", path: plan, data: move("orders", `[2],"log_dirs":["any"]`), strictOnly: true, cause: logDirs, doctor: 1},
		{name: "plan with log_dirs that changes nothing", path: plan, data: move("orders", `[1],"log_dirs":["any"]`), strictOnly: true, cause: logDirs},
		{name: "plan with log_dirs for an unknown topic", path: plan, data: move("odrers", `[2],"log_dirs":["any"]`), strictOnly: true, cause: logDirs},
		{name: "plan with version misspelled", path: plan, data: strings.Replace(toBroker2, "version", "verison", 1), strictOnly: true, cause: `"verison"`, doctor: 1},

		{name: "correct election", path: election, data: orders0},
		{name: "election with a mark", path: election, data: mark + orders0},
		{name: "election for an unknown topic", path: election, data: list(`"topic":"odrers","partition":0`)},
		{name: "election without partitions", path: election, data: `{"version":1,"partitions":[]}`},
		{name: "election without its last brace", path: election, data: orders0[:len(orders0)-1]},

		{name: "correct topic", path: topic, data: assign(`"0":[1,2]`)},
		{name: "topic with a mark", path: topic, data: mark + assign(`"0":[1,2]`)},
		{name: "topic without its last brace", path: topic, data: `{"version":1,"partitions":{"0":[1]}`, cause: "is not JSON", status: 1, doctor: 1},
		{name: "topic without data", path: topic, cause: "empty data", status: 1, doctor: 1},
		{name: "topic with partitions misspelled", path: topic, data: `{"version":1,"partitons":{"0":[1]}}`, cause: `"partitions" is missing or empty in ` + topic, doctor: 1},
		{name: "topic without replicas", path: topic, data: assign(`"0":[]`), cause: "replica list of pay-0 is empty", status: 1, doctor: 1},
		{name: "topic on unknown brokers", path: topic, data: assign(`"0":[1],"1":[7,8]`), cause: "pay-1 waits for brokers 7 and 8", status: 1, doctor: 1},
		{name: "topic with a broker twice", path: topic, data: assign(`"0":[1,1]`)},
		{name: "topic with a space", path: topic + " day", data: assign(`"0":[1]`)},
		{name: "topic from partition 1", path: topic, data: assign(`"1":[1]`)},

		{name: "correct deletion", path: zkpaths.DeleteTopicPath("orders")},
		{name: "deletion of an unknown topic", path: zkpaths.DeleteTopicPath("odrers")},
		{name: "deletion while a broker is down", path: zkpaths.DeleteTopicPath("old"), offline: true, cause: "deletion of old waits for broker 2", doctor: 1},
	}
}

// Whatever stays in its znode unserved, status names and doctor does not call ok. Nothing else leaves such a line.
func TestStatusAndDoctorNameUnservedRequests(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"2.3", "2.6", "3.9"} {
		for _, m := range mistakes() {
			t.Run(release+"/"+m.name, func(t *testing.T) {
				c := zktest.StartCluster(t, zktest.Release(release), zktest.Brokers(2))
				m.write(t, c)
				stays := m.cause != "" && (release != "2.3" || !m.strictOnly)
				if !stays {
					testenv.Eventually(t, "the request is served or removed", func() bool { return !m.unserved(c) })
				}

				status, statusExit := outputOf(t, "status", "--zookeeper", c.ZooKeeper.Connect())
				doctor, doctorExit := outputOf(t, "doctor", "--confirm", "1ms", "--zookeeper", c.ZooKeeper.Connect())
				if m.unserved(c) != stays {
					t.Fatalf("the request stays: %v, want %v\n%s", !stays, stays, status)
				}
				lines := regexp.MustCompile(`(?m)^(not served|problem): .*`).FindAllString(status, -1)
				if !stays {
					if lines != nil || strings.Contains(doctor, "blocks") {
						t.Errorf("a false alarm:\n%s\n%s", status, doctor)
					}
					return
				}
				if len(lines) != 1 || !regexp.MustCompile(m.cause).MatchString(lines[0]) || statusExit != m.status {
					t.Fatalf("status exits with %d, want %d and one line with %q:\n%s", statusExit, m.status, m.cause, status)
				}
				blocked := strings.HasSuffix(doctor, "unfinished: a request blocks the next one\n")
				if doctorExit != m.doctor || doctorExit == 0 && !blocked {
					t.Errorf("doctor exits with %d, want %d and a verdict that is not ok:\n%s", doctorExit, m.doctor, doctor)
				}
				if m.strictOnly && !strings.Contains(strings.Join(strings.Fields(doctor), " "), "leaving out the unknown fields") {
					t.Errorf("doctor does not blame the field:\n%s", doctor)
				}
				checkJSONHas(t, c, lines[0])
			})
		}
	}
}

// write creates the znode with a foreign client, and returns once the controller has read it.
func (m mistake) write(t *testing.T, c *zktest.Cluster) {
	conn, _, err := zk.Connect([]string{c.ZooKeeper.Connect()}, time.Minute, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	create := func(path, data string) {
		if _, err := conn.Create(path, []byte(data), 0, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
	}
	createTopic := func(name string, broker int) {
		create(zkpaths.TopicPath(name), fmt.Sprintf(`{"version":1,"partitions":{"0":[%d]}}`, broker))
		if _, err := c.AwaitLeader(t.Context(), name, 0); err != nil {
			t.Fatal(err)
		}
	}
	createTopic("orders", 1)
	if m.offline {
		createTopic("old", 2)
		if err := c.Stop(t.Context(), 2); err != nil {
			t.Fatal(err)
		}
	}
	create(m.path, m.data)
	createTopic("later", 1) // the controller handles events in order
}

// unserved reports whether the request is still in its znode, or a new topic lacks a leader.
func (m mistake) unserved(c *zktest.Cluster) bool {
	name, isTopic := zkpaths.ParseTopicPath(m.path)
	if !isTopic {
		return c.ZooKeeper.Exists(m.path)
	}
	topic, _ := zkpaths.DecodeTopic(name, []byte(c.ZooKeeper.Data(m.path)))
	return len(topic.Partitions) == 0 || slices.ContainsFunc(topic.Partitions, func(p zkpaths.PartitionAssignment) bool {
		return !c.ZooKeeper.Exists(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: name, Partition: p.Partition}))
	})
}

// checkJSONHas checks that a line of status is in the right field of its JSON, and only there.
func checkJSONHas(t *testing.T, c *zktest.Cluster, line string) {
	text, _ := outputOf(t, "status", "-o", "json", "--zookeeper", c.ZooKeeper.Connect())
	var got struct{ Unserved, Problems []string }
	if err := json.Unmarshal([]byte(text), &got); err != nil {
		t.Fatal(err)
	}
	kind, want, _ := strings.Cut(line, ": ")
	field := map[string][]string{"not served": got.Unserved, "problem": got.Problems}[kind]
	if !slices.Equal(field, []string{want}) || len(got.Unserved)+len(got.Problems) != 1 {
		t.Errorf("the JSON does not match %q:\n%s", line, text)
	}
}

func outputOf(t *testing.T, args ...string) (text string, exit int) {
	var out strings.Builder
	exit = cmdutil.ExitCode(run(t.Context(), args, &out))
	return out.String(), exit
}
