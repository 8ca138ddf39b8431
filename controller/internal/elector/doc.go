// Package elector reads and writes the znodes of the controller's role, like the ZookeeperLeaderElector of Kafka 0.10.
// Package controller decides when.
//
//	elector.go         the Elector, and what it reads before an election
//	claim.go           how /controller is created and given back
//	epoch.go           the controller epoch, also if /controller_epoch was lost
//	registration.go    the entry in /brokers/ids that old brokers need
//	takeover.go        whether the present controller may be deposed
//	takeover_quiet.go  the wait for a moment at which that is safe
//	migration.go       the signs of a migration to KRaft
package elector
