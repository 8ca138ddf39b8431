package brokerport_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"net"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/ports/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// run runs a subtest at the broker's port, as a new user with the given rights.
func (l *locked) run(t *testing.T, name string, rights []string, f func(caller)) {
	t.Run(name, func(t *testing.T) { f(l.ports["broker"].as(t, l.user(t, rights...))) })
}

// runAtBoth is like run for each port.
func (l *locked) runAtBoth(t *testing.T, name string, rights []string, f func(caller)) {
	for where, port := range l.ports {
		t.Run(name+"/"+where, func(t *testing.T) { f(port.as(t, l.user(t, rights...))) })
	}
}

func TestWithoutACLs(t *testing.T) {
	l := newLocked(t, false)
	l.ports["broker"].as(t, "admin").expect(sample(kmsg.OffsetCommit, 8, "orders"), "orders")
	l.runAtBoth(t, "L-058", nil, func(c caller) {
		for _, version := range []int16{0, 12} {
			c.expect(sample(kmsg.Metadata, version), "")
			c.expect(sample(kmsg.Metadata, version, "orders", "missing"), "29 orders 29 missing")
		}
		c.expect(sample(kmsg.Metadata, 12, "orders"), "29 orders [0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0]", "TopicID", "Partition")
		c.expect(&kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{TopicID: l.orders.id}, {TopicID: [16]byte{0xee}}}}, "29 100", "Partition")
	})
	l.runAtBoth(t, "L-059", nil, func(c caller) {
		c.expect(sample(kmsg.CreateTopics, 7, "new"), "new 29 Authorization failed.", "ErrorMessage")
		c.expect(sample(kmsg.DeleteTopics, 5, "orders"), "orders 29")
		c.expect(sample(kmsg.CreatePartitions, 3, "orders"), "orders 29 The topic authorization is failed.", "ErrorMessage")
		l.ports["controller"].as(c.t, "admin").expect(sample(kmsg.Metadata, 12), "orders secret")
	})
	l.runAtBoth(t, "L-060", nil, func(c caller) {
		c.expect(with(sample(kmsg.DescribeConfigs, 4, "orders", "1"), func(r *kmsg.DescribeConfigsRequest) {
			r.Resources[1].ResourceType = kmsg.ConfigResourceTypeBroker
		}), "31 1 29 orders", "Name")
	})
	l.runAtBoth(t, "L-061", nil, func(c caller) {
		for _, key := range []kmsg.Key{kmsg.DescribeACLs, kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.DescribeUserSCRAMCredentials,
			kmsg.AlterUserSCRAMCredentials, kmsg.AlterPartitionAssignments, kmsg.ListPartitionReassignments} {
			c.expect(sample(key, 0), "31 Cluster authorization failed.", "ErrorMessage")
		}
		c.expect(sample(kmsg.ElectLeaders, 2, "orders"), "31 orders 31")
		c.expect(sample(kmsg.DescribeLogDirs, 4), "31", "Dir")
	})
	l.runAtBoth(t, "L-062", nil, func(c caller) {
		c.expect(sample(kmsg.ListGroups, 5), "")
		c.expect(sample(kmsg.ListTransactions, 1), "", "TransactionalID")
		c.expect(sample(kmsg.DescribeGroups, 5), "30 g")
	})
	l.run(t, "L-077", nil, func(c caller) {
		for req, want := range map[kmsg.Request]string{&kmsg.UpdateMetadataRequest{ControllerEpoch: 9}: "001f", &kmsg.LeaderAndISRRequest{ControllerEpoch: 9}: "001f00000000"} {
			if got := hex.EncodeToString(c.ask(req).AppendTo(nil)); got != want {
				c.t.Errorf("%T: got %s, want %s", req, got, want)
			}
		}
		c.expect(sample(kmsg.StopReplica, 0, "orders"), "31 orders 31")
		l.lead(c.t) // the controller of epoch 1 is still obeyed
	})
	l.runAtBoth(t, "tokens", []string{"CreateTokens User User:bob"}, func(c caller) {
		c.expect(sample(kmsg.DescribeDelegationToken, 3), "61")
		for owner, want := range map[string]string{"bob": "61", "eve": "65"} {
			c.expect(&kmsg.CreateDelegationTokenRequest{Version: 3, OwnerPrincipalType: new("User"), OwnerPrincipalName: &owner}, want)
		}
	})
}

