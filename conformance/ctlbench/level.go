package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// level.go: warming a controller with the workload itself (-level). Re-elections alone would leave
// a JVM's code for elections, reassignments and deletions uncompiled.

const (
	levelWindow  = 4    // runs whose median is compared with that of the runs before them
	levelGain    = 0.05 // times have leveled off when a window gains less than this
	maxWarmRuns  = 40
	measuredRuns = 3
)

// leveledOff reports whether the latest times have stopped falling.
func leveledOff(times []float64) bool {
	if len(times) < 2*levelWindow {
		return false
	}
	latest := slices.Clone(times[len(times)-2*levelWindow:])
	return median(latest[levelWindow:]) >= (1-levelGain)*median(latest[:levelWindow])
}

// judgeWhenLevel repeats the workload until its times level off, and then reports the median of further runs.
// The runs that ended the warm-up do not count, because they were selected for being slow.
func (r *Rig) judgeWhenLevel(res *Result) error {
	var measured []*Span
	for {
		if err := r.judge(res); err != nil || len(res.Why) > 0 {
			return err
		}
		switch {
		case leveledOff(res.WarmMs):
			measured = append(measured, res.Run)
		case len(res.WarmMs) == maxWarmRuns:
			return fmt.Errorf("the times still fall after %d runs", maxWarmRuns)
		default:
			res.WarmMs = append(res.WarmMs, res.Run.WallMs)
		}
		if len(measured) == measuredRuns {
			break
		}
		if err := r.undoWorkload(); err != nil {
			return fmt.Errorf("undoing the workload: %w", err)
		}
	}
	slices.SortFunc(measured, func(a, b *Span) int { return cmp.Compare(a.WallMs, b.WallMs) })
	res.Run = measured[measuredRuns/2]
	r.logf("%s: %.0f ms, after a warm-up of %.0f", res.Controller, res.Run.WallMs, res.WarmMs)
	return nil
}

// undoWorkload brings back the first topics and brokers, and keeps the controller's process. Meanwhile /controller
// names another broker, so the controller sees none of it, and loads everything when it is elected again.
func (r *Rig) undoWorkload() error {
	if r.wl.isFailover() {
		return nil
	}
	r.sinks.phase.Store(newPhase(r.w))
	r.watched("/controller")
	other := fmt.Appendf(nil, `{"version":2,"brokerid":1,"timestamp":"%d","kraftControllerEpoch":-1}`, time.Now().UnixMilli())
	if _, err := r.z.Set("/controller", other, -1); err != nil {
		return err
	}
	r.watched("/controller") // it has read the change, and resigns before its next event
	if err := r.restoreTopics(); err != nil {
		return err
	}
	if r.isKafka && r.w.topic(0).Absent {
		if err := r.announceDeletion(); err != nil {
			return err
		}
	}
	if r.dead != 0 {
		if err := r.sinks.all[r.dead].start(); err != nil {
			return err
		}
		r.dead = 0
	}
	return r.reelect()
}

// announceDeletion takes the topics out of the metadata of Kafka's broker, which would refuse to create them again.
func (r *Rig) announceDeletion() error {
	const leaderDuringDelete = -2
	req := &kmsg.UpdateMetadataRequest{Version: 6, ControllerID: 1, ControllerEpoch: int32(r.ctlEpoch()), BrokerEpoch: -1}
	for _, t := range r.w.Topics {
		topic := kmsg.UpdateMetadataRequestTopicState{Topic: t.Name}
		for p := range int32(t.N) {
			topic.PartitionStates = append(topic.PartitionStates, kmsg.UpdateMetadataRequestTopicPartition{Partition: p, Leader: leaderDuringDelete})
		}
		req.TopicStates = append(req.TopicStates, topic)
	}
	resp, err := r.admin().Do(req)
	if err != nil {
		return err
	}
	if code := resp.(*kmsg.UpdateMetadataResponse).ErrorCode; code != 0 {
		return fmt.Errorf("UpdateMetadata: error %d", code)
	}
	return nil
}

func (r *Rig) restoreTopics() error {
	topics, err := r.z.childrenOfAll([]string{"/brokers/topics", "/config/topics"})
	if err != nil {
		return err
	}
	hasNotes, _, err := r.z.Exists(deletionNotes, false)
	if hasNotes {
		topics = append(topics, deletionNotes)
	}
	if err = errors.Join(err, r.z.deleteTrees(topics)); err != nil {
		return err
	}
	copy(r.w.Leader, r.wl.build(r.scale).Leader) // W8 changes them
	return r.w.fillTopics(r.z)
}
