package badinput

import (
	"slices"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	elected        = "elected controller"
	cannotTakeOver = "cannot take over; giving the role up until it can"
)

// expectElections runs a step and the next 84 seconds, and demands that controller 101 logs just these lines of its
// elections, from the level info up.
func (u *user) expectElections(step func(), want ...string) {
	u.t.Helper()
	from := len(u.w.Notes)
	step()
	for range 12 {
		u.w.Advance(7 * time.Second)
		u.settle()
	}
	var got []string
	for _, note := range u.w.Notes[from:] {
		l, ok := note.(sim.Logged)
		if ok && l.Candidate == 101 && l.Level <= logrus.InfoLevel && slices.Contains([]string{elected, cannotTakeOver}, l.Message) {
			got = append(got, l.Message)
		}
	}
	u.compare("the log has", got, want)
}

// Operators wait for the line "elected controller".
func TestElectionIsLoggedAfterTheRoleWasGivenUp(t *testing.T) {
	opts := controller.Options{Version: kafka.V3_9IV0}
	failFailover := func(u *user) func() {
		return func() {
			u.w.Candidate(101).Store.Inject(deny("children", zkpaths.BrokerTopics))
			reelect(u)
		}
	}
	t.Run("for a lost fence", func(t *testing.T) {
		u := newUser(t, 1, opts)
		u.expectElections(func() {
			u.remove(zkpaths.ControllerEpoch)
			u.w.Crash(2)
		}, elected)
	})
	t.Run("for failed failovers", func(t *testing.T) {
		u := newUser(t, 1, opts)
		u.expectElections(failFailover(u), elected, cannotTakeOver)
		u.expectElections(u.allowAll, elected)
	})
	t.Run("to another controller, long ago", func(t *testing.T) {
		u := newUser(t, 1, opts)
		u.expectElections(failFailover(u), elected, cannotTakeOver)
		u.expectElections(u.startController)
		u.expectElections(func() { u.w.Crash(u.last) }, elected, cannotTakeOver)
	})
}