func TestSomeRights(t *testing.T) {
	l := newLocked(t, false)
	produce := func(topic string) kmsg.Request { return sample(kmsg.Produce, 9, topic) }
	l.run(t, "L-063", []string{"Read Topic orders"}, func(c caller) {
		c.expect(&kmsg.MetadataRequest{Version: 10, IncludeTopicAuthorizedOperations: true, IncludeClusterAuthorizedOperations: true}, "orders 264 0", "AuthorizedOperations")
		c.expect(sample(kmsg.Fetch, 12, "orders"), "orders")
		c.expect(sample(kmsg.FindCoordinator, 4), "g 30", "Key")
	})
	l.runAtBoth(t, "L-064/no topic", []string{"Read Topic orders"}, func(c caller) { c.expect(sample(kmsg.InitProducerID, 4), "31") })
	l.runAtBoth(t, "L-064/any topic", []string{"Write Topic other"}, func(c caller) { c.expect(sample(kmsg.InitProducerID, 4), "") })
	l.run(t, "L-065/this address", []string{"Write Topic orders", "!Write Topic orders 127.0.0.1"}, func(c caller) { c.expect(produce("orders"), "orders 29") })
	l.run(t, "L-065/another", []string{"Write Topic orders", "!Write Topic orders 192.0.2.1"}, func(c caller) { c.expect(produce("orders"), "orders") })
	l.run(t, "L-068", []string{"Read Topic orders", "!Describe Topic orders"}, func(c caller) { c.expect(sample(kmsg.Metadata, 12, "orders"), "29 orders") })
	l.runAtBoth(t, "L-069", []string{"AlterConfigs Topic orders"}, func(c caller) {
		c.expect(sample(kmsg.DescribeConfigs, 4, "orders"), "orders")
		c.expect(sample(kmsg.Metadata, 12, "orders"), "29 orders")
	})
	t.Run("L-070", func(t *testing.T) {
		l.grant(t, "User:x", "Write Topic orders localhost")
		l.grant(t, "Group:x", "Write Topic orders")
		l.ports["broker"].as(t, "x").expect(produce("orders"), "orders 29")
	})
	for right, want := range map[string]string{"All Topic *": "29", "ClusterAction Cluster": "3"} {
		l.run(t, "L-078/"+right, []string{right}, func(c caller) {
			follow := func(r *kmsg.FetchRequest) {
				r.ReplicaID, r.ReplicaState.ID, r.Topics[0].TopicID, r.Topics[0].Partitions[0].Partition = 2, 2, l.orders.id, 5
			}
			c.expect(with(sample(kmsg.Fetch, 12, "orders"), follow), "orders "+want)
			c.expect(with(sample(kmsg.Fetch, 17, "orders"), follow), want)
		})
	}
	l.grant(t, acls.AnyUser, "All Topic pre-...")
	l.lead(t, topic{"pre-b", kafka.TopicID{0xbb}, 1})
	usePrefix := func(written string) func(caller) {
		return func(c caller) {
			c.expect(sample(kmsg.CreateTopics, 7, "pre-b"), "pre-b")
			c.expect(produce("pre-b"), written)
			c.expect(sample(kmsg.DeleteTopics, 6, "pre-b"), "pre-b")
		}
	}
	l.run(t, "L-066", nil, usePrefix("pre-b"))
	l.run(t, "L-067", []string{"!Write Topic p..."}, usePrefix("pre-b 29"))
}

func TestAllowEveryone(t *testing.T) {
	l := newLocked(t, true)
	t.Run("L-073", func(t *testing.T) {
		c := l.ports["broker"].as(t, "")
		c.expect(sample(kmsg.Produce, 9, "orders"), "orders")
		c.expect(&kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true}, "8096", "ClusterAuthorizedOperations")
	})
	l.grant(t, "User:bob", "Read Topic secret")
	l.run(t, "L-074", nil, func(c caller) { c.expect(sample(kmsg.Produce, 9, "secret", "orders"), "orders secret 29") })
}

func TestL080NoAuthorizer(t *testing.T) {
	c := servedPort{addr: start(t, brokerOptions{id: 1}).addr()}.as(t, "")
	for key, end := range map[kmsg.Key]string{kmsg.DescribeACLs: " on the broker", kmsg.CreateACLs: ".", kmsg.DeleteACLs: "."} {
		c.expect(sample(key, 3), "54 No Authorizer is configured"+end, "ErrorMessage")
	}
}

