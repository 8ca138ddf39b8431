package consumergroup

import (
	"cmp"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// assignee is a member as an assignor sees it.
type assignee struct {
	*member
	topics []Topic
	gets   []partition
	holdings
}

// assignor returns the one that most members prefer. A tie goes to the one that the configuration names first.
func (g *Group) assignor() string {
	votes := map[string]int{}
	for _, m := range g.members {
		if m.assignor != nil {
			votes[*m.assignor]++
		}
	}
	return slices.MaxFunc(g.config.Assignors, func(a, b string) int { return cmp.Compare(votes[a], votes[b]) })
}

// assign computes the target assignment of the group's epoch, unless there is one or the last one is too recent.
func (g *Group) assign(now time.Time) {
	interval := g.config.AssignmentInterval.Milliseconds()
	tooSoon := interval > 0 && g.assignedAt != 0 && now.UnixMilli() < g.assignedAt+interval
	if g.assignmentEpoch >= g.epoch || tooSoon {
		return
	}
	all := g.assignees()
	if g.assignor() == Range {
		assignRanges(all)
	} else {
		assignUniformly(all)
	}
	for _, a := range all {
		slices.SortFunc(a.gets, partition.compare)
		if a.hasTarget && slices.Equal(a.gets, a.target) {
			continue
		}
		updated := *a.member
		updated.target, updated.hasTarget = a.gets, true
		g.replace(a.id, &updated)
		g.write(g.targetRecord(&updated))
	}
	g.begin()
	g.assignmentEpoch, g.assignedAt = g.epoch, now.UnixMilli()
	g.write(g.assignmentEpochRecord())
}

// assignees returns the members by id.
func (g *Group) assignees() (all []*assignee) {
	for i, m := range g.sortedMembers() {
		a := &assignee{member: m}
		if i > 0 && m.pattern == all[i-1].pattern && slices.Equal(m.topicNames, all[i-1].topicNames) {
			a.topics = all[i-1].topics // the usual case
		} else {
			a.topics = g.topicsOf(m)
		}
		all = append(all, a)
	}
	return all
}

// audience is a topic with the members that subscribe to it.
type audience struct {
	Topic
	members []*assignee
}

// audiences returns the subscribed topics by name. Their members are in the order of all.
func audiences(all []*assignee) (topics []*audience) {
	byID := map[kafka.TopicID]*audience{}
	for _, a := range all {
		for _, t := range a.topics {
			if byID[t.ID] == nil {
				byID[t.ID] = &audience{Topic: t}
				topics = append(topics, byID[t.ID])
			}
			byID[t.ID].members = append(byID[t.ID].members, a)
		}
	}
	slices.SortFunc(topics, func(a, b *audience) int { return cmp.Compare(a.Name, b.Name) })
	return topics
}

// assignRanges gives each subscriber of a topic one range of it, so topics of the same size are assigned alike.
// Static members come first, by instance id, and so keep their ranges when their member ids change.
func assignRanges(all []*assignee) {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b *assignee) int {
		switch {
		case a.instanceID != nil && b.instanceID != nil:
			return cmp.Compare(*a.instanceID, *b.instanceID)
		case a.instanceID != nil:
			return -1
		case b.instanceID != nil:
			return 1
		}
		return 0
	})
	for _, t := range audiences(all) {
		next, members := int32(0), int32(len(t.members))
		for i, a := range t.members {
			share := t.Partitions / members
			if int32(i) < t.Partitions%members {
				share++
			}
			for range share {
				a.gets = append(a.gets, partition{t.ID, next})
				next++
			}
		}
	}
}
