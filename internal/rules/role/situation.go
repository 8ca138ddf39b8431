// Package role decides whether a controller that is no broker may hold the role (DESIGN.md#the-dedicated-controller).
//
// Kafka needs no such rule: its candidates are live brokers, which have the cluster's settings, listeners and
// authorizer. [Decide] is a pure function of what a dedicated controller has found out in their place.
package role

import (
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Situation is what a candidate knows.
type Situation struct {
	Self    Self
	Brokers []Broker // the registered ones, by id
	Former  []Broker // while there is none, the last ones; they will come back as they were
	Holder  Holder
	Since   time.Duration // for how long Holder has been the same

	HasTopics bool
	ACLZnodes bool // /kafka-acl has children. An authorizer creates them, but so does kafka-acls --list
	// VersionKnown means that the protocol version is no guess: the user, a broker or the znodes have told it.
	VersionKnown bool
	Rebuilding   bool // "recover build" has not written all znodes yet
}

// Self describes the candidate.
type Self struct {
	Listeners   []string         // names; without any it serves no requests
	Logins      map[string]Login // by the name of each open listener, in upper case
	Authorizer  bool
	Kerberos    bool // it logs in to brokers with GSSAPI
	TakeOver    bool // --take-over is still to be carried out
	AllowUnsafe bool
	// AwaitsWitness means that it holds the role, and waits for a broker to show that it reaches ZooKeeper.
	AwaitsWitness bool
	// FailoverLosesRecords means that it holds the role, and a successor would elect an empty replica.
	FailoverLosesRecords bool
	// GuardNeeded means that it holds the role, and its guard against lost disks keeps a replica from leading that may
	// be empty. Nothing outweighs that.
	GuardNeeded bool

	WrongAddress string // why an address that it publishes leads to another server
	BrokenLink   error  // it has found a working broker that does not reach it, or that it does not reach
	Yielded      bool   // it has been without the role since then
}

// mustNotYield reports whether a successor would do worse, even with better links. While a failure waits for a witness,
// it would not know who has failed.
func (s Self) mustNotYield() bool { return s.AwaitsWitness || s.FailoverLosesRecords }

// Holder says whose /controller is.
type Holder int

// The holders.
const (
	Nobody Holder = iota
	Other         // also an earlier session of this candidate
	We
)

// Broker is a registration, and what came of asking that broker.
type Broker struct {
	ID        kafka.BrokerID
	Listeners []string
	Protocols map[string]kafka.SecurityProtocol // by the listener's name in upper case
	Version   int                               // of the registration's payload
	ByHand    bool                              // no process stands behind it; see registration.ByHand

	Contact Contact
	Err     error         // of the last attempt
	Silent  time.Duration // since when the attempts have failed
	Alive   bool          // it has stayed registered, though silent, for longer than the session of a dead broker lasts

	Settings    map[string]string // its last answer, perhaps from before a restart; nil without one
	Dynamic     map[string]string // the values in that answer that override Settings, which has those of its file
	NoCandidate bool              // it has said that it does not stand for election
}

// Contact is the result of the last attempt to ask a broker.
type Contact int

// The results. With the first three, the broker is reached.
const (
	Answered    Contact = iota
	NoSettings          // it serves, but not DescribeConfigs
	Denied              // its authorizer refuses DescribeConfigs
	Asking              // the first attempt has not ended
	Slow                // it accepts connections and does not answer
	Unreachable         // it accepts no connections, or closes them
	LoginFailed         // TLS or SASL fails
	Mismatch            // it has no listener with the name and protocol that the candidate uses
)

// Reached reports whether the broker would receive the controller's requests.
func (b Broker) Reached() bool { return b.Contact <= Denied }

// Action is what a candidate does about the role.
type Action int

// The actions.
const (
	Lead   Action = iota // stand for election, or keep the role
	Wait                 // do not stand yet; never the action of the holder
	Refuse               // give up the role, and --take-over
)

// Decision is the result of Decide.
type Decision struct {
	Action  Action
	Asking  bool     // it only waits for first attempts, which are bounded
	Reasons []Reason // at most one for each subject
	Closed  bool     // its listeners must serve no request
}

// Reason is something that speaks against holding the role.
type Reason struct {
	Subject     string
	Why, Remedy string
	Severity    Severity
}

// Severity says what a Reason leads to.
type Severity int

// The severities.
const (
	Harm       Severity = iota // the candidate stays on standby
	Unknown                    // it waits for a broker's answer
	Tolerated                  // it leads, because nobody else can
	Overridden                 // it leads, because of --allow-unsafe
	Outweighed                 // it keeps the role, because its guard is needed
	Forbidden                  // it stays on standby, even with --allow-unsafe
)

// Declines reports whether the candidate stays away from the role for a reason that an operator should see.
func (v Decision) Declines() bool { return v.Action != Lead && len(v.Reasons) > 0 }
