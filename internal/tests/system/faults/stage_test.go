package faults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A stage is one run of a situation. Its topic, group and transactional id have the same name.
type stage struct {
	*testing.T
	ctx      context.Context
	cluster  *zktest.Cluster // nil on Kafka
	servers  string
	name     string
	injected bool
	client   client
	admin    *kgo.Client
	leader   int32
	seen     []string // the client's answers
}

func (s *stage) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(s.servers, ",")...))...)
	check(s.T, err)
	s.Cleanup(client.Close)
	return client
}

// do gives the client commands, in which $servers and $name are replaced.
func (s *stage) do(commands ...string) {
	for _, command := range commands {
		verb, _, _ := strings.Cut(command, " ")
		s.seen = append(s.seen, verb+": "+s.client(s.ctx, strings.NewReplacer("$servers", s.servers, "$name", s.name).Replace(command)))
	}
}

// during runs f while the client carries out a command.
func (s *stage) during(command string, f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.do(command)
	}()
	defer func() { <-done }()
	f()
}

// cause injects a fault, or else calls real.
func (s *stage) cause(which zktest.Requests, errorName string, real func()) {
	if s.injected {
		check(s.T, s.cluster.FailRequests(which, errorName))
	} else {
		real()
	}
}

// absent is a broker that never runs. As a replica, it is never in sync.
const absent = 9

// createTopic creates one partition on broker 1 and a follower. Both must be in sync for a write.
func (s *stage) createTopic(follower int32) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: s.name, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, follower}}},
		Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("2")}}}}
	resp, err := req.RequestWith(s.ctx, s.admin)
	check(s.T, err)
	check(s.T, kerr.ErrorForCode(resp.Topics[0].ErrorCode))
	s.awaitLeader(1)
}

// awaitLeader waits until the leader serves, and every broker names it.
func (s *stage) awaitLeader(id int32) {
	brokers, err := kadm.NewClient(s.admin).ListBrokers(s.ctx)
	check(s.T, err)
	for _, b := range brokers {
		testenv.Eventually(s, "the leader", func() bool {
			resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &s.name}}}).RequestWith(s.ctx, s.admin.Broker(int(b.NodeID)))
			return err == nil && len(resp.Topics[0].Partitions) == 1 && resp.Topics[0].Partitions[0].Leader == id
		})
	}
	s.leader = id
	testenv.Eventually(s, "the leader to serve", func() bool { return s.end(consumer) >= 0 })
}

// Who asks for the end of the log.
const (
	consumer = -1 // gets the last stable offset
	debugger = -2 // gets the log end offset
)

// end returns the end of the leader's log, or -1.
func (s *stage) end(as int32) int64 {
	req := &kmsg.ListOffsetsRequest{ReplicaID: as, IsolationLevel: 1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: s.name,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}}}}
	resp, err := req.RequestWith(s.ctx, s.admin.Broker(int(s.leader)))
	if err != nil || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		return -1
	}
	return resp.Topics[0].Partitions[0].Offset
}

// log returns the keys of the records and the kinds of the markers, once all are replicated and no
// transaction is open.
func (s *stage) log() string {
	var end int64
	testenv.Eventually(s, "a stable log", func() bool {
		end = s.end(debugger)
		return end >= 0 && s.end(consumer) == end
	})
	reader := s.connect(kgo.ConsumeTopics(s.name), kgo.KeepControlRecords())
	var entries []string
	for int64(len(entries)) < end {
		fetches := reader.PollFetches(s.ctx)
		check(s.T, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Attrs.IsControl() {
				r.Key = []byte([]string{"abort", "commit"}[r.Key[3]])
			}
			entries = append(entries, string(r.Key))
		})
	}
	return strings.Join(entries, " ")
}

// write adds a record without the client under test.
func (s *stage) write(key int) {
	check(s.T, s.admin.ProduceSync(s.ctx, &kgo.Record{Topic: s.name, Key: fmt.Append(nil, key)}).FirstErr())
}

func (s *stage) requireOneReplica() {
	altered, err := kadm.NewClient(s.admin).AlterTopicConfigs(s.ctx, []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("1")}}, s.name)
	check(s.T, err)
	check(s.T, altered[0].Err)
}

func (s *stage) stallFollower() { check(s.T, s.cluster.Pause(s.ctx, 2)) }

func (s *stage) resumeFollower() { check(s.T, s.cluster.Resume(s.ctx, 2)) }

func (s *stage) moveLeader() {
	admin := kadm.NewClient(s.admin)
	moved, err := admin.AlterPartitionAssignments(s.ctx, kadm.AlterPartitionAssignmentsReq{s.name: {0: {2, 1}}})
	check(s.T, errors.Join(err, moved.Error()))
	testenv.Eventually(s, "the election", func() bool {
		elected, err := admin.ElectLeaders(s.ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{s.name: {0: {}}})
		return err == nil && elected[s.name][0].Err == nil
	})
	s.awaitLeader(2)
}

func (s *stage) members() []kadm.DescribedGroupMember {
	groups, err := kadm.NewClient(s.admin).DescribeGroups(s.ctx, s.name)
	check(s.T, errors.Join(err, groups.Error()))
	return groups[s.name].Members
}

func (s *stage) evictMember() {
	resp, err := (&kmsg.LeaveGroupRequest{Group: s.name, Members: []kmsg.LeaveGroupRequestMember{{MemberID: s.members()[0].MemberID}}}).RequestWith(s.ctx, s.admin)
	check(s.T, err)
	check(s.T, errors.Join(kerr.ErrorForCode(resp.ErrorCode), kerr.ErrorForCode(resp.Members[0].ErrorCode)))
}

// addMember lets a consumer of another topic join, so that the first member keeps its partition.
func (s *stage) addMember() {
	_, err := kadm.NewClient(s.admin).CreateTopic(s.ctx, 1, 1, nil, s.name+"-other")
	check(s.T, err)
	s.connect(kgo.ConsumerGroup(s.name), kgo.ConsumeTopics(s.name+"-other"), kgo.Balancers(kgo.RangeBalancer()))
}

func (s *stage) startSecondProducer() {
	_, _, err := s.connect(kgo.TransactionalID(s.name)).ProducerID(s.ctx)
	check(s.T, err)
}
