package krafttest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Outcome is what a real KRaft controller does with a tree.
type Outcome string

// The outcomes.
const (
	Migrates Outcome = "migrates" // it reaches DUAL_WRITE, though perhaps with a loss
	Stuck    Outcome = "stuck"    // it stays in an earlier state
	Dies     Outcome = "dies"     // the process ends during the copy
)

// Damage is the base tree with one change.
type Damage struct {
	Row     string // such as "M-041"
	Name    string // unique
	Code    string // of the expected finding, such as "K-001"
	Finding string // its name
	Outcome Outcome
	Change  func(*treetest.Builder)
}

// String returns a name for a subtest.
func (d Damage) String() string { return d.Row + "_" + d.Code + "_" + d.Name }

// Tree returns a new copy of the damaged tree.
func (d Damage) Tree() *treetest.Builder {
	b := Base()
	d.Change(b)
	return b
}

// ControllerProperties returns the keys that the KRaft controller has in this case.
func (d Damage) ControllerProperties() map[string]string {
	if d.Name == "password-wrong-secret" {
		return map[string]string{"password.encoder.secret": "another-secret"}
	}
	return nil
}

// Named returns the entry of Damaged with the given name. It panics if there is none.
func Named(name string) Damage {
	all := Damaged()
	i := slices.IndexFunc(all, func(d Damage) bool { return d.Name == name })
	if i < 0 {
		panic("no damaged tree is named " + name)
	}
	return all[i]
}

type change = func(*treetest.Builder)

// Damaged returns the damaged trees of the rows M-041 to M-054.
func Damaged() []Damage {
	const (
		state = "/brokers/topics/pay/partitions/1/state"
		acl   = `{"version":1,"acls":[{"principal":%q,"permissionType":"Allow","operation":"Read","host":"*"}]}`
		token = `{"version":3,"owner":"User%3Aalice","tokenRequester":"User%3Aalice","renewers":[],"issueTimestamp":1767582727000,` +
			`"maxTimestamp":4102444800000,"expiryTimestamp":4102444800000,"tokenId":"dG9rZW4tb2YtYWxpY2UtMQ"}`
	)
	password := config(zkpaths.BrokerConfigPath(1), PasswordKey, EncodedPassword())
	return []Damage{
		{"M-041", "left-over-20", "K-001", "migration-left-over", Migrates, set(zkpaths.Migration, string(Migration(20)))},
		{"M-041", "left-over-5000", "K-001", "migration-left-over", Migrates, set(zkpaths.Migration, string(Migration(5000)))},
		{"M-042", "migration-null", "K-002", "migration-null", Stuck, null(zkpaths.Migration)},
		{"M-042", "topic-without-id", "K-003", "topic-without-id", Stuck, editLog(func(t *zkpaths.Topic) { t.Version, t.ID = 2, kafka.TopicID{} })},
		{"M-042", "topic-null", "K-004", "topic-unreadable", Stuck, null(zkpaths.TopicPath("log"))},
		{"M-042", "invalid-broker-id", "K-006", "invalid-broker-id", Stuck, null(zkpaths.BrokerIDs + "/x")},
		{"M-042", "controller-epoch-missing", "K-007", "controller-epoch-missing", Stuck, remove(zkpaths.ControllerEpoch)},
		{"M-042", "replica-on-missing-broker", "K-005", "replica-on-missing-broker", Stuck, assign(kafka.ReplicaAssignment{Replicas: ids{1, 2, 9}})},
		{"M-043", "quota-malformed", "K-010", "quota-malformed", Dies, config(UserPath, "producer_byte_rate", "fast")},
		{"M-043", "scram-malformed", "K-012", "scram-malformed", Dies, config(zkpaths.ConfigUsers+"/bob", "SCRAM-SHA-256", "salt=c2FsdA==,iterations=4096")},
		{"M-043", "acl-malformed", "K-013", "acl-malformed", Dies, set(zkpaths.ACLs+"/Topic/pay", fmt.Sprintf(acl, "alice"))},
		{"M-043", "config-of-no-broker", "K-015", "config-of-no-broker", Dies, config(zkpaths.ConfigBrokers+"/broker-1", "log.cleaner.threads", "2")},
		{"M-043", "producer-ids-malformed", "K-018", "producer-ids-malformed", Dies, set(zkpaths.ProducerIDBlock, `{"version":1,"broker":1}`)},
		{"M-043", "empty-replicas", "K-009", "empty-replicas", Dies, emptyReplicas},
		{"M-043", "password-wrong-secret", "K-016", "password-encoded", Dies, password},
		{"M-043", "value-too-long", "K-027", "value-too-long", Dies,
			config(zkpaths.TopicConfigPath("log"), "leader.replication.throttled.replicas", strings.Repeat("0:1,", 8191)+"10:1")},
		{"M-045", "quota-unknown-key", "K-011", "quota-unknown-key", Stuck, config(UserPath, "producer_byte_rates", "1024")},
		{"M-045", "duplicate-topic-id", "K-008", "duplicate-topic-id", Migrates, editLog(func(t *zkpaths.Topic) { t.ID = TopicID("pay") })},
		{"M-045", "copied-topic-znode", "K-008", "duplicate-topic-id", Stuck, copyOfPay},
		{"M-046", "state-missing", "K-020", "state-made-up", Migrates, remove(state)},
		{"M-046", "state-cut-off", "K-020", "state-made-up", Migrates, set(state, `{"controller_epoch":5,"leader":3,"ver`)},
		{"M-047", "password-no-secret", "K-016", "password-encoded", Migrates, password},
		{"M-048", "deletion-pending", "K-021", "deletion-pending", Migrates, null(zkpaths.DeleteTopicPath("log"))},
		{"M-048", "request-left-over", "K-022", "request-left-over", Migrates, requests},
		{"M-049", "no-auth", "K-019", "no-auth", Stuck, denyPay},
		{"M-050", "acl-unknown-type", "K-014", "acl-unknown-type", Migrates, set(zkpaths.ACLs+"/Topics/orders", fmt.Sprintf(acl, "User:alice"))},
		{"M-050", "delegation-token-key", "K-017", "delegation-token-key", Migrates, set(zkpaths.DelegationTokens+"/dG9rZW4tb2YtYWxpY2UtMQ", token)},
		{"M-050", "config-without-topic", "K-024", "config-without-topic", Migrates, config(zkpaths.TopicConfigPath("ghost"), "retention.ms", "1000")},
		{"M-050", "reassignment-running", "K-023", "reassignment-running", Migrates,
			assign(kafka.ReplicaAssignment{Replicas: ids{1, 3, 2}, Adding: ids{3}, Removing: ids{2}})},
		{"M-053", "znode-near-limit", "K-025", "znode-near-limit", Migrates, nearLimit},
		{"M-054", "kraft-controller-left-over", "K-028", "kraft-controller-left-over", Stuck, func(b *treetest.Builder) { Claim(b, 5) }},
	}
}

