package nopause

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const planPath = "/admin/reassign_partitions"

func topicPath(topic string) string { return "/brokers/topics/" + topic }

// object is a JSON object. Unlike a struct, it keeps the fields that a script does not know.
type object = map[string]any

// client reads and writes znodes as a user's script does, without this project's code. An error ends the test.
type client struct {
	t    *testing.T
	conn *zk.Conn
}

func (c client) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c client) encode(node object) []byte {
	data, err := json.Marshal(node)
	c.check(err)
	return data
}

// read decodes a znode into v.
func (c client) read(path string, v any) (version int32) {
	c.t.Helper()
	data, stat, err := c.conn.Get(path)
	c.check(err)
	c.check(json.Unmarshal(data, v))
	return stat.Version
}

func (c client) create(r *zk.CreateRequest) {
	c.t.Helper()
	_, err := c.conn.Create(r.Path, r.Data, r.Flags, r.Acl)
	c.check(err)
}

func (c client) newZnode(path string, node object) *zk.CreateRequest {
	return &zk.CreateRequest{Path: path, Data: c.encode(node), Acl: zk.WorldACL(zk.PermAll)}
}

func (c client) newTopic(topic string, partitions int) *zk.CreateRequest {
	assignment := map[int][]int{}
	for partition := range partitions {
		assignment[partition] = []int{source}
	}
	return c.newZnode(topicPath(topic), object{"version": 1, "partitions": assignment})
}

func (c client) newPlan(topic string, partitions int) *zk.CreateRequest {
	var entries []object
	for partition := range partitions {
		entries = append(entries, object{"topic": topic, "partition": partition, "replicas": []int{target}})
	}
	return c.newZnode(planPath, object{"version": 1, "partitions": entries})
}

// createTopics returns when the controller has handled the new topics.
func (c client) createTopics(topics []string, partitions int) {
	for _, topic := range topics {
		c.create(c.newTopic(topic, partitions))
	}
	for _, topic := range topics {
		c.awaitState(topic, partitions-1)
	}
}

func (c client) readTopic(topic string) (node object, version int32) {
	version = c.read(topicPath(topic), &node)
	return node, version
}

// addPartition writes what readTopic has returned, with one more partition. It returns false if the controller has
// written the znode meanwhile.
func (c client) addPartition(topic string, node object, version int32) bool {
	partitions := node["partitions"].(object)
	partitions[strconv.Itoa(len(partitions))] = []int{source}
	_, err := c.conn.Set(topicPath(topic), c.encode(node), version)
	if errors.Is(err, zk.ErrBadVersion) {
		return false
	}
	c.check(err)
	return true
}

// assignment returns the replicas by partition.
func (c client) assignment(topic string) map[int][]int {
	var node struct{ Partitions map[int][]int }
	c.read(topicPath(topic), &node)
	return node.Partitions
}

// partitionState is the payload of a partition's state znode.
type partitionState struct {
	Leader      int
	ISR         []int
	LeaderEpoch int `json:"leader_epoch"`
}

func (c client) awaitState(topic string, partition int) (state partitionState) {
	path := fmt.Sprintf("%s/partitions/%d/state", topicPath(topic), partition)
	testenv.Eventually(c.t, path+" exists", func() bool {
		exists, _, err := c.conn.Exists(path)
		return err == nil && exists
	})
	c.read(path, &state)
	return state
}

// awaitPlanGone uses a watch, since polling would give the controller time to empty its queue.
func (c client) awaitPlanGone() {
	for {
		plan, _, changed, err := c.conn.GetW(planPath)
		if errors.Is(err, zk.ErrNoNode) {
			return
		}
		c.check(err)
		select {
		case event := <-changed:
			if event.Type == zk.EventNodeDeleted {
				return
			}
		case <-time.After(testenv.Patience):
			c.t.Fatalf("the plan is still there after %v: %s", testenv.Patience, plan)
		}
	}
}
