package dashboard

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/replay"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// followsHeader names the partition that an open page draws, so that each reader keeps their own.
const followsHeader = "X-Dashboard-Follows"

// chosen returns the partition of the parameter follow, or nil.
func (q *request) chosen() (*kafka.TopicPartition, error) {
	name := strings.TrimSpace(q.query.Get("follow"))
	if name == "" {
		return nil, nil
	}
	tp, ok := overview.ParseName(name)
	if !ok {
		return nil, badRequest("follow: give a partition such as orders-0")
	}
	return &tp, nil
}

// drawn returns the partition that the reader's page has now, or the zero value.
func (q *request) drawn() kafka.TopicPartition {
	name, _ := url.PathUnescape(q.Header.Get(followsHeader)) // a bad one names no partition
	tp, _ := overview.ParseName(name)
	return tp
}

// automaticChoice returns the partition with the most to show, or nil if there is none. Of two alike it prefers the one
// that is drawn, so that the reader can watch it to the end. worst is the one in the worst condition.
func automaticChoice(now sight, sample Sample, latest replay.Change, drawn, worst kafka.TopicPartition) *kafka.TopicPartition {
	row := func(tp kafka.TopicPartition) overview.Row {
		r, _ := now.Row(now.cluster, tp)
		return r
	}
	leaderless := func(tp kafka.TopicPartition) bool { return row(tp).Condition == overview.Leaderless }
	changed := latest.Focus(drawn)
	if len(latest.Choices) > 0 && leaderless(latest.Choices[0]) && !leaderless(changed) {
		changed = latest.Choices[0] // an outage must not hide behind an election that went well
	}
	own, all := row(drawn), sample.Emulated
	beforeHoldup := sample.Holdup.partitions == 0 || leaderless(changed)
	lags := len(all.Lags(all[own.Leader].Replica(drawn))) > 0
	paused := slices.ContainsFunc(own.Replicas, func(id kafka.BrokerID) bool { return id != own.Leader && all[id].Paused(drawn) })
	inChange := latest.Total == 0 || latest.Total > len(latest.Choices) || slices.Contains(latest.Choices, drawn)
	outage := row(worst).Condition.Level() == "error"
	for _, rule := range []struct {
		holds bool
		tp    kafka.TopicPartition
	}{
		{latest.Pressing && beforeHoldup, changed},
		{lags, drawn},
		{sample.Holdup.partitions > 0, sample.Holdup.first},
		{outage && own.Condition == row(worst).Condition, drawn},
		{outage, worst},
		{paused, drawn},
		{true, firstPaused(all)},
		{inChange, drawn},
		{true, changed},
		{true, drawn},
		{true, worst},
	} {
		if rule.holds && now.cluster.Partition(rule.tp) != nil {
			return &rule.tp
		}
	}
	return nil
}

// firstPaused returns a partition of a user's topic with a paused follower, or the zero value.
func firstPaused(all overview.Emulation) kafka.TopicPartition {
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if !all[id].CanResume() {
			continue
		}
		for _, p := range all[id].Snapshot.Partitions {
			if p.Fetching && !report.Internal(p.Partition.Topic) && all[id].Paused(p.Partition) {
				return p.Partition
			}
		}
	}
	return kafka.TopicPartition{}
}
