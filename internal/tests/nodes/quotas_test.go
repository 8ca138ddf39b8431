package nodes

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type keyValues = map[string]string

const none = time.Duration(0)

// A new client's rate is measured over ten seconds, so 1000 bytes a second allow 10 000 at once.
func TestProduceQuota(t *testing.T) {
	withQuotas(t, func(r *securedRig) {
		controller, broker := r.apartWithTopic()
		r.ask(controller, "admin", &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("alice")}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1000}}}}})
		synctest.Wait()
		a, b := r.connect(broker, "alice", "a"), r.connect(broker, "alice", "b")
		r.same("within the quota", a.produce(10_000, "a"), none)
		r.same("the same user under another id", b.produce(3000, "b"), 3*time.Second)
		r.same("another user", r.connect(broker, "admin", "a").produce(50_000, "a"), none)
		_, _, took := a.send(&kmsg.MetadataRequest{Version: 8})
		r.same("the wait of the connection that stayed within", took, none)
		_, throttle, took := b.send(&kmsg.MetadataRequest{Version: 8})
		r.same("the wait of the muted connection", took, 3*time.Second)
		r.same("the throttle time of Metadata", throttle, none)

		r.configure("users/alice/clients/a", keyValues{"producer_byte_rate": "2000"})
		r.same("with a quota of its own", a.produce(30_000, "a"), 5*time.Second)
		r.configure("users/alice/clients/a", nil)
		r.configure("users/alice", nil)
		r.same("without quotas", b.produce(50_000, "b"), none)
	})
}

func TestFetchQuota(t *testing.T) {
	withQuotas(t, func(r *securedRig) {
		_, broker := r.apartWithTopic()
		for range 10 {
			r.connect(broker, "admin", "").produce(3000, "")
		}
		r.configure("clients/reader", keyValues{"consumer_byte_rate": "1000"})
		c := r.connect(broker, "alice", "reader")
		fetch := func(offset int64, session, epoch int32) (*kmsg.FetchResponse, time.Duration) {
			resp, throttle, _ := c.send(fetchOf(offset, session, epoch))
			return resp.(*kmsg.FetchResponse), throttle
		}
		first, throttle := fetch(0, 0, 0)
		size := 4 + len(first.AppendTo(nil))
		if throttle != 0 || size < 8000 || size > 10_000 {
			t.Fatalf("the first response has %d bytes and a throttle time of %v; want the three batches that fit into a window", size, throttle)
		}
		want := time.Duration(2*size-10_000) * time.Millisecond
		refused, throttle := fetch(3, first.SessionID, 1)
		r.same("the throttle time", throttle, want)
		r.same("topics in a throttled response", len(refused.Topics), 0)
		r.same("its session", refused.SessionID, first.SessionID)

		c = r.connect(broker, "admin", "reader") // not muted, but with the same quota
		refused, throttle = fetch(3, 0, 0)
		r.same("the throttle time, if the withheld response did not count", throttle, want)
		r.same("the session of a throttled full fetch", refused.SessionID, int32(0))

		follower := fetchOf(0, 0, -1)
		follower.ReplicaID = 2
		_, throttle, _ = r.connect(broker, "admin", "reader").send(follower)
		r.same("a follower's throttle time", throttle, none)

		time.Sleep(11 * time.Second)
		next, _ := fetch(3, first.SessionID, 2)
		r.same("the size of the session's next response", 4+len(next.AppendTo(nil)), size)
	})
}

