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
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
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

// coordinatorTopics says what Kafka keeps in its own topics. It finds an entry by
// a hash modulo the number of partitions.
var coordinatorTopics = map[string]string{kafka.OffsetsTopic: "committed offsets", "__transaction_state": "transaction states"}

func (c Delete) rehearse(r *rehearsal) {
	for _, name := range slicesx.SortedSet(c.Topics) {
		if c.IfExists && r.cluster.Topic(name) == nil || !r.answered(name, r.deleteTopic(name)) {
			continue
		}
		if holds := coordinatorTopics[name]; holds != "" {
			r.fail("internal-topic", name, "all "+holds+" would be lost", "")
		}
		if _, code := r.zk.Tree.Exists(zkserver.Who{}, zkpaths.TopicPath(name)); code != zkserver.NoNode {
			r.fail("deletion-waits", name, "the deletion would not end: "+r.stuckDeletion(name).Why, "bring those brokers back, or move the replicas off them first")
		}
	}
}

func (r *rehearsal) deleteTopic(name string) (answer events.RowError) {
	switch {
	case r.deleting(name):
		r.warn("queued-for-deletion", name, "the topic is marked for deletion already", "")
		moving := slices.ContainsFunc(r.cluster.Topic(name).Partitions, func(p zkmeta.Partition) bool { return p.Reassigning() })
		if c := r.report.Controller; moving && c != nil && c.Registered {
			r.fail("deletion-waits", name, fmt.Sprintf("the topic is being reassigned; if broker %d runs Kafka's controller, neither the reassignment nor the deletion ends after a failover", c.ID), "run doctor")
		}
	case !r.opts.ByZnode:
		r.request("DeleteTopics", events.DeleteTopics{Topics: []events.TopicRef{{Name: name}},
			Reply: func(rows []events.DeletedTopic) { answer = rows[0].RowError }})
	case r.cluster.Topic(name) == nil:
		answer.Error = kafka.UnknownTopicOrPartition
	case r.write(zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.DeleteTopicPath(name)}):
		r.settle()
		if !r.opts.Settings.DeleteTopics {
			answer = apierror.Row(kafka.TopicDeletionDisabled, "the controller would only remove the marker (delete.topic.enable)")
		}
	}
	return answer
}

func (c Alter) rehearse(r *rehearsal) {
	for _, name := range c.Topics {
		if !r.answered(name, c.alter(r, name)) {
			continue
		}
		if holds := coordinatorTopics[name]; holds != "" && c.Partitions != 0 {
			r.fail("internal-topic", name, "brokers would look for "+holds+" in the wrong partitions after their next restart", "")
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

func (c Alter) alter(r *rehearsal, name string) (answer events.RowError) {
	t := r.state().Topic(name)
	switch {
	case r.deleting(name):
		return apierror.Row(kafka.InvalidTopicException, "the topic is marked for deletion")
	case t == nil:
		return events.RowError{Error: kafka.UnknownTopicOrPartition}
	}
	req := events.MorePartitions{Topic: name, Count: c.Partitions, Assignment: c.Assignment[min(len(t.Partitions()), len(c.Assignment)):]}
	if len(c.SetConfig)+len(c.DeleteConfig) > 0 {
		if c.Partitions != 0 { // a refusal must not leave half of the change
			answer = r.addPartitions(req, true)
		}
		if answer.Error == kafka.NoError {
			answer = apierror.RowOf(c.configure(r, t))
		}
	}
	if answer.Error == kafka.NoError && c.Partitions != 0 {
		answer = r.addPartitions(req, false)
	}
	return answer
}

// configure writes the znodes that both the tool and a broker would.
func (c Alter) configure(r *rehearsal, t *statemachine.Topic) error {
	spareBefore := map[*partition]int{}
	for _, p := range t.Partitions() {
		touched := r.touch(p.TopicPartition)
		spareBefore[touched] = r.spareReplicas(touched, len(touched.now.Target()))
	}
	defer r.settle()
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
		r.configs[t.Name] = config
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