func TestForbiddenRowsHaveNoEffect(t *testing.T) {
	l := newLocked(t, false)
	l.run(t, "records", []string{"All Topic orders"}, func(c caller) {
		c.expect(sample(kmsg.Produce, 9, "secret", "orders"), "orders 0 secret 29 -1", "BaseOffset")
		c.expect(sample(kmsg.ListOffsets, 7, "secret", "orders"), "orders 1 secret 29 -1", "Offset")
		c.expect(sample(kmsg.DeleteRecords, 2, "secret", "orders"), "orders 0 secret -1 29", "LowWatermark")
		c.expect(sample(kmsg.Metadata, 0, "secret"), "29 secret") // not all topics
	})
	l.runAtBoth(t, "transactions", []string{"All Topic orders", "All Group g"}, func(c caller) {
		c.expect(with(sample(kmsg.Produce, 9, "orders"), func(r *kmsg.ProduceRequest) {
			r.TransactionID = new("tx")
			r.Topics[0].Partitions[0].Records[22] |= 0x10
		}), "orders 53")
		c.expect(with(sample(kmsg.Produce, 9, "orders"), func(r *kmsg.ProduceRequest) { r.Topics[0].Partitions[0].Records[22] |= 0x10 }), "orders 53")
		c.expect(&kmsg.InitProducerIDRequest{TransactionalID: new("tx")}, "53")
		c.expect(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorType: 1, CoordinatorKey: "g"}, "53")
	})
	l.run(t, "a transactional id without transactional records", []string{"All Topic orders"}, func(c caller) {
		for _, id := range []string{"", "tx"} {
			c.expect(with(sample(kmsg.Produce, 7, "orders"), func(r *kmsg.ProduceRequest) { r.TransactionID = &id }), "orders")
		}
	})
	for _, topics := range [][]string{{"secret"}, {"secret", "orders"}} {
		l.run(t, "acks=0", []string{"All Topic orders"}, func(c caller) {
			_, err := c.try(with(sample(kmsg.Produce, 9, topics...), func(r *kmsg.ProduceRequest) { r.Acks = 0 }))
			if err == nil { // the client may not have waited
				_, err = c.try(sample(kmsg.Metadata, 12))
			}
			if err == nil || errors.Is(err, context.DeadlineExceeded) {
				c.t.Errorf("the connection was not closed: %v", err)
			}
		})
	}
	l.ports["broker"].as(t, "admin").expect(sample(kmsg.ListOffsets, 7, "orders", "secret"), "orders 4 secret 0", "Offset")

	byID := &kmsg.DeleteTopicsRequest{Version: 6, TimeoutMillis: 60000, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: l.orders.id}, {TopicID: l.secret.id}}}
	l.runAtBoth(t, "no deletion by id", []string{"Describe Topic orders"}, func(c caller) { c.expect(byID, "orders 29 29") })
	l.run(t, "deletion by id", []string{"Delete Topic orders"}, func(c caller) { c.expect(byID, "orders 29") })
	l.run(t, "creation", []string{"Create Topic a...", "DescribeConfigs Topic a1"}, func(c caller) {
		c.expect(sample(kmsg.CreateTopics, 7, "b", "a1", "a2"), "a1 0 1 a2 29 -1 b 29 29 -1", "ConfigErrorCode", "NumPartitions")
	})
	l.ports["controller"].as(t, "admin").expect(sample(kmsg.Metadata, 12), "a1 a2 secret")
}

func TestAutomaticCreationNeedsCreate(t *testing.T) {
	l := newLocked(t, false)
	l.runAtBoth(t, "on the topic", []string{"Describe Topic *", "Create Topic a"}, func(c caller) {
		c.expect(sample(kmsg.Metadata, 12, "b"), "3 b")
		c.expect(with(sample(kmsg.Metadata, 12, "b"), func(r *kmsg.MetadataRequest) { r.AllowAutoTopicCreation = true }), "29 b")
		c.expect(sample(kmsg.Metadata, 0, "b", "a", "orders"), "5 a orders 29 b")
	})
	l.runAtBoth(t, "on the cluster", []string{"Describe Topic c", "Create Cluster"}, func(c caller) {
		c.expect(sample(kmsg.Metadata, 3, "c", "d"), "5 c 29 d")
	})
	l.ports["controller"].as(t, "admin").expect(sample(kmsg.Metadata, 12), "a c orders secret")
	if created := must(adminzk.Children(t.Context(), l.store, zkpaths.BrokerTopics)); len(created) != 2 {
		t.Errorf("the broker created %v, want a and c", created)
	}
}

