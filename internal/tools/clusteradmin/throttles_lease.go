package clusteradmin

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// throttleLease sets throttles for the duration of some moves. It recognizes its
// settings by partition and rate, so it can also remove those of a run that was killed.
type throttleLease struct {
	rate    int64
	held    bool
	resumed bool                         // an earlier run may have set the same rate
	before  map[entity]map[string]string // the settings that acquire replaced
}

// acquire throttles moves. If they are running already, the settings it finds are
// those of an earlier run, and release does not restore them.
func (l *throttleLease) acquire(ctx context.Context, admin Admin, moves []zkpaths.Reassignment, s moveState, running bool) error {
	if l.rate == NoThrottle {
		return nil
	}
	t := throttlesFor(moves, s.topics, s.live, l.rate)
	if err := t.checkLength(ctx, admin); err != nil {
		return err
	}
	if l.held = true; l.before == nil {
		l.before = map[entity]map[string]string{}
	}
	_, err := admin.editThrottles(ctx, slices.Collect(maps.Keys(t)), func(e entity, settings map[string]string) {
		// Noted before the write, which may take effect even if it reports an error.
		// A rate that an earlier batch had to leave is not one to restore.
		_, noted := l.before[e]
		if edit, changed := editFunc(t.set).try(e, "", maps.Clone(settings)); changed && !running && !noted {
			l.before[e] = edit.before
		}
		t.set(e, settings)
	})
	return err
}

// release takes the partitions of moves out of the throttled replicas. It restores
// the brokers' rates unless other moves are in progress, which may rely on them.
// Through brokers the values of rates are hidden, so an earlier rate is not restored.
func (l *throttleLease) release(ctx context.Context, admin Admin, moves []zkpaths.Reassignment, notes io.Writer) error {
	l.held = false
	moving, err := admin.ListMoves(ctx)
	if err != nil {
		return err
	}
	topics, err := admin.DescribeTopics(ctx, TopicsOf(PartitionsOf(moves)), false)
	if err != nil {
		return err
	}
	var brokers []entity
	ours := partitionSet(moves)
	if slices.ContainsFunc(moving, func(o Move) bool { return !ours[o.topicPartition] }) {
		fmt.Fprintln(notes, `other reassignments are in progress, so the brokers' rates stay until "reassign verify" removes them`)
	} else if brokers, err = admin.configuredBrokers(ctx); err != nil {
		return err
	}
	_, err = admin.editThrottles(ctx, append(brokers, topicEntities(topics)...), func(e entity, settings map[string]string) {
		for key, value := range settings {
			switch key {
			case leaderRateKey, followerRateKey:
				before, replaced := l.before[e]
				if (value == strconv.FormatInt(l.rate, 10) || value == hiddenValue) && (replaced || l.resumed) {
					value = before[key]
				}
				if value == hiddenValue && replaced {
					fmt.Fprintf(notes, "%s had its own %s, which brokers do not show; it is removed, so set it again if you need it\n", e, key)
					value = ""
				}
			case leaderReplicasKey, followerReplicasKey:
				value = strings.Join(slices.DeleteFunc(strings.Split(value, ","), func(replica string) bool {
					number, _, _ := strings.Cut(strings.TrimSpace(replica), ":")
					n, err := strconv.ParseInt(number, 10, 32)
					return err == nil && ours[kafka.TopicPartition{Topic: e.topic, Partition: int32(n)}]
				}), ",")
			default:
				continue
			}
			if settings[key] = value; value == "" {
				delete(settings, key)
			}
		}
	})
	if err == nil && brokers != nil {
		clear(l.before)
	}
	return err
}