func set(path, data string) change { return func(b *treetest.Builder) { b.Set(path, []byte(data)) } }
func null(path string) change      { return func(b *treetest.Builder) { b.Set(path, nil) } }
func remove(path string) change    { return func(b *treetest.Builder) { b.Delete(path) } }

func config(path, key, value string) change {
	return func(b *treetest.Builder) { Config(b, path, key, value) }
}

func editLog(edit func(*zkpaths.Topic)) change {
	return func(b *treetest.Builder) { EditTopic(b, "log", edit) }
}

// assign replaces the assignment of log-0.
func assign(a kafka.ReplicaAssignment) change {
	return editLog(func(t *zkpaths.Topic) { t.Partitions[0].ReplicaAssignment = a })
}

// emptyReplicas leaves log-0 without replicas, and so without a state.
func emptyReplicas(b *treetest.Builder) {
	assign(kafka.ReplicaAssignment{})(b)
	b.Delete(zkpaths.PartitionPath(kafka.TopicPartition{Topic: "log"}))
}

// copyOfPay adds a topic with the id of pay and fewer partitions.
func copyOfPay(b *treetest.Builder) {
	Topic(b, "pay-copy", ids{1, 2, 3})
	EditTopic(b, "pay-copy", func(t *zkpaths.Topic) { t.ID = TopicID("pay") })
}

func requests(b *treetest.Builder) {
	pay := kafka.TopicPartition{Topic: "pay"}
	b.Set(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments([]zkpaths.Reassignment{{Partition: pay, Replicas: ids{3, 2, 1}}}))
	b.Set(zkpaths.PreferredElection, zkpaths.EncodePreferredElection([]kafka.TopicPartition{pay}))
}

// denyPay makes treetest.Serve put a digest ACL on the topic pay.
func denyPay(b *treetest.Builder) {
	z, _ := b.Get(zkpaths.TopicPath("pay"))
	z.Code = zkpaths.NoAuth
	b.Put(z)
}

// nearLimit gives broker 1 a configuration of 1,048,405 bytes in which no value is too long.
func nearLimit(b *treetest.Builder) {
	values := map[string]string{"log.cleaner.threads": "2", "filler.rest": ""}
	for i := range 32 {
		values[fmt.Sprint("filler.", i)] = strings.Repeat("x", 32000)
	}
	values["filler.rest"] = strings.Repeat("x", 1_048_405-len(zkpaths.EncodeConfig(values)))
	b.Set(zkpaths.BrokerConfigPath(1), zkpaths.EncodeConfig(values))
}
