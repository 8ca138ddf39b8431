package consumergroup

import (
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Commit is an OffsetCommit or a TxnOffsetCommit, as far as the group decides about it.
type Commit struct {
	MemberID      string
	InstanceID    *string
	Epoch         int32
	Transactional bool
	Version       int16
	Partitions    []kafka.TopicPartition
}

// firstCommitVersion is the first version of OffsetCommit that has member epochs.
const firstCommitVersion = 9

// CheckCommit returns why offsets may not be committed, or NoError.
//
// A member's epoch can rise while its commit is on its way. So an older epoch is good for the partitions that the
// member has had ever since (KIP-1251).
func (g *Group) CheckCommit(c Commit) kafka.ErrorCode {
	anonymous := c.Epoch == -1 && c.MemberID == "" && c.InstanceID == nil
	if c.Epoch < 0 && len(g.members) == 0 || c.Transactional && anonymous {
		return kafka.NoError
	}
	stale := apierror.StaleMemberEpoch
	if c.Transactional {
		stale = apierror.IllegalGeneration // producers know no other
	}
	m := g.members[c.MemberID]
	switch {
	case m == nil:
		return apierror.UnknownMemberID
	case !c.Transactional && c.Version < firstCommitVersion:
		return kafka.UnsupportedVersion
	case c.Epoch == m.epoch:
		return kafka.NoError
	case c.Epoch > m.epoch:
		return stale
	}
	for _, tp := range c.Partitions {
		t, _ := g.topics.Named(tp.Topic)
		since, owns := m.assigned[partition{t.ID, tp.Partition}]
		if !owns {
			since, owns = m.revoking[partition{t.ID, tp.Partition}]
		}
		if !owns || c.Epoch < since {
			return stale
		}
	}
	return kafka.NoError
}

// CheckFetch returns why offsets may not be fetched, or NoError. Those who are no members give no id and no epoch.
func (g *Group) CheckFetch(memberID *string, epoch int32) kafka.ErrorCode {
	switch {
	case memberID == nil && epoch < 0:
		return kafka.NoError
	case memberID == nil || g.members[*memberID] == nil:
		return apierror.UnknownMemberID
	case epoch != g.members[*memberID].epoch:
		return apierror.StaleMemberEpoch
	}
	return kafka.NoError
}