func TestQuotasAreLoadedAndBadOnesSkipped(t *testing.T) {
	withQuotas(t, func(r *securedRig) {
		for entity, content := range map[string]string{
			"users/<default>/clients/a%2Fb": `{"version":1,"config":{"consumer_byte_rate":"fast","request_percentage":"NaN","producer_byte_rate":"1000"}}`,
			"users/alice":                   `{"version":1,"config":{"SCRAM-SHA-256":"secret`,
			"clients/%zz":                   `{"version":1,"config":{"producer_byte_rate":"1"}}`,
			"clients/<default>":             `{"version":1,"config":{"producer_byte_rate":"2000"}}`,
			"clients/odd":                   `{"version":1,"config":{"producer_byte_rate":"1e3"}}`,
		} {
			r.write(zkpaths.Create, zkpaths.EntityConfigPath(entity), content) // its notification is long gone
		}
		_, broker := r.apartWithTopic()
		r.same("beside bad values", r.connect(broker, "alice", "a/b").produce(30_000, "a/b"), 20*time.Second)
		r.same("with a bad value, the default", r.connect(broker, "alice", "odd").produce(30_000, "odd"), 5*time.Second)
		for _, word := range []string{"fast", "NaN", "/config/users/alice", "%zz", "1e3"} {
			r.untilLogged("unusable client quota", word)
		}
		r.same("lines with a credential", len(r.lines("secret")), 0)

		r.write(zkpaths.Set, zkpaths.EntityConfigPath("clients/odd"), `{"version":1,"config":{"producer_byte_rate":"500"}}`)
		for _, s := range r.server.Sessions() {
			r.server.Expire(s.ID)
		}
		time.Sleep(time.Minute)
		r.same("after a new session", r.connect(broker, "alice", "odd").produce(30_000, "odd"), 50*time.Second)
	})
}

func TestConnectionQuota(t *testing.T) {
	withQuotas(t, func(r *securedRig) {
		_, broker := r.apartWithTopic()
		r.configure("ips/<default>", keyValues{"connection_creation_rate": "0"})
		r.configure("ips/127.0.0.1", keyValues{"connection_creation_rate": "1"})
		for i := range 10 {
			r.same(fmt.Sprint("connection ", i, " is admitted"), r.admits(broker, r.as("alice")), true)
		}
		begun := time.Now()
		r.same("the eleventh is admitted", r.admits(broker, r.as("alice")), false)
		r.same("it is held for", time.Since(begun), time.Second)
		time.Sleep(10 * time.Second)
		r.same("a later one is admitted", r.admits(broker, r.as("alice")), true)
		r.configure("ips/127.0.0.1", nil)
		r.same("one under the default is admitted", r.admits(broker, r.as("alice")), false)
	})
}

func createOf(version int16, partitions int32, names ...string) *kmsg.CreateTopicsRequest {
	req := &kmsg.CreateTopicsRequest{Version: version, TimeoutMillis: 60_000}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: 1})
	}
	return req
}

// outcomeOf returns the error codes of a response about topics, and its throttle time.
func outcomeOf(resp kmsg.Response) string {
	var codes []int16
	switch resp := resp.(type) {
	case *kmsg.CreateTopicsResponse:
		for _, t := range resp.Topics {
			codes = append(codes, t.ErrorCode)
		}
	case *kmsg.CreatePartitionsResponse:
		for _, t := range resp.Topics {
			codes = append(codes, t.ErrorCode)
		}
	case *kmsg.DeleteTopicsResponse:
		for _, t := range resp.Topics {
			codes = append(codes, t.ErrorCode)
		}
	}
	millis, _ := resp.(kmsg.ThrottleResponse).Throttle()
	return fmt.Sprint(codes, millis)
}

