// Package logmsg has the log messages that other code looks for. Writer and reader share a constant, so that
// rewording a message changes no behavior. All other messages stay where they are logged.
package logmsg

// Of ZooKeeper sessions.
const (
	SessionExpired     = "ZooKeeper session expired"
	ConnectionLost     = "connection to ZooKeeper lost"
	BulkConnectionLost = "bulk connection to ZooKeeper lost"
	BulkWatchesDropped = "bulk connection to ZooKeeper cannot be restored: its watched nodes are reported as changed"
)

// Of the controller.
const (
	EventAbandoned      = "event abandoned: the ZooKeeper session has ended"
	BrokerSilent        = "broker does not answer; the request is sent again until it does or the broker is gone"
	RequestDropped      = "request dropped: the broker has no channel"
	UncleanElection     = "unclean leader election: the leader is from outside the ISR, so committed records that it lacks are lost"
	StateChangeFailed   = "state change failed"
	NoSuccessor         = "the leader is shutting down, and no other replica can take over"
	DeletionUnconfirmed = "brokers have not confirmed that the topic is gone; its deletion ends once every replica is deleted"
	DemotionUnconfirmed = "broker has not confirmed that it no longer leads; reassignments end without its answer"
)

// The beginnings of the controller's messages about a request and about a transition.
const (
	BrokerRefused = "broker refused "
	StateChange   = "state change: "
)

// Of brokers.
const (
	RegistrationWaits = "registration failed; retrying until the old session has ended"
	LeaderNotAlive    = "cannot follow a leader that is not alive in the metadata cache"
	LogTruncated      = "log truncated below its high watermark: committed records are lost, as after an unclean leader election"
)
