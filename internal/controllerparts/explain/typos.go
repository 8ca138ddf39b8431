package explain

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/jsonerr"
	"github.com/zkcontroller/zkcontroller/internal/base/spelling"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// handWritten is the size up to which a znode is searched for mistakes. Tools write the larger ones.
const handWritten = 4 << 10

// NewPartitions warns of what is unusual about partitions that were just created from a topic's znode.
func (x *Explainer) NewPartitions(t *statemachine.Topic, ps []*statemachine.Partition) {
	x.Review(t.Name)
	path := zkpaths.TopicPath(t.Name)
	report := func(p *problem.Problem, reason, remedy string) {
		p.Outcome, p.Path, p.Topic, p.Reason, p.Remedy = cmp.Or(p.Outcome, problem.Accepted), path, t.Name, reason, remedy
		x.problems.Report(problem.Warning("new partitions look like a mistake", logrus.Fields{"topic": t.Name}), *p)
	}
	const recreate, reassign = "delete the topic and create it again", "change the replicas with " + zkpaths.ReassignPartitions
	if why := kafka.ValidTopicName(t.Name); why != "" && len(ps) > 0 {
		report(&problem.Problem{Subject: "topic " + t.Name, Outcome: problem.Ignored},
			"it is withheld from brokers, because "+why, recreate+" under another name")
	}
	if all := t.Partitions(); len(ps) > 0 && int(all[len(all)-1].Partition) != len(all)-1 {
		missing := int32(0)
		for all[missing].Partition == missing {
			missing++
		}
		report(&problem.Problem{Subject: "topic " + t.Name}, fmt.Sprintf("it lacks partition %d, and clients expect the numbers from 0 without a gap", missing),
			"add the missing partitions to "+path+", or "+recreate)
	}
	var repeating, incomplete []*statemachine.Partition
	var absent []kafka.BrokerID
	for _, p := range ps {
		if !p.HasLeadership {
			continue // see creationWait
		}
		before, repeats := len(absent), false
		for i, id := range p.Assignment.Replicas {
			repeats = repeats || slices.Contains(p.Assignment.Replicas[:i], id)
			if !x.state.Registered(id) {
				absent = append(absent, id)
			}
		}
		if repeats {
			repeating = append(repeating, p)
		}
		if len(absent) > before {
			incomplete = append(incomplete, p)
		}
	}
	if len(repeating) > 0 {
		report(problem.OfPartitions("", repeating, nil),
			"the replica list "+humanize.BrokerList(repeating[0].Assignment.Replicas)+" names a broker twice", reassign)
	}
	if len(incomplete) > 0 {
		p := problem.OfPartitions("", incomplete, absent)
		report(p, x.absence(p.Brokers), "start "+humanize.Brokers(p.Brokers)+"; if an id is wrong, "+reassign)
	}
}

// JSON warns if a part of a readable znode has no effect.
func (x *Explainer) JSON(path string, data []byte) {
	if p, odd := oddJSON(path, data); odd {
		x.problems.Report(problem.Warning(partUnread, nil), p)
	}
}

// Registration is JSON for a znode that is read again whenever any broker comes or goes.
func (x *Explainer) Registration(id kafka.BrokerID, data []byte) {
	path := zkpaths.BrokerPath(id)
	if p, odd := oddJSON(path, data); odd {
		x.problems.ReportWhile("JSON of "+path, problem.Warning(partUnread, nil), p, func() bool { return x.state.Registered(id) })
	} else {
		x.problems.End("JSON of " + path)
	}
}

const partUnread = "a part of a znode is ignored"

func oddJSON(path string, data []byte) (p problem.Problem, odd bool) {
	if len(data) > handWritten {
		return p, false
	}
	data = jsonerr.TrimMark(data)
	d := json.NewDecoder(bytes.NewReader(data))
	if key, ok := repeatedKey(d); ok {
		p = problem.At(path, problem.Ignored, fmt.Sprintf("the key %q comes twice, and only the last one counts", key),
			"check that the result is what you meant")
	} else if rest := bytes.TrimSpace(data[d.InputOffset():]); len(rest) > 0 {
		p = problem.At(path, problem.Ignored, fmt.Sprintf("the JSON ends before %.40q", rest), "check the brackets, and that the result is what you meant")
	}
	p.Subject = "a part of " + path
	return p, p.Reason != ""
}

