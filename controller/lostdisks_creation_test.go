package controller_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// In these tests, broker 1 leads gone-0 and has no folder for it when a controller takes over.

// A new leader would make broker 1 truncate what it acknowledges with acks=1 as soon as it has the folder.
func TestTakeoverKeepsTheLeaderThatIsStillCreatingItsFolder(t *testing.T) {
	s := newScripted(t)
	s.disks.lostGone[1] = true
	s.failOver()
	s.wantState("after the takeover", gone0, 1, 1, 2, 3)
	if !s.sentLeaderAndISR(1, gone0) {
		t.Error("the leader has got no LeaderAndIsr")
	}
}

func TestTakeoverTakesAnyOtherMissingFolderForLost(t *testing.T) {
	rewrite := func(s *scripted, leaderEpoch int32, recreate bool) {
		state, _ := s.Leadership(gone0)
		state.LeaderEpoch = leaderEpoch
		path, data := zkpaths.PartitionStatePath(gone0), zkpaths.EncodePartitionState(state)
		if recreate {
			s.ZK.Write(s.Admin, zkserver.Op{Kind: zkserver.OpDelete, Path: path, Version: zkserver.AnyVersion})
			s.create(path, data)
		} else {
			s.ZK.Write(s.Admin, zkserver.Op{Kind: zkserver.OpSet, Path: path, Data: data, Version: zkserver.AnyVersion})
		}
	}
	for name, prepare := range map[string]func(*scripted){
		"the broker has restarted":         func(s *scripted) { s.must(s.Bounce(1)) },
		"a log directory has failed":       func(s *scripted) { s.disks.failedDirs[1] = []string{"/disk2/kafka"} },
		"the state has changed":            func(s *scripted) { rewrite(s, kafka.InitialLeaderEpoch, false) },
		"an operator has created it again": func(s *scripted) { rewrite(s, 5, true) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newScripted(t)
			s.Lagging[1], s.disks.lostGone[1] = true, true
			s.replaceController()
			prepare(s)
			s.must(s.Stabilize())
			s.wantState("after the takeover", gone0, 2, 2, 3)
		})
	}
}
