package metadatalog

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/password"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Image is the metadata that a migration must preserve, in a form that is the
// same for a log and a tree.
type Image struct {
	topics   map[string]*topic
	entities map[string]fields // everything else, by Difference.About
}

type topic struct {
	id         uuid
	deleting   bool // marked below /admin/delete_topics
	partitions map[int32]*partition
}

type partition struct {
	replicas, adding, removing brokers

	hasState    bool // the fields below are known
	recovery    int8
	leader      kafka.BrokerID
	leaderEpoch int32
	isr         brokers
}

// fields holds comparable values by Difference.Field.
type fields map[string]any

// Values that equal and shown treat specially.
type (
	secret string
	// encodedPassword is the length of a password that a tree holds encrypted.
	encodedPassword int
	// kraftBlock is a block of producer ids that a KRaft controller wrote. The
	// writer's next id is its start; a later migration continues after its end.
	kraftBlock struct{ start, end int64 }
)

// Resource types of configurations.
const (
	topicResource  = 2
	brokerResource = 4
)

// enum names Kafka's codes as ZooKeeper spells them.
type enum map[int8]string

var (
	configResources = enum{topicResource: "topic", brokerResource: "broker", 16: "client-metrics", 32: "group"}
	mechanisms      = enum{1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}
	aclResources    = enum{2: "Topic", 3: "Group", 4: "Cluster", 5: "TransactionalId", 6: "DelegationToken", 7: "User"}
	aclPatterns     = enum{3: "literal", 4: "prefixed"}
	aclPermissions  = enum{0: "Unknown", 2: "Deny", 3: "Allow"}
	aclOperations   = enum{0: "Unknown", 2: "All", 3: "Read", 4: "Write", 5: "Create", 6: "Delete", 7: "Alter", 8: "Describe",
		9: "ClusterAction", 10: "DescribeConfigs", 11: "AlterConfigs", 12: "IdempotentWrite", 13: "CreateTokens", 14: "DescribeTokens"}
)

func (e enum) name(code int8) string {
	if name, ok := e[code]; ok {
		return name
	}
	return fmt.Sprint("code ", code)
}

// canonical corrects the case of a known name.
func (e enum) canonical(name string) string {
	for _, known := range e {
		if strings.EqualFold(name, known) {
			return known
		}
	}
	return name
}

func newImage() *Image { return &Image{topics: map[string]*topic{}, entities: map[string]fields{}} }

// Config returns a value of a configuration, even a secret one. resource is
// "topic" or "broker". A password that is stored encrypted is not found.
func (im *Image) Config(resource, name, key string) (string, bool) {
	switch v := im.entities[aboutNamedConfig(resource, name)][key].(type) {
	case string:
		return v, true
	case secret:
		return string(v), true
	}
	return "", false
}

func (im *Image) set(about, field string, value any) {
	if im.entities[about] == nil {
		im.entities[about] = fields{}
	}
	im.entities[about][field] = value
}

func aboutConfig(resource int8, name string) string {
	return aboutNamedConfig(configResources.name(resource), name)
}

func aboutNamedConfig(resource, name string) string {
	return "configuration of " + resource + " " + cmp.Or(name, zkpaths.DefaultEntity)
}

func (im *Image) setConfig(r configRecord) {
	isSecret := zkmeta.SecretKey
	if r.ResourceType == brokerResource {
		isSecret = zkmeta.SecretBrokerKey
	}
	switch about := aboutConfig(r.ResourceType, r.ResourceName); {
	case r.Value == nil:
		delete(im.entities[about], r.Name)
	case isSecret(r.Name) || password.IsKey(r.Name):
		im.set(about, r.Name, secret(*r.Value))
	default:
		im.set(about, r.Name, *r.Value)
	}
}

func aboutQuota(entity []quotaEntity) string {
	var parts []string
	for _, e := range entity {
		if e.EntityName == nil {
			parts = append(parts, e.EntityType+" "+zkpaths.DefaultEntity)
		} else {
			parts = append(parts, fmt.Sprintf("%s %q", e.EntityType, *e.EntityName))
		}
	}
	slices.Sort(parts)
	slices.Reverse(parts) // user before client-id
	return "quota of " + strings.Join(parts, ", ")
}

func (im *Image) setQuota(r quotaRecord) {
	switch about := aboutQuota(r.Entity); {
	case r.Remove:
		delete(im.entities[about], r.Key)
	case math.IsNaN(r.Value) || math.IsInf(r.Value, 0): // JSON has no such numbers
		im.set(about, r.Key, fmt.Sprint(r.Value))
	default:
		im.set(about, r.Key, r.Value)
	}
}

func aboutSCRAM(user string, mechanism int8) string {
	return fmt.Sprintf("%s of user %q", mechanisms.name(mechanism), user)
}

func (im *Image) setSCRAM(r scramRecord) {
	im.entities[aboutSCRAM(r.Name, r.Mechanism)] = fields{"salt": secret(r.Salt),
		"stored_key": secret(r.StoredKey), "server_key": secret(r.ServerKey), "iterations": r.Iterations}
}

func aboutToken(id string) string { return "delegation token " + id }

func (im *Image) setToken(r tokenRecord) {
	im.entities[aboutToken(r.TokenID)] = fields{"owner": r.Owner, "requester": r.Requester,
		"renewers":        fmt.Sprintf("%q", slices.Sorted(slices.Values(r.Renewers))),
		"issue_timestamp": r.IssueTimestamp, "max_timestamp": r.MaxTimestamp, "expiry_timestamp": r.ExpirationTimestamp}
}

func (im *Image) addACL(r aclRecord) {
	im.addNamedACL(aclPatterns.name(r.PatternType), aclResources.name(r.ResourceType), r.ResourceName, zkpaths.ACLEntry{
		Principal: r.Principal, Host: r.Host, Operation: aclOperations.name(r.Operation), PermissionType: aclPermissions.name(r.PermissionType)})
}

func (im *Image) addNamedACL(pattern, resource, name string, e zkpaths.ACLEntry) {
	im.set(fmt.Sprintf("ACLs of %s %s %q", pattern, resource, name), fmt.Sprintf("%s %s for %q from %s",
		aclPermissions.canonical(e.PermissionType), aclOperations.canonical(e.Operation), e.Principal, e.Host), true)
}

// setNextProducerID takes an int64 or a kraftBlock.
func (im *Image) setNextProducerID(next any) { im.set("producer ids", "next", next) }