func TestFetchSessionIsAuthorizedOnEveryRequest(t *testing.T) {
	l := newLocked(t, false)
	d := l.ports["broker"]
	d.as(t, "admin").expect(sample(kmsg.Produce, 9, "orders"), "orders")
	for version, name := range map[int16]string{12: "orders ", 17: ""} {
		user := l.user(t, "Read Topic orders")
		c := d.as(t, user)
		first := with(sample(kmsg.Fetch, version, "orders"), func(r *kmsg.FetchRequest) { r.SessionEpoch, r.Topics[0].TopicID = 0, l.orders.id })
		session := c.ask(first).(*kmsg.FetchResponse).SessionID
		next := func(epoch int32) kmsg.Request {
			return with(sample(kmsg.Fetch, version), func(r *kmsg.FetchRequest) { r.SessionID, r.SessionEpoch = session, epoch })
		}
		d.as(t, "stranger").expect(next(1), name+"29 -1", "HighWatermark", "RecordBatches")
		c.expect(next(2), name+"1", "HighWatermark")
		l.grant(t, "User:"+user, "!Read Topic orders")
		c.expect(next(3), name+"29 -1", "HighWatermark", "RecordBatches")
	}
}

func TestGroupsHideTopics(t *testing.T) {
	l := newLocked(t, false)
	for _, group := range []string{"g", "h"} {
		commit := with(sample(kmsg.OffsetCommit, 8, "orders", "secret"), func(r *kmsg.OffsetCommitRequest) { r.Group = group })
		l.ports["broker"].as(t, "admin").expect(commit, "orders secret")
	}
	c := l.ports["broker"].as(t, l.user(t, "Read Group g", "Read Topic orders"))
	c.expect(sample(kmsg.OffsetFetch, 0, "secret"), "secret -1 29", "Offset")
	for version, group := range map[int16]string{7: "", 9: "g "} {
		c.expect(sample(kmsg.OffsetFetch, version), group+"orders 0", "Offset")
		c.expect(sample(kmsg.OffsetFetch, version, "secret"), group+"secret -1 29", "Offset")
		c.expect(sample(kmsg.OffsetFetch, version, "orders", "secret"), group+"orders 0 secret -1 29", "Offset")
	}
	c.expect(&kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "h"}, {Group: "g"}}}, "g orders h 30")
	c.expect(sample(kmsg.ListGroups, 5), "g")
	c.expect(&kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{"h", "g"}, IncludeAuthorizedOperations: true}, "g 264 30 h -2147483648", "AuthorizedOperations")
	l.run(t, "Describe on the cluster", []string{"Describe Cluster"}, func(c caller) {
		c.expect(sample(kmsg.ListGroups, 5), "g h")
		c.expect(&kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true}, "256", "ClusterAuthorizedOperations")
	})
}

func TestBrokerThatIsNotTheController(t *testing.T) {
	l := newLocked(t, false)
	c := l.serveBrokerPort(t, brokerport.Options{}).as(t, "alice")
	for _, key := range []kmsg.Key{kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions} {
		c.expect(sample(key, 1, "orders"), "orders 41")
	}
	c.expect(sample(kmsg.AlterUserSCRAMCredentials, 0), "41")
	c.expect(sample(kmsg.AlterPartition, 0), "31")
	if _, err := brokerport.New(brokerport.Options{Node: l.Node, Authorizer: l.authorizer, Controller: endpoint.Mount(endpoint.Options{})}); err == nil {
		t.Error("a port with an authorizer accepted a controller without one")
	}
}

func TestEnvelopeNeedsRightsOfSenderAndClient(t *testing.T) {
	l := newLocked(t, false)
	l.runAtBoth(t, "sender", nil, func(c caller) {
		c.expect(wire.EnvelopeAs("User:admin", sample(kmsg.CreateTopics, 7, "new"), "", nil), "31")
		c.expect(wire.EnvelopeAs("User:admin", sample(kmsg.CreateACLs, 3), "", nil), "31")
	})
	l.grant(t, acls.Anonymous, "All Cluster")
	l.grant(t, "User:alice", "Create Topic orders 192.0.2.1")
	l.runAtBoth(t, "client", nil, func(c caller) {
		req := sample(kmsg.CreateTopics, 7, "orders", "secret")
		envelope := c.ask(wire.EnvelopeAs("User:alice", req, "", &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}))
		if codes := errorCodes(must(wire.OpenEnvelope(envelope.(*kmsg.EnvelopeResponse), req))); len(codes) != 2 || codes[0] != 36 || codes[1] != 29 {
			c.t.Errorf("error codes %v, want 36 and 29", codes)
		}
	})
}

