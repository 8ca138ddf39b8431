package brokerport_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
)

// needs lists the rights that the sample of each request needs, as in Kafka's KafkaApis.
// "|" separates alternatives, of which the first determines the error code.
var needs = map[kmsg.Key][]string{
	kmsg.Produce:                      {"Write Topic orders"},
	kmsg.Fetch:                        {"Read Topic orders"},
	kmsg.ListOffsets:                  {"Describe Topic orders"},
	kmsg.Metadata:                     {"Describe Topic orders"},
	kmsg.LeaderAndISR:                 {"ClusterAction Cluster"},
	kmsg.StopReplica:                  {"ClusterAction Cluster"},
	kmsg.UpdateMetadata:               {"ClusterAction Cluster"},
	kmsg.ControlledShutdown:           {"ClusterAction Cluster"},
	kmsg.OffsetCommit:                 {"Read Group g", "Read Topic orders"},
	kmsg.OffsetFetch:                  {"Describe Group g", "Describe Topic orders"},
	kmsg.FindCoordinator:              {"Describe Group g"},
	kmsg.JoinGroup:                    {"Read Group g"},
	kmsg.Heartbeat:                    {"Read Group g"},
	kmsg.LeaveGroup:                   {"Read Group g"},
	kmsg.SyncGroup:                    {"Read Group g"},
	kmsg.DescribeGroups:               {"Describe Group g"},
	kmsg.ConsumerGroupHeartbeat:       nil,
	kmsg.ConsumerGroupDescribe:        nil,
	kmsg.ListGroups:                   nil,
	kmsg.ApiVersions:                  nil,
	kmsg.CreateTopics:                 {"Create Topic orders|Create Cluster"},
	kmsg.DeleteTopics:                 {"Delete Topic missing"},
	kmsg.DeleteRecords:                {"Delete Topic orders"},
	kmsg.InitProducerID:               {"IdempotentWrite Cluster|Write Topic *"},
	kmsg.OffsetForLeaderEpoch:         {"Describe Topic orders|ClusterAction Cluster"},
	kmsg.AddPartitionsToTxn:           {"Write TransactionalId tx", "Write Topic orders"},
	kmsg.AddOffsetsToTxn:              {"Write TransactionalId tx", "Read Group g"},
	kmsg.EndTxn:                       {"Write TransactionalId tx"},
	kmsg.WriteTxnMarkers:              {"ClusterAction Cluster|Alter Cluster"},
	kmsg.TxnOffsetCommit:              {"Write TransactionalId tx", "Read Group g", "Read Topic orders"},
	kmsg.DescribeACLs:                 {"Describe Cluster"},
	kmsg.CreateACLs:                   {"Alter Cluster"},
	kmsg.DeleteACLs:                   {"Alter Cluster"},
	kmsg.DescribeConfigs:              {"DescribeConfigs Topic orders"},
	kmsg.AlterConfigs:                 {"AlterConfigs Topic orders"},
	kmsg.AlterReplicaLogDirs:          {"Alter Cluster"},
	kmsg.DescribeLogDirs:              {"Describe Cluster"},
	kmsg.CreatePartitions:             {"Alter Topic orders"},
	kmsg.CreateDelegationToken:        nil,
	kmsg.RenewDelegationToken:         nil,
	kmsg.ExpireDelegationToken:        nil,
	kmsg.DescribeDelegationToken:      nil,
	kmsg.DeleteGroups:                 {"Delete Group g"},
	kmsg.ElectLeaders:                 {"Alter Cluster"},
	kmsg.IncrementalAlterConfigs:      {"AlterConfigs Topic orders"},
	kmsg.AlterPartitionAssignments:    {"Alter Cluster"},
	kmsg.ListPartitionReassignments:   {"Describe Cluster"},
	kmsg.OffsetDelete:                 {"Delete Group g", "Read Topic orders"},
	kmsg.DescribeClientQuotas:         {"DescribeConfigs Cluster"},
	kmsg.AlterClientQuotas:            {"AlterConfigs Cluster"},
	kmsg.DescribeUserSCRAMCredentials: {"Describe Cluster"},
	kmsg.AlterUserSCRAMCredentials:    {"Alter Cluster"},
	kmsg.AlterPartition:               {"ClusterAction Cluster"},
	kmsg.UpdateFeatures:               {"Alter Cluster"},
	kmsg.DescribeCluster:              nil,
	kmsg.DescribeProducers:            {"Read Topic orders"},
	kmsg.DescribeTransactions:         {"Describe TransactionalId tx"},
	kmsg.ListTransactions:             nil,
	kmsg.AllocateProducerIDs:          {"ClusterAction Cluster"},
}

