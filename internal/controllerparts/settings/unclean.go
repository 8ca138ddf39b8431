package settings

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// BrokerFile is what a broker has said about unclean.leader.election.enable in its file.
type BrokerFile struct {
	Broker  kafka.BrokerID
	Epoch   int64 // of the registration that it holds for
	Unclean bool
	Fixed   bool `json:",omitempty"` // the broker is older than 1.1, and has no dynamic settings
}

// Unclean is what the controller knows without reading ZooKeeper.
type Unclean struct {
	Self kafka.BrokerID
	// Default is Options.UncleanElection. It stands for each broker that Files lacks.
	Default bool
	// Given means that the user has set Default for the controller itself.
	Given bool
	// Asks means that the brokers are asked for their files, so that Files should have each present registration.
	Asks  bool
	Files []BrokerFile
}

// FileOf returns the last known file of a broker, and whether its present registration has yet to answer.
func (s Unclean) FileOf(id kafka.BrokerID, state *statemachine.Context) (file BrokerFile, beingAsked bool) {
	file = BrokerFile{Epoch: -1, Unclean: s.Default}
	if i := slices.IndexFunc(s.Files, func(f BrokerFile) bool { return f.Broker == id }); i >= 0 {
		file = s.Files[i]
	}
	b, registered := state.Broker(id)
	return file, s.Asks && registered && b.Epoch != file.Epoch
}
