package rehearsal

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/loadable"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/internal/tools/internaltopic"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// Delete deletes topics.
type Delete struct {
	Topics   []string
	IfExists bool // skip those that do not exist
}

// Alter changes the configuration of topics and then adds partitions to them.
type Alter struct {
	Topics       []string
	Partitions   int32              // the new number; 0 keeps it
	Assignment   [][]kafka.BrokerID // of all partitions, old and new; optional
	SetConfig    map[string]string
	DeleteConfig []string
	MustHave     []string // keys of DeleteConfig whose absence is an error also through brokers
}

func (c Delete) rehearse(r *rehearsal) {
	names := slicesx.Filter(slicesx.SortedSet(c.Topics), func(name string) bool { return !c.IfExists || r.cluster.Topic(name) != nil })
	answers := r.deleteTopics(names)
	for _, name := range names {
		if !r.answered(name, answers[name]) {
			continue
		}
		r.failInternal(name, internaltopic.Protect(name, internaltopic.DeletionHarm))
		if _, code := r.zk.Tree.Exists(zkserver.Who{}, zkpaths.TopicPath(name)); code != zkserver.NoNode {
			r.fail("deletion-waits", name, "the deletion would not end: "+r.stuckDeletion(name).Why, "bring those brokers back, or move the replicas off them first")
		}
	}
}

// failInternal reports the refusal, if any, that the live command gives without --force.
func (r *rehearsal) failInternal(topic string, refusal error) {
	if refusal != nil {
		r.fail("internal-topic", topic, refusal.Error(), "")
	}
}

// deleteTopics asks for all deletions before the cluster settles, since the controller lists all topics after each round.
func (r *rehearsal) deleteTopics(names []string) map[string]events.RowError {
	answers := map[string]events.RowError{}
	var requested []events.TopicRef
	for _, name := range names {
		switch {
		case r.deleting(name):
			r.reportMarked(name)
		case !r.opts.ByZnode:
			requested = append(requested, events.TopicRef{Name: name})
		case r.cluster.Topic(name) == nil:
			answers[name] = events.RowError{Error: kafka.UnknownTopicOrPartition}
		case r.write(zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.DeleteTopicPath(name)}):
			if !r.opts.Settings.DeleteTopics {
				answers[name] = apierror.Row(kafka.TopicDeletionDisabled, "the controller would only remove the marker (delete.topic.enable)")
			}
		}
	}
	if len(requested) == 0 {
		r.settle()
		return answers
	}
	r.request("DeleteTopics", events.DeleteTopics{Topics: requested, Reply: func(rows []events.DeletedTopic) {
		for _, row := range rows {
			answers[row.Name] = row.RowError
		}
	}})
	return answers
}

// reportMarked reports a topic that is marked for deletion already.
func (r *rehearsal) reportMarked(name string) {
	r.warn("queued-for-deletion", name, "the topic is marked for deletion already", "")
	moving := slices.ContainsFunc(r.cluster.Topic(name).Partitions, func(p zkmeta.Partition) bool { return p.Reassigning() })
	if c := r.report.Controller; moving && c != nil && c.Registered {
		r.fail("deletion-waits", name, fmt.Sprintf("the topic is being reassigned; if broker %d runs Kafka's controller, neither the reassignment nor the deletion ends after a failover", c.ID), "run doctor")
	}
}

func (c Alter) rehearse(r *rehearsal) {
	for i, answer := range c.alter(r) {
		name := c.Topics[i]
		if !r.answered(name, answer) {
			continue
		}
		if c.Partitions != 0 {
			r.failInternal(name, internaltopic.Protect(name, internaltopic.GrowthHarm))
		}
		for _, p := range r.state().Topic(name).Partitions() {
			if !p.HasLeadership && r.cluster.Partition(p.TopicPartition) == nil {
				s := r.waitFor(p.TopicPartition, p.Assignment.Replicas)
				r.report.Stuck = append(r.report.Stuck, s)
				r.fail("never-completes", s.About, "the new partition would get no leader: "+s.Why, "start one of those brokers")
			}
		}
	}
}

