package groups

import (
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// expectHeartbeat sets the member's heartbeat deadline, or clears it while the member waits.
func (c *Coordinator) expectHeartbeat(now time.Time, g *group, m *member, within time.Duration) {
	if m.deadline = now.Add(within); m.waits() {
		m.deadline = time.Time{}
		return
	}
	c.scheduleBy(g, m.deadline)
}

func (c *Coordinator) maybePrepareRebalance(now time.Time, g *group, reason string) {
	switch g.state {
	case Empty, CompletingRebalance, Stable:
		c.prepareRebalance(now, g, reason)
	}
}

// prepareRebalance asks all members to join again. A group that was empty
// waits for more members before its first generation.
func (c *Coordinator) prepareRebalance(now time.Time, g *group, reason string) {
	if g.state == CompletingRebalance {
		c.abortAssignment(now, g, apierror.RebalanceInProgress)
	}
	clear(g.pendingSync)
	g.syncDeadline = time.Time{}
	if g.initialDelay = g.state == Empty; g.initialDelay {
		g.delay = c.o.InitialRebalanceDelay
		g.remaining = max(g.rebalanceTimeout()-g.delay, 0)
		g.joinDeadline = now.Add(g.delay)
	} else {
		g.joinDeadline = now.Add(g.rebalanceTimeout())
	}
	c.scheduleBy(g, g.joinDeadline)
	c.move(now, g, PreparingRebalance, reason)
	c.maybeCompleteJoin(now, g)
}

// maybeCompleteJoin ends the join phase if all members have joined.
func (c *Coordinator) maybeCompleteJoin(now time.Time, g *group) {
	if g.state == PreparingRebalance && !g.initialDelay && g.allJoined() {
		c.completeJoin(now, g)
	}
}

// joinTimedOut ends the join phase, or extends the initial delay, up to the rebalance timeout, if
// new members have arrived.
func (c *Coordinator) joinTimedOut(now time.Time, g *group) {
	if g.initialDelay && g.newMemberAdded && g.remaining > 0 {
		g.newMemberAdded = false
		ran := g.delay
		g.delay = min(c.o.InitialRebalanceDelay, g.remaining)
		g.remaining = max(g.remaining-ran, 0)
		g.joinDeadline = now.Add(g.delay)
		c.scheduleBy(g, g.joinDeadline)
		return
	}
	c.completeJoin(now, g)
}

// shortestWait is the minimum interval between checks of a rebalance that no member joins.
const shortestWait = 100 * time.Millisecond

// completeJoin begins the next generation with the members that joined. Static members stay, joined
// or not, until their session ends.
func (c *Coordinator) completeJoin(now time.Time, g *group) {
	g.joinDeadline, g.initialDelay = time.Time{}, false
	for _, m := range append([]*member(nil), g.order...) {
		if m.join == nil && m.instance == nil {
			g.remove(m.id)
		}
	}
	if len(g.members) > 0 && !g.electJoined() {
		// Only static members are left, and none has joined. Their sessions decide.
		g.joinDeadline = now.Add(max(g.rebalanceTimeout(), shortestWait))
		c.scheduleBy(g, g.joinDeadline)
		return
	}
	g.nextGeneration()
	if len(g.members) == 0 {
		c.move(now, g, Empty, "no member is left")
		c.store(now, g, nil, nil)
		return
	}
	c.move(now, g, CompletingRebalance, "the members have joined")
	for _, m := range g.order {
		g.pendingSync[m.id] = true
	}
	g.syncDeadline = now.Add(g.rebalanceTimeout())
	c.scheduleBy(g, g.syncDeadline)
	for _, m := range g.order {
		g.answerJoin(m, g.joined(m))
		c.expectHeartbeat(now, g, m, m.session)
		m.fresh = false
	}
}

// syncTimedOut removes the members that joined but sent no SyncGroup.
func (c *Coordinator) syncTimedOut(now time.Time, g *group) {
	g.syncDeadline = time.Time{}
	if len(g.pendingSync) == 0 || g.state != CompletingRebalance && g.state != Stable {
		return
	}
	for _, m := range append([]*member(nil), g.order...) {
		if g.pendingSync[m.id] {
			g.remove(m.id)
		}
	}
	c.prepareRebalance(now, g, "members joined but did not sync in time")
}

// removeMember removes a member and rebalances the group.
func (c *Coordinator) removeMember(now time.Time, g *group, m *member, reason string) {
	g.remove(m.id)
	if g.state == PreparingRebalance {
		c.maybeCompleteJoin(now, g)
		return
	}
	if g.state != Empty {
		c.maybePrepareRebalance(now, g, reason)
	}
}

// abortAssignment clears the assignment and fails all pending syncs with code.
func (c *Coordinator) abortAssignment(now time.Time, g *group, code kafka.ErrorCode) {
	for _, m := range g.order {
		m.assignment = nil
	}
	for _, m := range g.order {
		if g.answerSync(m, syncResult{code: code}) {
			c.expectHeartbeat(now, g, m, m.session)
		}
	}
}

// assignments returns the current assignment by member id.
func assignments(g *group) map[string][]byte {
	a := make(map[string][]byte, len(g.order))
	for _, m := range g.order {
		a[m.id] = m.assignment
	}
	return a
}

// store appends the group's record. If done is not nil, it receives the client's error code.
func (c *Coordinator) store(now time.Time, g *group, assignment map[string][]byte, done func(now time.Time, code kafka.ErrorCode)) {
	var ended func(time.Time, kafka.ErrorCode)
	if done != nil {
		ended = func(now time.Time, code kafka.ErrorCode) {
			if g.state != Dead {
				done(now, groupError(code))
				c.runDeadlines(now, g)
			}
		}
	}
	c.append(now, g.partition, acksAll, []record{{key: groupKey(g.id), value: groupValue(g, assignment, c.o.Version)}}, ended)
}
