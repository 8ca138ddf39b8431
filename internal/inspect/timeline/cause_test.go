package timeline

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestADeletionIsNotCalledARequest(t *testing.T) {
	for _, tc := range []struct {
		event, notice string
		found         Value
		want          string
	}{
		{"ZkPartitionReassignment", "created", Value{Path: zkpaths.ReassignPartitions}, "/admin/reassign_partitions was written"},
		{"ZkPartitionReassignment", "deleted", Value{Path: zkpaths.ReassignPartitions, Missing: true}, "/admin/reassign_partitions was deleted"},
		{"ZkPartitionReassignment", "deleted", Value{Path: zkpaths.ReassignPartitions}, "/admin/reassign_partitions was written"}, // again
		{"ReplicaLeaderElection", "deleted", Value{Path: zkpaths.PreferredElection, Missing: true}, "/admin/preferred_replica_election was deleted"},
		{"PartitionModifications", "deleted", Value{Path: zkpaths.TopicPath("t"), Missing: true}, "/brokers/topics/t was deleted"},
		{"TopicDeletion", "children", Value{Path: zkpaths.DeleteTopics, Listed: true, Count: 1}, "a topic is marked for deletion"},
		{"TopicDeletion", "children", Value{Path: zkpaths.DeleteTopics, Listed: true}, "a child of /admin/delete_topics was deleted"},
		{"IsrChangeNotification", "children", Value{Path: zkpaths.ISRNotifications, Listed: true}, "a child of /isr_change_notification was deleted"},
	} {
		e := Event{Source: FromAdmin, Name: tc.event, Cause: &cause.Cause{Notice: tc.notice, Path: tc.found.Path}, Values: []Value{tc.found}}
		if got := e.Reason(); got != tc.want {
			t.Errorf("%s, %s, %+v: %q, want %q", tc.event, tc.notice, tc.found, got, tc.want)
		}
	}
}
