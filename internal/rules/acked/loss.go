package acked

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const acksAll = -1

// Loss is a range of records that one client had acknowledged, and that an elected leader lacked, or had
// without their commit marker.
type Loss struct {
	Topic       string   `json:"topic"`
	Partition   int32    `json:"partition"`
	FirstOffset int64    `json:"first_offset"`
	LastOffset  int64    `json:"last_offset"`
	Records     int64    `json:"records"`
	Acks        int16    `json:"acks"` // 1, or -1 for all
	ClientID    string   `json:"client_id"`
	Election    Election `json:"election"`
	// Merged is set if ranges were joined to save memory. Records is then an upper bound, and
	// Acks and ClientID are zero if they differed.
	Merged bool `json:"merged"`
}

// losses returns those of the ranges that are lost.
func (a *Account) losses(ranges []span) []Loss {
	var lost []span
	for _, s := range ranges {
		if s.lostIn != nil {
			// A range continues over what a Loss does not show, such as a change of leader.
			s.epoch, s.txn, s.uncommitted, s.withheld = 0, nil, false, false
			lost = appendSpan(lost, s)
		}
	}
	var out []Loss
	for _, s := range lost {
		out = append(out, Loss{Topic: a.partition.Topic, Partition: a.partition.Partition, FirstOffset: s.first, LastOffset: s.next - 1,
			Records: s.next - s.first, Acks: s.acks, ClientID: s.client, Election: *s.lostIn, Merged: s.merged})
	}
	return out
}

// Kind says what a Change is.
type Kind int

// The kinds of changes.
const (
	Lost       Kind = iota // a new leader lacks the records
	LostLate               // a deposed leader has acknowledged them after the election
	Back                   // a new leader has records that were lost
	MarkerLost             // the leader has the records of a committed transaction, but no commit marker for them
	MarkerBack             // it has one again
	Uncertain              // the Ledger can no longer tell what is lost
)

// Change is news about acknowledged records.
type Change struct {
	Kind      Kind
	Partition kafka.TopicPartition
	Election  Election
	Losses    []Loss
	Reason    string // with Uncertain, which has no Partition if it concerns all
}

// String returns a sentence of limited length.
func (c Change) String() string {
	if c.Kind == Uncertain {
		return "the list of lost records may be wrong from now on: " + c.Reason
	}
	count, atMost := 0, ""
	var senders []string
	offsets := map[string][]string{}
	for _, l := range c.Losses {
		count += int(l.Records)
		if l.Merged {
			atMost = "up to "
		}
		sender := l.sender()
		if offsets[sender] == nil {
			senders = append(senders, sender)
		}
		offsets[sender] = append(offsets[sender], l.offsets())
	}
	for i, sender := range senders {
		noun := "offsets"
		if len(offsets[sender]) == 1 && !strings.Contains(offsets[sender][0], "-") {
			noun = "offset"
		}
		senders[i] = fmt.Sprintf("%s %s with %s", noun, firstFew(offsets[sender], ", "), sender)
	}
	fate, why := "lost", "broker %d was elected in leader epoch %d and lacks them"
	switch c.Kind {
	case LostLate:
		why = "a deposed leader took them, although broker %d was elected in leader epoch %d"
	case Back:
		fate, why = "back", "broker %d was elected in leader epoch %d and has them"
	case MarkerLost:
		why = "their transaction was committed, but broker %d, elected in leader epoch %d, has no commit marker for it"
	case MarkerBack:
		fate, why = "back", "broker %d, elected in leader epoch %d, now has a commit marker for them"
	}
	return fmt.Sprintf("%s: %s%s %s: %s (%s)", c.Partition, atMost, humanize.Counted(count, "acknowledged record"), fate,
		firstFew(senders, "; "), fmt.Sprintf(why, c.Election.Leader, c.Election.LeaderEpoch))
}

func (l Loss) offsets() string {
	if l.Records == 1 {
		return fmt.Sprint(l.FirstOffset)
	}
	return fmt.Sprintf("%d-%d", l.FirstOffset, l.LastOffset)
}

func (l Loss) sender() string {
	acks := map[int16]string{1: "acks=1", acksAll: "acks=all", 0: "acks=1 or all"}[l.Acks]
	if l.Merged && l.ClientID == "" {
		return acks + " from several clients"
	}
	return fmt.Sprintf("%s from client %q", acks, l.ClientID)
}

func firstFew(parts []string, separator string) string {
	const few = 4
	if len(parts) > few {
		parts = append(slices.Clone(parts[:few]), fmt.Sprintf("and %d more", len(parts)-few))
	}
	return strings.Join(parts, separator)
}
