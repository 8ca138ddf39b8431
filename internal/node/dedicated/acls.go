package dedicated

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/loadable"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A broker of Kafka stores only the ACLs that its own code knows, while ours knows those of Kafka 3.9. An older broker
// that meets one of these ignores it, stops applying changes of ACLs, or does not start again.

// The first releases with the types and operations that Kafka 0.9 lacks. The protocol version does not matter here.
var (
	typeSince = map[kmsg.ACLResourceType]kafka.ProtocolVersion{
		kmsg.ACLResourceTypeTransactionalId: kafka.V0_11_0IV0,
		kmsg.ACLResourceTypeDelegationToken: kafka.V1_1IV0,
		kmsg.ACLResourceTypeUser:            kafka.V3_3IV0,
	}
	operationSince = map[kmsg.ACLOperation]kafka.ProtocolVersion{
		kmsg.ACLOperationDescribeConfigs: kafka.V0_11_0IV0,
		kmsg.ACLOperationAlterConfigs:    kafka.V0_11_0IV0,
		kmsg.ACLOperationIdempotentWrite: kafka.V0_11_0IV0,
		kmsg.ACLOperationCreateTokens:    kafka.V3_3IV0,
		kmsg.ACLOperationDescribeTokens:  kafka.V3_3IV0,
	}
)

// CheckACL returns an error for a client if the brokers could not read a new ACL.
func (f *Preflight) CheckACL(acl acls.Binding) error {
	return checkACL(acl, f.DescribedConfig().Version, f.o.Brokers.facts())
}

func checkACL(acl acls.Binding, inForce kafka.ProtocolVersion, brokers []brokerFacts) error {
	if err := authorizer.CheckPrefixed(acl, "the controller", inForce); err != nil {
		return err
	}
	for _, b := range brokers {
		// A controller that was elected before the brokers started may have a newer version than they.
		if version, err := kafka.ParseProtocolVersion(b.settings[versionKey]); err == nil {
			if err := authorizer.CheckPrefixed(acl, humanize.Broker(b.ID), version); err != nil {
				return err
			}
		}
		if acl.Prefixed && b.isOlderThan(authorizer.PrefixedSince) {
			return refuseUnknown(b.ID, "pattern type PREFIXED", authorizer.PrefixedSince)
		}
		if since := typeSince[acl.Type]; b.isOlderThan(since) {
			return refuseUnknown(b.ID, "resource type "+acl.Type.String(), since)
		}
		if since := operationSince[acl.Operation]; b.isOlderThan(since) {
			return refuseUnknown(b.ID, "operation "+acl.Operation.String(), since)
		}
	}
	return nil
}

func refuseUnknown(id kafka.BrokerID, what string, since kafka.ProtocolVersion) error {
	return apierror.New(kafka.InvalidRequest, "Failed to create ACL: broker %d cannot read the %s; upgrade all brokers to Kafka %s or later first",
		id, what, loadable.ShortName(since))
}

// isOlderThan reports whether the broker is known to run a release before v.
func (b brokerFacts) isOlderThan(v kafka.ProtocolVersion) bool {
	newest := b.release()
	switch { // these report no release
	case errors.Is(b.err, errNoDescribeConfigs):
		newest = kafka.V0_10_2IV0
	case b.settings[allStatic] != "":
		newest = kafka.V1_0IV0
	}
	return newest != kafka.ProtocolVersion{} && newest.Less(v)
}