// A rate of 1 makes a bucket of 11 partitions. The requests do not wait for brokers, so no time passes.
func TestMutationQuota(t *testing.T) {
	mutate := func(r *securedRig, controller string) {
		r.configure("users/admin", keyValues{"controller_mutation_rate": "1.0"})
		ask := func(what string, req kmsg.Request, want string) {
			r.Helper()
			r.same(what, outcomeOf(r.ask(controller, "admin", req)), want)
		}
		dry := createOf(7, 100, "a", "b")
		dry.ValidateOnly = true
		ask("validation", dry, "[0 0] 0")
		ask("creation", createOf(7, 8, "t", "a", "b", "c", "?"), "[36 0 0 89 17] 5000")
		grow := &kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: 60_000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "c", Count: 10}, {Topic: "a", Count: 10}}}
		ask("more partitions", grow, "[3 89] 5000")
		drop := &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 60_000, TopicNames: []string{"c", "b", "t"}}
		ask("deletion", drop, "[3 89 89] 5000")
		grow.Version = 2
		ask("more partitions for an old client", grow, "[3 0] 7000")
		ask("creation for an old client", createOf(5, 1, "d"), "[0] 8000")
		time.Sleep(8 * time.Second)
		drop.TimeoutMillis = 0
		ask("deletion after the throttle time", drop, "[3 7 89] 8000")
	}
	t.Run("dedicated", func(t *testing.T) {
		withQuotas(t, func(r *securedRig) {
			controller, _ := r.apartWithTopic()
			mutate(r, controller)
		})
	})
	t.Run("in a broker", func(t *testing.T) {
		withQuotas(t, func(r *securedRig) {
			c := r.cluster()
			at := r.controllerOf(c)
			r.createTopic(at, "t", 1)
			mutate(r, at)
		})
	})
	t.Run("at the fixed address", func(t *testing.T) {
		withQuotas(t, func(r *securedRig) {
			r.controllerBind = "127.0.0.1:0"
			at := r.cluster().Controller()
			r.createTopic(at, "t", 1)
			mutate(r, at)
		})
	})
}

func TestForwardedMutationsCountForTheClient(t *testing.T) {
	withQuotas(t, func(r *securedRig) {
		s := r.settings("node", openToAll)
		r.broker(1, s)
		c := r.controllerNode(900, s, 1)
		r.configure("users/alice/clients/tool", keyValues{"controller_mutation_rate": "1.0"})
		conn := must(wire.Dial(r.ctx, nodenet.Address(c.Advertised()[1]), wire.DialOptions{Dialer: r.net.Dial, Security: s.InterBroker()}))
		defer conn.Close()
		begun := time.Now()
		for _, step := range []struct{ principal, topic, want string }{{"User:alice", "a", "[0] 0"}, {"User:alice", "b", "[89] 9000"}, {"User:bob", "b", "[0] 0"}} {
			req := createOf(7, 20, step.topic)
			resp := must(conn.Request(r.ctx, wire.EnvelopeAs(step.principal, req, "tool", nil)))
			r.same(step.principal, outcomeOf(must(wire.OpenEnvelope(resp.(*kmsg.EnvelopeResponse), req))), step.want)
		}
		r.same("the wait of the forwarding broker", time.Since(begun), none)
	})
}

func TestAutomaticTopicsUseUpTheMutationQuota(t *testing.T) {
	withQuotas(t, func(r *securedRig) {
		at := r.controllerOf(r.cluster())
		r.configure("users/admin", keyValues{"controller_mutation_rate": "0.05"})
		_, throttle, _ := r.connect(at, "admin", "").send(autoCreate("auto"))
		r.same("the throttle time of Metadata", throttle, none)
		r.same("the next creation", outcomeOf(r.ask(at, "admin", createOf(7, 1, "a"))), "[89] 9000")
	})
}

func TestQuotaAppliesAtOnceInANewCluster(t *testing.T) {
	withQuotas(t, func(r *securedRig) {
		s := r.settings("node", keyValues{"authorizer.class.name": "", "sasl.enabled.mechanisms": "PLAIN"}) // nothing creates /config/changes early
		broker := r.broker(1, s)
		synctest.Wait()
		r.createTopic(r.controller(900, s, 1), "t", 1)
		r.configure("users/alice", keyValues{"producer_byte_rate": "1000"})
		r.same("the throttle time", r.connect(broker, "alice", "").produce(12_000, ""), 2*time.Second)
	})
}
