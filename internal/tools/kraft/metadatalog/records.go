package metadatalog

import "github.com/zkcontroller/zkcontroller/kafka"

// recordType describes one of Kafka's metadata record types.
type recordType struct {
	name       string // as printed by Kafka's tools
	maxVersion uint32
	decode     func(*decoder) any // nil if ZooKeeper has no counterpart
}

// recordTypes holds all types of Kafka 3.9, by API key.
var recordTypes = map[uint32]recordType{
	0:  {"REGISTER_BROKER_RECORD", 3, nil},
	1:  {"UNREGISTER_BROKER_RECORD", 0, nil},
	2:  {"TOPIC_RECORD", 0, func(d *decoder) any { return topicRecord{d.CompactString(), d.Uuid()} }},
	3:  {"PARTITION_RECORD", 2, decodePartition},
	4:  {"CONFIG_RECORD", 0, decodeConfig},
	5:  {"PARTITION_CHANGE_RECORD", 2, decodePartitionChange},
	7:  {"FENCE_BROKER_RECORD", 0, nil},
	8:  {"UNFENCE_BROKER_RECORD", 0, nil},
	9:  {"REMOVE_TOPIC_RECORD", 0, func(d *decoder) any { return removeTopicRecord{d.Uuid()} }},
	10: {"DELEGATION_TOKEN_RECORD", 0, decodeToken},
	11: {"USER_SCRAM_CREDENTIAL_RECORD", 0, decodeSCRAM},
	12: {"FEATURE_LEVEL_RECORD", 0, func(d *decoder) any { return featureRecord{d.CompactString(), d.Int16()} }},
	14: {"CLIENT_QUOTA_RECORD", 0, decodeQuota},
	15: {"PRODUCER_IDS_RECORD", 0, func(d *decoder) any { return producerIDsRecord{d.broker(), d.Int64(), d.Int64()} }},
	17: {"BROKER_REGISTRATION_CHANGE_RECORD", 2, nil},
	18: {"ACCESS_CONTROL_ENTRY_RECORD", 0, decodeACL},
	19: {"REMOVE_ACCESS_CONTROL_ENTRY_RECORD", 0, func(d *decoder) any { return removeACLRecord{d.Uuid()} }},
	20: {"NO_OP_RECORD", 0, nil},
	21: {"ZK_MIGRATION_STATE_RECORD", 0, func(d *decoder) any { return migrationRecord{MigrationState(d.Int8())} }},
	22: {"REMOVE_USER_SCRAM_CREDENTIAL_RECORD", 0, func(d *decoder) any { return removeSCRAMRecord{d.CompactString(), d.Int8()} }},
	23: {"BEGIN_TRANSACTION_RECORD", 0, func(d *decoder) any { return beginRecord{d.taggedString()} }},
	24: {"END_TRANSACTION_RECORD", 0, func(*decoder) any { return endRecord{} }},
	25: {"ABORT_TRANSACTION_RECORD", 0, func(d *decoder) any { return abortRecord{d.taggedString()} }},
	26: {"REMOVE_DELEGATION_TOKEN_RECORD", 0, func(d *decoder) any { return removeTokenRecord{d.CompactString()} }},
	27: {"REGISTER_CONTROLLER_RECORD", 0, nil},
}

type (
	uuid    = kafka.TopicID
	brokers = []kafka.BrokerID
)

// The records have the field names of Kafka's schemas.
type (
	topicRecord struct {
		Name    string
		TopicID uuid
	}
	featureRecord struct {
		Name         string
		FeatureLevel int16
	}
	producerIDsRecord struct {
		BrokerID                    kafka.BrokerID
		BrokerEpoch, NextProducerID int64
	}
	removeSCRAMRecord struct {
		Name      string
		Mechanism int8
	}
	removeTopicRecord struct{ TopicID uuid }
	removeACLRecord   struct{ ID uuid }
	removeTokenRecord struct{ TokenID string }
	migrationRecord   struct{ ZKMigrationState MigrationState }
	beginRecord       struct{ Name *string }
	endRecord         struct{}
	abortRecord       struct{ Reason *string }
)