// repeatedKey reads one value, and returns the first key that an object in it has twice.
func repeatedKey(d *json.Decoder) (key string, found bool) {
	token, _ := d.Token()
	opening, nested := token.(json.Delim)
	if !nested {
		return "", false
	}
	seen := map[string]bool{}
	for d.More() {
		if opening == '{' {
			token, _ := d.Token()
			key, _ := token.(string)
			if seen[key] {
				return key, true
			}
			seen[key] = true
		}
		at := d.InputOffset()
		if key, found := repeatedKey(d); found || d.InputOffset() == at {
			return key, found
		}
	}
	_, _ = d.Token() // the closing bracket
	return "", false
}

// Plan warns of the entries of the admin znode that a later one for the same partition replaces.
func (x *Explainer) Plan(data []byte) {
	x.JSON(zkpaths.ReassignPartitions, data)
	var plan struct{ Partitions []kafka.TopicPartition }
	if len(data) > handWritten || json.Unmarshal(jsonerr.TrimMark(data), &plan) != nil {
		return
	}
	count := map[kafka.TopicPartition]int{}
	for _, tp := range plan.Partitions {
		count[tp]++
		if count[tp] == 2 {
			x.problems.Report(problem.Warning("reassignment lists a partition twice", problem.Fields(tp)),
				problem.OfReassignment(tp, problem.Accepted, "the partition is listed more than once, and only the last entry counts",
					"if another partition was meant, ask for it in the next request"))
		}
	}
}

// RemedyOfUnusablePlan returns the remedy for an admin znode that the decoder has refused for this reason.
func RemedyOfUnusablePlan(reason string) string {
	const remedy = "correct it with set, or delete it; while it exists, no other request can be created"
	if strings.Contains(reason, `integer: "`) { // Kafka accepts that, so tools and examples have it
		return "write the number without quotes: " + remedy
	}
	return remedy
}

// SuggestTopic returns the end of a remedy that names the topic of which name may be a misspelling, or "".
func (x *Explainer) SuggestTopic(name string) string {
	if x.state.Topic(name) != nil {
		return ""
	}
	best, least := "", min(spelling.MaxEdits+1, len(name))
	for _, t := range x.state.Topics() {
		if d := spelling.Distance(name, t.Name); d < least {
			best, least = t.Name, d
		}
	}
	if best == "" {
		return ""
	}
	return "; the nearest topic is " + best
}

// Announcements warns of readable ISR change notifications that name less than they seem to.
func (x *Explainer) Announcements(all []isrnotify.Announcement, partitions int) {
	for _, a := range all {
		switch {
		case x.damage.Unusable(a.Path), IsProbe(a.Data):
		case partitions == 0:
			x.damage.ReportUnusable(a.Path, "lists no partitions", "create another notification that names them")
		default:
			x.JSON(a.Path, a.Data)
		}
	}
}

// UnknownAnnounced warns of an ISR change notification for a partition that does not exist. A leader may still
// announce a change of a topic that was just deleted.
func (x *Explainer) UnknownAnnounced(tp kafka.TopicPartition) {
	if !x.deleted[tp.Topic] {
		x.problems.Report(problem.Warning("ISR change notification ignored", problem.Fields(tp)), problem.Problem{
			Subject: "ISR change of " + tp.String(), Outcome: problem.Ignored,
			Reason: "there is no such partition", Remedy: "create another notification with the right name, unless the topic was just deleted",
			Path: zkpaths.ISRNotifications, Topic: tp.Topic, Partitions: []int32{tp.Partition}})
	}
}

// ChangedRack warns of a registration of which only the rack was changed in place.
func (x *Explainer) ChangedRack(known, written kafka.Broker) {
	if known.Rack != written.Rack && slices.Equal(known.Endpoints, written.Endpoints) && maps.Equal(known.Features, written.Features) {
		p := problem.At(zkpaths.BrokerPath(known.ID), problem.Ignored, "a rack is read only when its broker registers",
			"set broker.rack, and restart the broker")
		p.Subject = fmt.Sprintf("new rack of broker %d", known.ID)
		x.problems.Report(problem.Warning("edit of a broker's registration ignored", logrus.Fields{"broker": known.ID}), p)
	}
}
