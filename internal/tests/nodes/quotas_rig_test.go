package nodes

import (
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// withQuotas runs a test in virtual time, where delays are exact. Everybody may do everything.
func withQuotas(t *testing.T, test func(r *securedRig)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newSecuredRig(t)
		var cancel context.CancelFunc
		r.ctx, cancel = context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		test(r)
	})
}

var openToAll = map[string]string{"allow.everyone.if.no.acl.found": "true"}

// apartWithTopic starts a controller and broker 1, which leads the topic t.
func (r *securedRig) apartWithTopic() (controller, broker string) {
	s := r.settings("node", openToAll)
	broker = r.broker(1, s)
	controller = r.controller(900, s, 1)
	r.createTopic(controller, "t", 1)
	synctest.Wait()
	return controller, broker
}

// configure replaces an entity's configuration as kafka-configs --zookeeper does.
func (r *securedRig) configure(entity string, set map[string]string) {
	r.Helper()
	r.announce(entity, string(must(json.Marshal(map[string]any{"version": 1, "config": set}))))
}

// announce is like configure for any content.
func (r *securedRig) announce(entity, content string) {
	r.Helper()
	path, s := zkpaths.EntityConfigPath(entity), r.session()
	if must(s.Read(r.ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: path}}))[0].Code == zkpaths.OK {
		r.write(zkpaths.Set, path, content)
	} else {
		r.write(zkpaths.Create, path, content)
	}
	r.write(zkpaths.CreateSequential, zkpaths.ConfigChangePrefix, `{"version":2,"entity_path":"`+entity+`"}`)
	synctest.Wait()
}

// quotaClient is one connection that ignores throttle times.
type quotaClient struct {
	*securedRig
	conn *wire.Conn
}

func (r *securedRig) connect(at, user, clientID string) quotaClient {
	r.Helper()
	conn, err := wire.Dial(r.ctx, at, wire.DialOptions{ClientID: clientID, Dialer: r.net.Dial, Security: r.as(user)})
	r.check(err)
	r.Cleanup(func() { conn.Close() })
	return quotaClient{r, conn}
}

// send returns a response, its throttle time, and how long it took to come.
func (c quotaClient) send(req kmsg.Request) (resp kmsg.Response, throttle, took time.Duration) {
	c.Helper()
	begun := time.Now()
	resp, err := c.conn.Request(c.ctx, req)
	c.check(err)
	millis, _ := resp.(kmsg.ThrottleResponse).Throttle()
	return resp, time.Duration(millis) * time.Millisecond, time.Since(begun)
}

// produce sends a request for t-0 that has size bytes with its header, and returns the throttle time.
func (c quotaClient) produce(size int, clientID string) time.Duration {
	c.Helper()
	resp, throttle, _ := c.send(produceOf(size, clientID))
	if code := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode; code != 0 {
		c.Fatalf("produce: error %d", code)
	}
	return throttle
}

func produceOf(size int, clientID string) *kmsg.ProduceRequest {
	build := func(n int) *kmsg.ProduceRequest {
		return &kmsg.ProduceRequest{Version: 3, Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{{Topic: "t",
			Partitions: []kmsg.ProduceRequestTopicPartition{{Records: commitlog.Encode(commitlog.Record{Value: make([]byte, n)})}}}}}
	}
	const header = 10
	return build(2*size - header - len(clientID) - len(build(size).AppendTo(nil)))
}

// fetchOf asks for t-0 from an offset on, within a session.
func fetchOf(offset int64, session, epoch int32) *kmsg.FetchRequest {
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = offset, 1<<20
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.SessionID, req.SessionEpoch = 11, -1, session, epoch
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return req
}

func (r *securedRig) same(what string, got, want any) {
	r.Helper()
	if got != want {
		r.Errorf("%s: %v, want %v", what, got, want)
	}
}

// controllerOf returns the clients' address of the broker that is the controller.
func (r *securedRig) controllerOf(c *cluster.Cluster) string {
	resp := r.metadata(nodenet.Address(c.Brokers.Advertised()[0][0]), "admin", "t")
	for _, b := range resp.Brokers {
		if b.NodeID == resp.ControllerID {
			return nodenet.Address(kafka.Endpoint{Host: b.Host, Port: b.Port})
		}
	}
	r.Fatal("no controller")
	return ""
}