// alter returns the answer for each topic. It takes each step for all topics before the next, since the controller
// lists all notifications whenever the cluster settles after a changed setting.
func (c Alter) alter(r *rehearsal) []events.RowError {
	answers := make([]events.RowError, len(c.Topics))
	forAccepted := func(step func(*statemachine.Topic) events.RowError) {
		for i, name := range c.Topics {
			switch t := r.state().Topic(name); {
			case answers[i].Error != kafka.NoError:
			case r.deleting(name):
				answers[i] = apierror.Row(kafka.InvalidTopicException, "the topic is marked for deletion")
			case t == nil:
				answers[i].Error = kafka.UnknownTopicOrPartition
			default:
				answers[i] = step(t)
			}
		}
	}
	configures := len(c.SetConfig)+len(c.DeleteConfig) > 0
	if configures && c.Partitions != 0 { // a refusal must not leave half of the change
		forAccepted(func(t *statemachine.Topic) events.RowError { return r.addPartitions(c.growth(t), true) })
	}
	forAccepted(func(t *statemachine.Topic) events.RowError {
		if !configures {
			return events.RowError{}
		}
		return apierror.RowOf(c.configure(r, t))
	})
	r.settle()
	if c.Partitions != 0 {
		forAccepted(func(t *statemachine.Topic) events.RowError { return r.addPartitions(c.growth(t), false) })
	}
	return answers
}

// growth returns the request for the new partitions of t.
func (c Alter) growth(t *statemachine.Topic) events.MorePartitions {
	return events.MorePartitions{Topic: t.Name, Count: c.Partitions, Assignment: c.Assignment[min(len(t.Partitions()), len(c.Assignment)):]}
}

// configure writes the znodes that both the tool and a broker would.
func (c Alter) configure(r *rehearsal, t *statemachine.Topic) error {
	spareBefore := map[*partition]int{}
	for _, p := range t.Partitions() {
		touched := r.touch(p.TopicPartition)
		spareBefore[touched] = r.spareReplicas(touched, len(touched.now.Target()))
	}
	return adminzk.AlterConfigs(r.ctx, r.admin, adminzk.TopicEdit(t.Name, func(have map[string]string) (map[string]string, error) {
		if why := kafka.CheckTieredTopicConfigs(c.SetConfig); why != "" {
			return nil, apierror.New(kafka.InvalidConfig, "%s", why)
		}
		config := map[string]string{}
		maps.Copy(config, have)
		maps.Copy(config, kafka.UnderstoodTopicConfigs(c.SetConfig))
		for _, key := range c.DeleteConfig {
			if _, ok := config[key]; !ok && (r.opts.ByZnode || slices.Contains(c.MustHave, key)) {
				return nil, apierror.New(kafka.InvalidConfig, "the topic has no %s to delete", key)
			}
			delete(config, key)
		}
		if why := loadable.WhyNot(r.answers.KafkaBrokers, have, config); why != "" {
			return nil, apierror.New(kafka.InvalidConfig, "%s", why)
		}
		r.configs[t.Name] = config
		r.failInternal(t.Name, internaltopic.ProtectRecords(t.Name, have, config))
		r.checkRetention(t, have, config)
		for p, spare := range spareBefore {
			r.checkSpare(p, spare)
		}
		return config, nil
	}))
}

func (r *rehearsal) addPartitions(req events.MorePartitions, validateOnly bool) (answer events.RowError) {
	if !r.opts.ByZnode {
		r.request("CreatePartitions", events.CreatePartitions{Topics: []events.MorePartitions{req}, ValidateOnly: validateOnly,
			Reply: func(rows []events.MorePartitionsResult) { answer = rows[0].RowError }})
		return answer
	}
	path := zkpaths.TopicPath(req.Topic)
	data, stat, _ := r.zk.Tree.GetData(zkserver.Who{}, path)
	topic, err := zkpaths.DecodeTopic(req.Topic, data)
	if err != nil {
		return apierror.RowOf(err)
	}
	planner := topicplan.Planner{Brokers: r.state().Brokers(), AllowUnknown: true}
	more, err := planner.MorePartitions(req, topic.Partitions)
	if err == nil && !validateOnly {
		topic.Partitions = append(topic.Partitions, more...)
		r.write(zkpaths.Write{Op: zkpaths.Set, Path: path, Data: zkpaths.EncodeTopic(topic), Version: stat.Version})
		r.settle()
	}
	return apierror.RowOf(err)
}