// describingLoop is a controller that knows what a broker knows, or a standby, which knows no topics.
type describingLoop struct {
	*broker
	standby bool
}

func (l describingLoop) Put(ev events.Event) {
	describe := ev.(events.Describe)
	c := brokerport.Cluster(l.Metadata(), clusterID, describe.Topics, describe.All)
	if l.standby {
		c.Topics = nil
	} else {
		c.Controller = controllerID
	}
	describe.Reply(c)
}

// The relay reaches a port of the broker that allows everything, as it does for a super user.
func TestRelayPassesOnOnlyWhatIsAllowed(t *testing.T) {
	// The virtual clock stands still while a port listens, so the relay's short timeouts cannot expire.
	synctest.Test(t, relayOnlyWhatIsAllowed)
}

func relayOnlyWhatIsAllowed(t *testing.T) {
	l := newLocked(t, false)
	user := l.user(t, "Describe Topic o...", "Create Topic ok", "DescribeConfigs Topic orders", "Describe Group g", "Describe Cluster")
	for _, standby := range []bool{false, true} {
		for missing, auto := range map[string]*events.NewTopic{"29": {}, "3": nil} {
			e := endpoint.Mount(endpoint.Options{ID: controllerID, Listener: listener, Loop: describingLoop{l.broker, standby},
				Authorizer: l.authorizer, Configs: noOverrides{}, AutoTopic: auto, Relay: &endpoint.Relay{}})
			t.Cleanup(e.Close)
			c := servePort(t, e, e.Table()).as(t, user)
			c.expect(sample(kmsg.Metadata, 1, "secret", "other", "ok", "orders"), "5 ok orders "+missing+" other 29 secret")
			c.expect(&kmsg.MetadataRequest{Version: 10, IncludeTopicAuthorizedOperations: true, IncludeClusterAuthorizedOperations: true}, "orders 1280 256", "AuthorizedOperations")
			c.expect(sample(kmsg.DescribeConfigs, 4, "secret", "orders"), "orders 29 secret")
			c.expect(&kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{"h", "g"}}, "g h 30", "Key")
			c.expect(sample(kmsg.DescribeACLs, 3), "42") // from this node's authorizer; the broker's port has none
		}
	}
	if created := must(adminzk.Children(t.Context(), l.store, zkpaths.BrokerTopics)); len(created) != 1 {
		t.Errorf("the broker created %v, want only ok", created)
	}
}

// recordingQuorum keeps the requests that it gets, and refuses them.
type recordingQuorum chan kmsg.Request

func (recordingQuorum) Epoch() int64 { return 1 }

func (q recordingQuorum) Ask(_ context.Context, req kmsg.Request, _, _ int16) (kmsg.Response, error) {
	q <- req
	return &kmsg.EnvelopeResponse{ErrorCode: int16(kafka.InvalidRequest)}, nil
}

func TestKRaftControllerLearnsThePrincipal(t *testing.T) {
	l, quorum := newLocked(t, false), make(recordingQuorum, 16)
	l.grant(t, "User:alice", "All Topic new", "Alter Cluster")
	l.Post(brokers.MigrationChanged{Enabled: true, Epoch: 1})
	l.control(t, &control.UpdateMetadataRequest{Header: control.Header{ControllerID: 3000, ControllerEpoch: 2, BrokerEpoch: 1, KRaft: true}})
	d := l.serveBrokerPort(t, brokerport.Options{Quorum: quorum})
	d.as(t, "").expect(wire.EnvelopeAs("User:admin", sample(kmsg.CreateTopics, 7, "new"), "", nil), "31")
	for _, key := range []kmsg.Key{kmsg.CreateTopics, kmsg.CreateACLs, kmsg.Metadata} {
		_, _ = d.as(t, "alice").try(sample(key, 1, "new"))
		if len(quorum) != 1 {
			t.Fatalf("%s: the quorum got %d requests, want 1", key.Name(), len(quorum))
		}
		if principal := (<-quorum).(*kmsg.EnvelopeRequest).RequestPrincipal; !bytes.Contains(principal, []byte("alice")) {
			t.Errorf("%s was forwarded as %q", key.Name(), principal)
		}
	}
}
