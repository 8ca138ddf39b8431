package explain

import (
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Markers reports which of the sorted markers are refused or wait, and which have been taken away too late.
func (x *Explainer) Markers(names []string, deletionEnabled bool, forbiddenBy []kafka.BrokerID) {
	const fewMarkers = 16 // a suggestion costs a pass over all topics
	for _, name := range names {
		path := zkpaths.DeleteTopicPath(name)
		refuse := func(reason, remedy string) {
			x.problems.Report(problem.Warning("deletion refused", logrus.Fields{"topic": name}),
				problem.Problem{Subject: deletionWait + name, Outcome: problem.Refused, Reason: reason, Remedy: remedy, Path: path, Topic: name})
		}
		known := x.state.Topic(name) != nil
		switch {
		case !known && x.damage.TopicUnusable(name):
			x.damage.Block(path, "deletion", "the topic's znode cannot be read, so its replicas are not known; the marker waits", "repair the topic's znode")
		case known && deletionEnabled: // it is carried out, even if it had to wait for the topic's repair
			x.damage.Unblock(path, "deletion")
		case x.damage.Blocked(path, "deletion"): // it has waited, or cannot be removed, and that was reported
		case !known && len(names) <= fewMarkers:
			refuse("there is no such topic", checkName+x.SuggestTopic(name))
		case !known:
			refuse("there is no such topic", checkName)
		case !deletionEnabled && !x.state.Queued(name):
			reason, remedy := DeletionDisabled(forbiddenBy)
			refuse(reason, remedy+", and create the marker again")
		}
	}
	for _, name := range x.state.QueuedTopics() {
		x.missingMarker(name, names)
	}
}

// DeletionDisabled says why no topic is deleted. forbiddenBy is empty if the setting is the controller's own.
func DeletionDisabled(forbiddenBy []kafka.BrokerID) (reason, remedy string) {
	if len(forbiddenBy) == 0 {
		return "delete.topic.enable is false", "set delete.topic.enable=true, restart"
	}
	return "delete.topic.enable is false on " + humanize.Brokers(forbiddenBy),
		"restart each such broker with delete.topic.enable=true, or replace this controller if the broker is retired"
}

const checkName = "create the marker again with the right name"

// HeldMarkers reports markers that are left alone while held returns true.
func (x *Explainer) HeldMarkers(names []string, held func() bool) {
	const key = "held markers"
	if len(names) == 0 {
		x.problems.End(key)
		return
	}
	p := problem.Problem{
		Subject: deletionWait + humanize.List(names), Outcome: problem.Waits, Path: zkpaths.DeleteTopics,
		Reason: "no broker has said yet whether it allows deletions",
		Remedy: "give this controller the brokers' value of delete.topic.enable, or start a broker that reports it: " +
			"that takes Kafka 0.11 or later, and DescribeConfigs on the cluster",
	}
	x.problems.ReportWhile(key, problem.Warning("deletions wait", nil), p, held)
}

// missingMarker warns if a queued topic is not among the sorted markers.
func (x *Explainer) missingMarker(name string, markers []string) {
	if _, listed := slices.BinarySearch(markers, name); listed {
		if x.problems.AnyOpen() {
			x.problems.End("marker of " + name)
		}
		return
	}
	path := zkpaths.DeleteTopicPath(name)
	line := problem.Warning("removal of a deletion's marker ignored", logrus.Fields{"topic": name})
	p := problem.Problem{
		Subject: "removal of " + path, Outcome: problem.Ignored, Path: path, Topic: name,
		Reason: "the deletion has begun, and cannot be canceled",
		Remedy: "create the marker again, so that the next controller would finish the deletion too",
	}
	x.problems.ReportWhile("marker of "+name, line, p, func() bool { return x.state.Queued(name) })
}
