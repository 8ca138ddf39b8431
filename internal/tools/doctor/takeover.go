package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// This file says how to get a new controller. If /controller is deleted under "run", the brokers compete for it too,
// and one that wins has no guard against lost disks. So there, another instance takes over.

// hasController reports whether there is a ZooKeeper-mode controller to replace.
func (f *facts) hasController() bool {
	return f.cluster.Controller.Status != zkmeta.Missing && !f.kraft()
}

// underRun reports whether the controller is "zkcontroller run", and has not said that it has no guard to lose.
// One with --register is not among the brokers either.
func (c *check) underRun() bool {
	node := c.cluster.Controller
	if c.kraft() || !c.absent(node.Payload.Broker) {
		return false
	}
	if c.answers != nil && c.answers.GuardsLostDisks.Known {
		return c.answers.GuardsLostDisks.Value && node.Stat.EphemeralOwner != 0
	}
	return c.seemsRun
}

// newElection returns the action after which a new controller reads everything again.
func (c *check) newElection() action {
	if !c.hasController() || c.underRun() {
		return c.electionWithoutCommand()
	}
	return c.command("zk", "delete", zkpaths.Controller)
}

// electionWithoutCommand is for an election that must follow work by hand, so that no command may be pasted for it.
func (c *check) electionWithoutCommand() action {
	if c.underRun() {
		return takeover()
	}
	return electionByHand()
}

// letsBrokerWin reports whether an action ends the controller's term, and leaves open who is next.
func (a action) letsBrokerWin() bool { return a.kind == report.ElectController && !a.takeover }

// takeoverWords says how to do the takeover of a course, if it has one. They stand in for a command, and are withheld like one.
func (k course) takeoverWords() []string {
	all := slices.Concat(k.actions, k.inWordsOnly)
	i := slices.IndexFunc(all, func(a action) bool { return a.takeover })
	if i < 0 || k.withheldWhy != "" {
		return nil
	}
	when := ""
	switch first := slices.IndexFunc(k.actions, func(a action) bool { return a.line != "" }); {
	case first > i:
		when = "before the commands, "
	case first >= 0:
		when = "after the commands, "
	}
	return []string{
		`since the controller is "run", the new one must take over from it: ` + when + "start another instance with --take-over, its own id and listeners, and otherwise the same settings",
		`stop the old one only when the new one logs "ready", or a broker could be elected, which has no guard against lost disks`,
	}
}

// takeoverReminder ends the commands that a takeover must follow, for a reader who pastes them and skips the words.
// It has no character that is special to a shell which knows no comments.
func (k course) takeoverReminder() string {
	first := slices.IndexFunc(k.actions, func(a action) bool { return a.line != "" })
	if first < 0 || !slices.ContainsFunc(k.actions[first:], func(a action) bool { return a.takeover }) {
		return ""
	}
	return "# Not finished: now replace the controller as described above, with run --take-over"
}

// takeoverStillDue is for a finding that the commands of an earlier report leave behind until their takeover.
func (c *check) takeoverStillDue() string {
	if !c.underRun() {
		return ""
	}
	return ". If you wrote it with commands from doctor or with recover topic, finish that step with its takeover (run --take-over)"
}
