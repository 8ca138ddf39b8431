package groups_test

import (
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
)

// busyGroup returns a coordinator whose group g has a member that revokes, one that waits and one that is away.
func busyGroup(t *testing.T) (*story, *ownSite) {
	s, site := newOwnStory(t, kafkasLogOf("load"))
	for _, line := range []string{"create t=6 u=1", "beat A join topics=t,u", "beat B join pattern=t", "beat C join topics=u instance=c", "beat C epoch=-2", "beat A"} {
		s.play(t, mustParse(t, line))
	}
	return s, site
}

// FuzzConsumerRecord adds a record to a group's log. Whatever the coordinator makes of it, the group must go on
// answering, and lose its members when they fall silent.
func FuzzConsumerRecord(f *testing.F) {
	var kafkas kafkasLog
	data, err := os.ReadFile(kafkasLogOf("load"))
	if err == nil {
		err = json.Unmarshal(data, &kafkas)
	}
	if err != nil {
		f.Fatal(err)
	}
	for b, err := range commitlog.Batches(kafkas.Batches) {
		if err != nil {
			f.Fatal(err)
		}
		eachRecord(b, func(key, value []byte) { f.Add(key, value) })
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		s, site := busyGroup(t)
		if len(value) == 0 {
			value = nil
		}
		batch, err := commitlog.BatchSpec{ProducerID: -1, BaseSequence: -1, BaseOffset: int64(len(s.log))}.Encode(commitlog.Record{Key: key, Value: value})
		if err != nil {
			t.Fatal(err)
		}
		s.log = append(s.log, batch...)
		site.failover()
		for _, line := range []string{"show admin", "beat A ack", "beat B", "commit A t-0=1", "beat D join topics=t instance=c", "list admin"} {
			s.play(t, mustParse(t, line))
		}
		checkMembersExpire(t, s, site)
	})
}

// FuzzConsumerHeartbeat sends two heartbeats to a busy group. Each is answered, no partition gets two owners,
// and the next coordinator finds the same group.
func FuzzConsumerHeartbeat(f *testing.F) {
	none := []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	ack := kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "g", MemberID: "A", MemberEpoch: 2, RebalanceTimeoutMillis: -1, Topics: none}
	for _, req := range []kmsg.ConsumerGroupHeartbeatRequest{
		{Version: 1, Group: "g", MemberID: "A", MemberEpoch: -1},
		{Version: 1, Group: "g", MemberID: "D", InstanceID: new("c"), SubscribedTopicNames: []string{"t"}, Topics: none},
		{Version: 1, Group: "g", MemberID: "B", InstanceID: new("c"), SubscribedTopicNames: []string{"t"}, Topics: none},
		{Version: 1, Group: "g", MemberID: "B", RackID: new("r"), SubscribedTopicRegex: new("(t|u)+"), ServerAssignor: new("range"), Topics: none},
	} {
		f.Add(req.AppendTo(nil), ack.AppendTo(nil))
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		s, site := busyGroup(t)
		for _, body := range [][]byte{first, second} {
			req := kmsg.ConsumerGroupHeartbeatRequest{Version: 1}
			if req.ReadFrom(body) != nil {
				return
			}
			s.send(s.client("fuzz"), &req, func(kmsg.Response) {})
		}
		if s.waiting > 0 {
			t.Fatal("a heartbeat is not answered")
		}
		owners := map[string]string{}
		for _, m := range s.members() {
			for _, topic := range m.Assignment.TopicPartitions {
				for _, n := range topic.Partitions {
					p := s.partitionsOf(topic.TopicID, []int32{n})
					if other, owned := owners[p]; owned {
						t.Fatalf("%q and %q own %s", other, m.MemberID, p)
					}
					owners[p] = m.MemberID
				}
			}
		}
		show := mustParse(t, "show admin")
		before := s.play(t, show)
		site.failover()
		if after := s.play(t, show); after != before {
			t.Fatalf("%sbut after a failover:\n%s", before, after)
		}
		checkMembersExpire(t, s, site)
	})
}

func checkMembersExpire(t *testing.T, s *story, site *ownSite) {
	t.Helper()
	site.advance(storySession + time.Second)
	if left := s.members(); len(left) > 0 {
		t.Fatalf("silent members stay: %+v", left)
	}
}

func (s *story) members() (members []kmsg.ConsumerGroupDescribeResponseGroupMember) {
	s.send(s.client("admin"), &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"g"}}, func(r kmsg.Response) {
		members = r.(*kmsg.ConsumerGroupDescribeResponse).Groups[0].Members
	})
	return members
}
