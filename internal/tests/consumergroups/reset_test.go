package consumergroups

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// Java's consumer and librdkafka join again after UNKNOWN_MEMBER_ID, and end after GROUP_ID_NOT_FOUND.
func TestResetTellsMembersToJoinAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.Fixture(), zktest.InMemory(), zktest.Brokers(1), zktest.ConsumerProtocol(), zktest.Topic("t", 1, 1))
		for _, want := range []kafka.ErrorCode{apierror.GroupIDNotFound, apierror.UnknownMemberID} {
			member := newClient(t, c)
			beat := member.ask(0, &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "g", MemberID: "a", MemberEpoch: 2}).(*kmsg.ConsumerGroupHeartbeatResponse)
			commit := member.ask(0, &kmsg.OffsetCommitRequest{Version: 9, Group: "g", MemberID: "a", Generation: 2,
				Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}}}}).(*kmsg.OffsetCommitResponse)
			if got := [2]int16{beat.ErrorCode, commit.Topics[0].Partitions[0].ErrorCode}; got != [2]int16{int16(want), int16(want)} {
				t.Errorf("the heartbeat and the commit get %v, want %v", got, want)
			}
			if err := c.Reset(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	})
}
