package access

import "github.com/twmb/franz-go/pkg/kmsg"

// rule authorizes one kind of request.
type rule func(*check)

// rules says what each request needs, as in KafkaApis of Kafka 3.9. ApiVersions and the SASL
// requests never reach a handler, and an Envelope arrives as the request inside it.
var rules = map[kmsg.Key]rule{
	// Records
	kmsg.Produce:              on(produce),
	kmsg.Fetch:                on(fetch),
	kmsg.ListOffsets:          on(func(c *check, r *kmsg.ListOffsetsRequest) { filterTopics(c, describe, &r.Topics) }),
	kmsg.OffsetForLeaderEpoch: on(offsetForLeaderEpoch),
	kmsg.DeleteRecords:        on(func(c *check, r *kmsg.DeleteRecordsRequest) { filterTopics(c, remove, &r.Topics) }),
	kmsg.DescribeProducers:    on(func(c *check, r *kmsg.DescribeProducersRequest) { filterTopics(c, read, &r.Topics) }),
	kmsg.InitProducerID:       on(initProducerID),

	// Topics and configurations
	kmsg.Metadata:                on(metadata),
	kmsg.CreateTopics:            controllerFirst(on(createTopics)),
	kmsg.CreatePartitions:        controllerFirst(on(createPartitions)),
	kmsg.DeleteTopics:            controllerFirst(on(deleteTopics)),
	kmsg.DescribeConfigs:         on(readConfigs),
	kmsg.AlterConfigs:            on(replaceConfigs),
	kmsg.IncrementalAlterConfigs: on(changeConfigs),

	// Groups
	kmsg.FindCoordinator: on(findCoordinator),
	kmsg.JoinGroup:       on(func(c *check, r *kmsg.JoinGroupRequest) { c.require(read, group(r.Group)) }),
	kmsg.SyncGroup:       on(func(c *check, r *kmsg.SyncGroupRequest) { c.require(read, group(r.Group)) }),
	kmsg.Heartbeat:       on(func(c *check, r *kmsg.HeartbeatRequest) { c.require(read, group(r.Group)) }),
	kmsg.LeaveGroup:      on(func(c *check, r *kmsg.LeaveGroupRequest) { c.require(read, group(r.Group)) }),
	kmsg.OffsetCommit:    on(offsetCommit),
	kmsg.OffsetFetch:     on(offsetFetch),
	kmsg.OffsetDelete:    on(offsetDelete),
	kmsg.DescribeGroups:  on(describeGroups),
	kmsg.DeleteGroups:    on(deleteGroups),
	kmsg.ListGroups:      listGroups,

	// Groups of KIP-848
	kmsg.ConsumerGroupHeartbeat: withConsumerProtocol(on(consumerGroupHeartbeat)),
	kmsg.ConsumerGroupDescribe:  withConsumerProtocol(on(consumerGroupDescribe)),

	// Transactions
	kmsg.AddPartitionsToTxn:   on(addPartitionsToTxn),
	kmsg.AddOffsetsToTxn:      on(addOffsetsToTxn),
	kmsg.TxnOffsetCommit:      on(txnOffsetCommit),
	kmsg.EndTxn:               on(func(c *check, r *kmsg.EndTxnRequest) { c.require(write, transactionalID(r.TransactionalID)) }),
	kmsg.WriteTxnMarkers:      writeTxnMarkers,
	kmsg.DescribeTransactions: on(describeTransactions),
	kmsg.ListTransactions:     listTransactions,

	// Administration of the cluster
	kmsg.DescribeCluster:              on(describeCluster),
	kmsg.AlterReplicaLogDirs:          onCluster(alter),
	kmsg.DescribeLogDirs:              onCluster(describe),
	kmsg.ElectLeaders:                 onCluster(alter), // as in Kafka's code; its documentation says ClusterAction
	kmsg.AlterPartitionAssignments:    onCluster(alter),
	kmsg.ListPartitionReassignments:   onCluster(describe),
	kmsg.UpdateFeatures:               onCluster(alter),
	kmsg.DescribeACLs:                 onCluster(describe),
	kmsg.CreateACLs:                   onCluster(alter),
	kmsg.DeleteACLs:                   onCluster(alter),
	kmsg.DescribeClientQuotas:         onCluster(describeConfigs),
	kmsg.AlterClientQuotas:            onCluster(alterConfigs),
	kmsg.DescribeUserSCRAMCredentials: onCluster(describe),
	kmsg.AlterUserSCRAMCredentials:    controllerFirst(onCluster(alter)),

	// Delegation tokens. There are none, so the handlers refuse every request.
	kmsg.CreateDelegationToken:   on(createToken),
	kmsg.RenewDelegationToken:    anyone,
	kmsg.ExpireDelegationToken:   anyone,
	kmsg.DescribeDelegationToken: anyone,

	// Between brokers and the controller
	kmsg.LeaderAndISR:        controlRequest,
	kmsg.StopReplica:         controlRequest,
	kmsg.UpdateMetadata:      controlRequest,
	kmsg.ControlledShutdown:  onCluster(clusterAction),
	kmsg.AlterPartition:      onCluster(clusterAction),
	kmsg.AllocateProducerIDs: onCluster(clusterAction),
}

// on adapts a function for one type of request to a rule.
func on[R kmsg.Request](f func(*check, R)) rule {
	return func(c *check) { f(c, c.r.Kafka.(R)) }
}

func onCluster(op kmsg.ACLOperation) rule {
	return func(c *check) { c.require(op, cluster) }
}

// controllerFirst makes a node that is not the controller say so instead of denying the request.
func controllerFirst(next rule) rule {
	return func(c *check) {
		c.controllerFirst = true
		next(c)
	}
}

func anyone(*check) {}

func controlRequest(c *check) {
	if c.need(clusterAction, cluster) != granted {
		c.err = ErrControlDenied
	}
}
