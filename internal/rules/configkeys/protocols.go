package configkeys

import (
	"fmt"
	"strings"
)

// GroupProtocols is the key that lists the protocols of the group coordinator.
const GroupProtocols = "group.coordinator.rebalance.protocols"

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
