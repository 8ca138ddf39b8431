package controller

import (
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller/internal/problem"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// What the controller says about markers in /admin/delete_topics that start no deletion.

// tellUnusableMarkers tells which of the listed markers are refused or held, and which have been taken away too late.
func (c *Controller) tellUnusableMarkers(names []string) {
	if c.candidacy.holdDeletions {
		c.tellHeldMarkers(names)
		return
	}
	const fewMarkers = 16 // a suggestion costs a pass over all topics
	for _, name := range names {
		path := zkpaths.DeleteTopicPath(name)
		refuse := func(reason, remedy string) {
			c.problems.Report(problem.Warning("deletion refused", logrus.Fields{"topic": name}),
				Problem{Subject: deletionWait + name, Outcome: Refused, Reason: reason, Remedy: remedy, Path: path, Topic: name})
		}
		known := c.state.Topic(name) != nil
		switch {
		case !known && c.damage.TopicUnusable(name):
			c.damage.Block(path, "deletion", "the topic's znode cannot be read, so its replicas are not known; the marker waits", "repair the topic's znode")
		case c.damage.Blocked(path, "deletion"): // it has waited, or cannot be removed, and that was reported
		case !known && len(names) <= fewMarkers:
			refuse("there is no such topic", checkName+c.suggestTopic(name))
		case !known:
			refuse("there is no such topic", checkName)
		case !c.opts.DeleteTopics && !c.state.Queued(name):
			refuse("delete.topic.enable is false", "set delete.topic.enable=true, restart, and create the marker again")
		}
	}
	for _, name := range c.state.QueuedTopics() {
		c.tellMissingMarker(name, names)
	}
}

const checkName = "create the marker again with the right name"

func (c *Controller) tellHeldMarkers(names []string) {
	const key = "held markers"
	if len(names) == 0 {
		c.problems.End(key)
		return
	}
	c.problems.ReportWhile(key, problem.Warning("deletions wait", nil), Problem{Subject: deletionWait + humanize.List(names), Outcome: Waits, Path: zkpaths.DeleteTopics,
		Reason: "no broker has said yet whether it allows deletions", Remedy: "start a broker, and check that it answers this controller"},
		func() bool { return c.candidacy.holdDeletions })
}

// tellMissingMarker warns if a queued topic is not among the sorted markers.
func (c *Controller) tellMissingMarker(name string, markers []string) {
	if _, listed := slices.BinarySearch(markers, name); listed {
		if c.problems.AnyOpen() {
			c.problems.End("marker of " + name)
		}
		return
	}
	path := zkpaths.DeleteTopicPath(name)
	c.problems.ReportWhile("marker of "+name, problem.Warning("removal of a deletion's marker ignored", logrus.Fields{"topic": name}), Problem{Subject: "removal of " + path, Outcome: Ignored,
		Reason: "the deletion has begun, and cannot be canceled", Remedy: "create the marker again, so that the next controller would finish the deletion too", Path: path, Topic: name},
		func() bool { return c.state.Queued(name) })
}
