package configkeys

import (
	"fmt"
	"strings"
)

// GroupProtocols is the key that lists the protocols of the group coordinator.
const GroupProtocols = "group.coordinator.rebalance.protocols"

// GroupMigrationPolicy is the key that says whether a group with members may change its protocol.
const GroupMigrationPolicy = "group.consumer.migration.policy"

// checkGroupProtocols returns why Kafka refuses a value of GroupProtocols, or "".
func checkGroupProtocols(value string) string {
	hasClassic := false
	for name := range strings.SplitSeq(value, ",") {
		switch name = strings.TrimSpace(name); name {
		case "classic":
			hasClassic = true
		case "consumer", "share", "streams":
		default:
			return fmt.Sprintf("%q is not a group protocol, such as classic or consumer", name)
		}
	}
	if !hasClassic {
		return "the list lacks classic, which cannot be turned off"
	}
	return ""
}

// checkMigrationPolicy returns why Kafka refuses a value of GroupMigrationPolicy, or "".
func checkMigrationPolicy(value string) string {
	switch strings.ToLower(value) {
	case "disabled", "bidirectional", "upgrade", "downgrade":
		return ""
	}
	return fmt.Sprintf("%q is not one of disabled, bidirectional, upgrade and downgrade", value)
}
