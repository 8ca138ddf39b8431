package controller_test

import "testing"

// An election that has to wait for a broker's answer about its disks is not tried, and so is not reported as failed.
func TestElectionThatAwaitsVerificationIsNotReportedAsFailed(t *testing.T) {
	s := newScripted(t)
	s.killInTurn(3, 2, 1)
	s.disks.slow[1] = true
	s.startInTurn(1)
	s.Notes = nil
	s.startInTurn(2)
	s.wantState("before the answer", gone0, noLeader, 1)
	if s.logged("state change failed") {
		t.Error("a failure is logged")
	}
}
