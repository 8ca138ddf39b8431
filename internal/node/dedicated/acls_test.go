package dedicated

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestACLsThatABrokerCannotRead(t *testing.T) {
	acl := func(kind kmsg.ACLResourceType, op kmsg.ACLOperation) acls.Binding {
		return acls.Binding{Pattern: acls.Pattern{Type: kind, Name: "a"}, Entry: acls.Entry{Operation: op}}
	}
	read := acl(kmsg.ACLResourceTypeTopic, kmsg.ACLOperationRead)
	prefixed := read
	prefixed.Prefixed = true
	user := acl(kmsg.ACLResourceTypeUser, kmsg.ACLOperationAll)
	token := acl(kmsg.ACLResourceTypeDelegationToken, kmsg.ACLOperationDescribe)
	transactional := acl(kmsg.ACLResourceTypeTransactionalId, kmsg.ACLOperationWrite)
	onTopic := func(op kmsg.ACLOperation) acls.Binding { return acl(kmsg.ACLResourceTypeTopic, op) }

	// These have the protocol version 2.6, whatever their release.
	of := func(release string) brokerFacts { return kafkaBroker(2, release) }
	withProtocol := func(version string) brokerFacts {
		b := of("3.9-IV0")
		b.settings[versionKey] = version
		return b
	}
	beforeDefaults := brokerFacts{settings: keys{allStatic: "true"}}
	beforeSettings := brokerFacts{err: errNoDescribeConfigs}

	const accepted, tooOld, unknown = kafka.NoError, kafka.UnsupportedVersion, kafka.InvalidRequest
	for _, c := range []struct {
		name   string
		acl    acls.Binding
		broker brokerFacts
		want   kafka.ErrorCode
		words  string
	}{
		{"an ACL of every release", read, beforeSettings, accepted, ""},
		{"a prefix at 2.0", prefixed, withProtocol("2.0"), accepted, ""},
		{"a prefix at 1.1", prefixed, withProtocol("1.1"), tooOld, "broker 2 has 1.1"},
		{"a prefix on 0.10", prefixed, beforeSettings, unknown, "Kafka 2.0"},
		{"a user on 3.3", user, of("3.3-IV3"), accepted, ""},
		{"a user on 3.2", user, of("3.2-IV0"), unknown, "broker 2 cannot read the resource type USER; upgrade all brokers to Kafka 3.3"},
		{"a user on an emulated broker", user, emulatedBroker(2, "2.6-IV0"), accepted, ""},
		{"a user on a broker that has not answered", user, brokerFacts{err: errNoAnswerYet}, accepted, ""},
		{"CreateTokens on 2.4", onTopic(kmsg.ACLOperationCreateTokens), of("2.4-IV1"), unknown, "operation CREATE_TOKENS"},
		{"DescribeTokens on 3.2", onTopic(kmsg.ACLOperationDescribeTokens), of("3.2-IV0"), unknown, "Kafka 3.3"},
		{"a token on 1.1", token, of("1.1-IV0"), accepted, ""},
		{"a token on 1.0", token, beforeDefaults, unknown, "Kafka 1.1"},
		{"a transactional id on 0.11", transactional, beforeDefaults, accepted, ""},
		{"a transactional id on 0.10", transactional, beforeSettings, unknown, "Kafka 0.11"},
		{"AlterConfigs on 0.10", onTopic(kmsg.ACLOperationAlterConfigs), beforeSettings, unknown, "Kafka 0.11"},
	} {
		got := apierror.RowOf(checkACL(c.acl, kafka.V3_9IV0, []brokerFacts{kafkaBroker(1, "3.9-IV0"), c.broker}))
		if got.Error != c.want || !strings.Contains(got.Message, c.words) {
			t.Errorf("%s: got %+v, want %v with %q", c.name, got, c.want, c.words)
		}
	}
}