type partitionRecord struct {
	PartitionID                                     int32
	TopicID                                         uuid
	Replicas, ISR, RemovingReplicas, AddingReplicas brokers
	Leader                                          kafka.BrokerID
	LeaderEpoch, PartitionEpoch                     int32
	LeaderRecoveryState                             int8
	Directories                                     []uuid
}

func decodePartition(d *decoder) any {
	r := partitionRecord{PartitionID: d.Int32(), TopicID: d.Uuid(),
		Replicas: d.brokers(), ISR: d.brokers(), RemovingReplicas: d.brokers(), AddingReplicas: d.brokers(),
		Leader: d.broker(), LeaderEpoch: d.Int32(), PartitionEpoch: d.Int32()}
	if d.version >= 1 {
		r.Directories = d.uuids()
	}
	d.finalTags(func(tag uint32, d *decoder) {
		if tag == 0 {
			r.LeaderRecoveryState = d.Int8()
		}
	})
	return r
}

// partitionChangeRecord has nil for what stays as it is.
type partitionChangeRecord struct {
	PartitionID                                     int32
	TopicID                                         uuid
	Replicas, ISR, RemovingReplicas, AddingReplicas brokers
	Leader                                          *kafka.BrokerID
	LeaderRecoveryState                             *int8
	Directories                                     []uuid
}

func decodePartitionChange(d *decoder) any {
	const noLeaderChange, noRecoveryChange = -2, -1
	r := partitionChangeRecord{PartitionID: d.Int32(), TopicID: d.Uuid()}
	d.finalTags(func(tag uint32, d *decoder) {
		switch tag {
		case 0:
			r.ISR = d.brokers()
		case 1:
			if leader := d.broker(); leader != noLeaderChange {
				r.Leader = &leader
			}
		case 2:
			r.Replicas = d.brokers()
		case 3:
			r.RemovingReplicas = d.brokers()
		case 4:
			r.AddingReplicas = d.brokers()
		case 5:
			if state := d.Int8(); state != noRecoveryChange {
				r.LeaderRecoveryState = &state
			}
		case 8:
			r.Directories = d.uuids()
		}
	})
	return r
}

type configRecord struct {
	ResourceType       int8
	ResourceName, Name string
	Value              *string // nil removes the key
}

func decodeConfig(d *decoder) any {
	return configRecord{d.Int8(), d.CompactString(), d.CompactString(), d.CompactNullableString()}
}

type quotaRecord struct {
	Entity []quotaEntity
	Key    string
	Value  float64
	Remove bool
}

type quotaEntity struct {
	EntityType string
	EntityName *string // nil is the default
}

func decodeQuota(d *decoder) any {
	entity := array(d, func() quotaEntity {
		e := quotaEntity{d.CompactString(), d.CompactNullableString()}
		d.tags(nil)
		return e
	})
	return quotaRecord{entity, d.CompactString(), d.Float64(), d.Bool()}
}

type scramRecord struct {
	Name                       string
	Mechanism                  int8
	Salt, StoredKey, ServerKey []byte
	Iterations                 int32
}

func decodeSCRAM(d *decoder) any {
	return scramRecord{d.CompactString(), d.Int8(), d.CompactBytes(), d.CompactBytes(), d.CompactBytes(), d.Int32()}
}

type tokenRecord struct {
	Owner, Requester                                  string
	Renewers                                          []string
	IssueTimestamp, MaxTimestamp, ExpirationTimestamp int64
	TokenID                                           string
}

func decodeToken(d *decoder) any {
	return tokenRecord{d.CompactString(), d.CompactString(), array(d, d.CompactString),
		d.Int64(), d.Int64(), d.Int64(), d.CompactString()}
}

type aclRecord struct {
	ID                        uuid
	ResourceType              int8
	ResourceName              string
	PatternType               int8
	Principal, Host           string
	Operation, PermissionType int8
}

func decodeACL(d *decoder) any {
	return aclRecord{d.Uuid(), d.Int8(), d.CompactString(), d.Int8(), d.CompactString(), d.CompactString(), d.Int8(), d.Int8()}
}
