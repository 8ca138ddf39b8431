package contents

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/ports/readers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A member gets its partitions first, and asks for the end of their logs later. With auto.offset.reset=latest, it
// skips what is written in between. So a stable group reads only when each partition that it subscribes to
//
//   - has a committed offset, from which any owner starts, or
//   - has an owner that has fetched it since the last rebalance. Before that, it may have had another owner with the
//     same client id. And between the two rounds of a cooperative rebalance, a stable group has partitions without one.
//
// A Fetch names no member and no group, and most clients have the same id by default. So a partition needs one
// connection of its owner's client id for each group in which that id owns it.

// checkReading says why a stable group may miss a record that is written now. With a StateError, no wait would help.
func (c *Contents) checkReading(ctx context.Context, g Group) error {
	if g.protocolType != consumerType {
		return errkind.NotNow("group %q is no group of consumers, but has the protocol type %q; wait for its members instead", g.Name, g.protocolType)
	}
	if unowned := c.unowned(g); len(unowned) > 0 {
		return fmt.Errorf("no member has been given %s", humanize.List(unowned))
	}
	var epoch int32
	if g.Consumer != nil {
		epoch = g.Consumer.Epoch
	}
	fetches := c.cluster.Notes.Readers.SinceRebalance(g.Name, epoch)
	unread := g.unread(fetches)
	if len(unread) > 0 {
		return cmp.Or(c.checkLeadersAreOwn(unread),
			fmt.Errorf("%s; most clients fetch only while they are polled and not paused, so poll in another thread", describeUnread(unread)))
	}
	rivals := c.discountOtherGroups(ctx, g, fetches)
	if unread = g.unread(fetches); len(unread) > 0 {
		return fmt.Errorf("either %s, or a member of %s with the same client id has not; poll all of them, or give each group its own client.id",
			describeUnread(unread), humanize.List(rivals))
	}
	return nil
}

// discountOtherGroups takes a connection off fetches for each other group that has one of g's partitions under the same
// client id. It returns the names of those groups, quoted.
func (c *Contents) discountOtherGroups(ctx context.Context, g Group, fetches map[readers.Read]int) (rivals []string) {
	own := g.reads()
	names, _ := c.groupNames(ctx)
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return name == g.Name }) {
		other, _ := c.group(ctx, name) // one that is gone has no members
		shared := other.reads()
		maps.DeleteFunc(shared, func(read readers.Read, _ bool) bool { return !own[read] })
		for read := range shared {
			fetches[read]--
		}
		if len(shared) > 0 {
			rivals = append(rivals, strconv.Quote(name))
		}
	}
	return rivals
}

// reads returns the partitions of all members.
func (g Group) reads() map[readers.Read]bool {
	all := map[readers.Read]bool{}
	for _, m := range g.Members {
		for _, partition := range m.Partitions {
			all[readers.Read{ClientID: m.ClientID, Partition: partition}] = true
		}
	}
	return all
}

func (g Group) hasCommitted(partition string) bool {
	offset, ok := g.Offsets[partition]
	return ok && offset >= 0
}

// unowned returns the partitions that g subscribes to, and that have neither an owner nor a committed offset.
func (c *Contents) unowned(g Group) (names []string) {
	owned := map[string]bool{}
	for read := range g.reads() {
		owned[read.Partition] = true
	}
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(g.topics))) {
		partitions, _ := c.cluster.Assignment(topic)
		for _, p := range partitions {
			name := kafka.TopicPartition{Topic: topic, Partition: p.Partition}.String()
			if !owned[name] && !g.hasCommitted(name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// unread returns the members that have yet to fetch some partitions, each with only those.
func (g Group) unread(fetches map[readers.Read]int) (members []GroupMember) {
	for _, m := range g.Members {
		m.Partitions = slices.DeleteFunc(slices.Clone(m.Partitions), func(partition string) bool {
			return g.hasCommitted(partition) || fetches[readers.Read{ClientID: m.ClientID, Partition: partition}] > 0
		})
		if len(m.Partitions) > 0 {
			members = append(members, m)
		}
	}
	return members
}

func describeUnread(members []GroupMember) string {
	var all []string
	for _, m := range members {
		all = append(all, fmt.Sprintf("member %.200q of client %.100q has not fetched %s", m.ID, m.ClientID, humanize.List(m.Partitions)))
	}
	return strings.Join(all, ", and ")
}

// checkLeadersAreOwn refuses to wait for fetches that this process would not see.
func (c *Contents) checkLeadersAreOwn(members []GroupMember) error {
	for _, m := range members {
		for _, name := range m.Partitions {
			tp, _ := kafka.ParseTopicPartition(name) // one that a client has made up has no leader
			if l, ok := c.cluster.Leadership(tp); ok && l.Leader != kafka.NoLeader && c.cluster.Brokers.WithID(l.Leader) == nil {
				return errkind.NotNow("%s is led by broker %d, which runs in another process, so its fetches cannot be seen; move the leadership", tp, l.Leader)
			}
		}
	}
	return nil
}
