package requestfault

import (
	"fmt"
	"math"
	"regexp"
)

// BrokerClientID matches the client ids under which emulated and real brokers send markers and
// verifications, and captures the broker's id. The requests themselves do not name their sender.
var BrokerClientID = regexp.MustCompile(`^(?:broker-|AddPartitionsManager-client-)(\d+)(?:-|$)`)

// IsBrokers reports whether a client id is taken for that of a broker or the cluster. No fault hits its requests.
func IsBrokers(clientID string) bool {
	return clientID == OwnClientID || BrokerClientID.MatchString(clientID)
}

// checkLengths refuses the names that do not fit into a string of Kafka's protocol.
func (r Request) checkLengths() error {
	for _, owner := range r.owners() {
		if n := len(owner.name); n > math.MaxInt16 {
			return fmt.Errorf("the name of the %s has %d bytes, but a request holds at most %d; give a shorter one", owner.kind, n, math.MaxInt16)
		}
	}
	return nil
}
