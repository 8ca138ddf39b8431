package zkmeta

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestMeantPath(t *testing.T) {
	for _, tc := range []struct{ what, paths, want string }{
		{"a typo", "/admin/reassign_partition /admin/reasign_partitions /admin/reassign_partitoins", zkpaths.ReassignPartitions},
		{"case and punctuation", "/admin/Reassign-Partitions /admin/reassignPartitions /admin/reassign.partitions", zkpaths.ReassignPartitions},
		{"no /admin", "/reassign_partitions /reassign-partitions", zkpaths.ReassignPartitions},
		{"a sequence number", "/admin/reassign_partitions0000000003", zkpaths.ReassignPartitions},
		{"elections", "/admin/prefered_replica_election /admin/preferred_leader_election /preferred_replica_election", zkpaths.PreferredElection},
		{"deletions", "/admin/delete_topic /admin/deleted_topics /delete_topics", zkpaths.DeleteTopics},
		{"topics", "/brokers/topic /broker/topics", zkpaths.BrokerTopics},
		{"notifications", "/isr_change_notifications", zkpaths.ISRNotifications},

		{"the watched paths", `/admin/reassign_partitions /admin/preferred_replica_election /admin/delete_topics /brokers/topics
			/isr_change_notification`, ""},
		{"their children", "/admin/delete_topics/t /brokers/topics/a /brokers/topics/delete_topics /isr_change_notification/1", ""},
		{"Kafka's other paths", `/ /admin /brokers /brokers/ids /brokers/seqid /config/topics /config/topics/reassign_partitions
			/log_dir_event_notification /admin/zkcontroller_delete_replicas`, ""},
		{"a short chroot", "/k1/brokers/topics /k1/admin/reassign_partitions /k1/admin/delete_topics /k1/isr_change_notification", ""},
		{"forks of Kafka", "/brokers/preferred_controllers /brokers/corrupted /brokers/shutdown /topic_deletion_flag /leadership_priority", ""},
		{"other programs", `/schema_registry /CruiseControlBrokerList /kafka-manager/deleteClusters /burrow /admin/partitioned-topics
			/admin/clusters /hbase /configs /topics`, ""},
	} {
		for p := range strings.FieldsSeq(tc.paths) {
			if got := MeantPath(p); got != tc.want {
				t.Errorf("%s: %s: got %q, want %q", tc.what, p, got, tc.want)
			}
		}
	}
}