var denialCodes = map[string]int64{"Topic": 29, "Group": 30, "Cluster": 31, "TransactionalId": 53}

// Each request of both ports is played by a user without rights, by users with exactly the rights
// that it needs, and by users with all rights but one of those.
func TestEveryServedRequestIsAuthorized(t *testing.T) {
	l, users := newLocked(t, false), map[string]string{}
	user := func(rights ...string) string {
		key := strings.Join(rights, ",")
		if users[key] == "" {
			users[key] = l.user(t, rights...)
		}
		return users[key]
	}
	for name, port := range l.ports {
		for _, api := range port.table {
			rights, ok := needs[kmsg.Key(api.Key)]
			if !ok {
				t.Errorf("the %s serves %s: add it to needs and to the table in internal/admin/access", name, kmsg.NameForKey(api.Key))
			}
			denials := map[string]int64{user(): 0}
			for i, right := range slices.Backward(rights) {
				allBut := []string{"All Topic *", "All Group *", "All TransactionalId *", "All Cluster"}
				for alternative := range strings.SplitSeq(right, "|") {
					denials[user(slices.Replace(slices.Clone(rights), i, i+1, alternative)...)] = 0
					allBut = append(allBut, "!"+alternative)
				}
				first, _, _ := strings.Cut(right, "|")
				code := denialCodes[strings.Fields(first)[1]]
				denials[user(allBut...)], denials[user()] = code, code
			}
			t.Run(name+"/"+kmsg.NameForKey(api.Key), func(t *testing.T) {
				for rights, user := range users {
					if want, ok := denials[user]; ok {
						l.play(port.as(t, user), api, rights, want)
					}
				}
			})
		}
	}
}

// play sends the oldest and the newest version of a request. want is 0 if it is authorized.
func (l *locked) play(c caller, api wire.APIVersion, rights string, want int64) {
	if kmsg.Key(api.Key) == kmsg.AddPartitionsToTxn {
		api.Max = 3 // later versions are for brokers: see TestTransactionsAreAuthorized
	}
	for _, version := range []int16{api.Max, api.Min} {
		req := sample(kmsg.Key(api.Key), version, "orders")
		switch r := req.(type) {
		case *kmsg.FetchRequest:
			r.Topics[0].TopicID = l.orders.id
		case *kmsg.DeleteTopicsRequest:
			req = sample(kmsg.DeleteTopics, version, "missing")
		}
		resp := c.ask(req)
		codes := errorCodes(resp)
		if dirs, ok := resp.(*kmsg.DescribeLogDirsResponse); ok && version < 3 && len(dirs.Dirs) == 0 {
			codes = []int64{31} // as clients read it
		}
		if offsets, ok := resp.(*kmsg.OffsetFetchResponse); ok && want == 29 && len(offsets.Groups) == 1 && slices.Equal(codes, []int64{16}) {
			continue // NOT_COORDINATOR comes without topics
		}
		denied := slices.ContainsFunc(codes, func(code int64) bool { return slices.Contains([]int64{29, 30, 31, 53}, code) })
		if want == 0 && denied || want != 0 && !slices.Equal(codes, []int64{want}) {
			c.t.Errorf("v%d with the rights [%s]: error codes %v, want the denial %d", version, rights, codes, want)
		}
	}
}
