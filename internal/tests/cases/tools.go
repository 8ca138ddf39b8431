package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// toolCall has the arguments of an admin command in a case.
type toolCall struct {
	Plan, Connect string
	Cancel        []kafka.TopicPartition
	StopBroker    *kafka.BrokerID
	Throttle      int64 // bytes a second; 0 is none

	// For "generate": the topics to move (nil is all), and the brokers to move them to.
	Topics      []string
	Brokers     []kafka.BrokerID
	IgnoreRacks bool
}

// toolAnswer is the outcome of a command. Findings and Err are matched like log lines,
// Reported by name, severity and object.
type toolAnswer struct {
	Result   any
	Findings []string
	Reported []report.Finding
	Err      error
}

// toolStep runs an operator's command.
func toolStep(p *player, s *Step) error {
	switch s.Cmd {
	case "create-topic":
		return createTopic(p, s)
	case "add-partitions":
		return addPartitions(p, s)
	case "execute":
		return executePlan(p, s)
	case "doctor":
		return p.runTool(s, p.doctor)
	case "rehearse":
		return p.runTool(s, p.rehearse)
	case "generate":
		return p.runTool(s, p.generate)
	case "execute-via-znode":
		return p.runTool(s, p.executeByZnode)
	case "verify":
		return p.runTool(s, p.verifyPlan)
	}
	return fmt.Errorf("unknown command %q", s.Cmd)
}

func (p *player) runTool(s *Step, tool func(toolCall) (toolAnswer, error)) error {
	call := toolCall{Plan: s.Plan, Connect: s.Connect}
	call.Topics, call.Brokers, call.IgnoreRacks = s.Topics, brokerIDs(s.Brokers), s.RackAware != nil && !*s.RackAware
	call.StopBroker, call.Throttle = (*kafka.BrokerID)(s.StopBroker), s.Throttle
	if g := s.GeneratePlan; g != nil {
		var err error
		if call.Plan, err = p.generatePlan(g); err != nil {
			return err
		}
	}
	var err error
	if call.Cancel, err = parsePartitions(s.Cancel); err != nil {
		return err
	}
	got, err := tool(call)
	if err != nil {
		return err
	}
	// A result also has the last result of every command so far, under its name.
	result := fieldsOfResult(got.Result)
	p.byTool[s.Cmd] = maps.Clone(result)
	maps.Copy(result, p.byTool)
	p.results, p.findings = append(p.results, result), append(p.findings, got.Reported...)
	for _, f := range got.Findings {
		p.problems = append(p.problems, problem{logrus.WarnLevel, f})
	}
	if got.Err != nil {
		p.problems = append(p.problems, problem{logrus.ErrorLevel, got.Err.Error()})
	}
	return nil
}

// fieldsOfResult returns the JSON fields of a result; none if it is not an object.
func fieldsOfResult(result any) map[string]any {
	if fields, ok := jsonValue(result).(map[string]any); ok {
		return fields
	}
	return map[string]any{}
}

// generatePlan creates topics with one replica and returns a plan that moves them.
func (p *player) generatePlan(g *generated) (string, error) {
	var moves []zkpaths.Reassignment
	for i := range g.Topics {
		name := strings.ReplaceAll(g.TopicName, "{i}", strconv.Itoa(i))
		t := zkpaths.Topic{}
		for n := range g.PartitionsEach {
			tp := kafka.TopicPartition{Topic: name, Partition: n}
			moves = append(moves, zkpaths.Reassignment{Partition: tp, Replicas: brokerIDs(g.Replicas)})
			t.Partitions = append(t.Partitions, zkpaths.PartitionAssignment{Partition: n, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1}}})
		}
		if err := p.w.ZK.Seed(zkserver.Saved{Path: zkpaths.TopicPath(name), Data: zkpaths.EncodeTopic(t)}); err != nil {
			return "", err
		}
	}
	return string(zkpaths.EncodeReassignments(moves)), nil
}

// ensureController elects a controller if none is active.
func (p *player) ensureController() error {
	if p.active() != nil {
		return nil
	}
	if len(p.c.Given.Brokers) == 0 {
		return fmt.Errorf("the case has no broker to elect")
	}
	id := p.c.Given.Brokers[0].ID
	if err := elect(p, &Step{Broker: &id}); err != nil {
		return err
	}
	p.settle()
	if p.active() == nil {
		return fmt.Errorf("broker %d was not elected", id)
	}
	return nil
}

// assignment returns the explicit and generated replica assignment of a tool step.
func (s *Step) assignment() map[int32][]kafka.BrokerID {
	out := map[int32][]kafka.BrokerID{}
	for n, ids := range s.Assignment {
		out[n] = brokerIDs(ids)
	}
	if g := s.GenerateAssignment; g != nil {
		for n := range g.Partitions {
			out[n] = brokerIDs(g.Replicas)
		}
	}
	return out
}

func createTopic(p *player, s *Step) error {
	if err := p.ensureController(); err != nil {
		return err
	}
	t := events.NewTopic{Name: s.Topic, Partitions: -1, ReplicationFactor: -1, Assignment: s.assignment()}
	p.active().Put(events.CreateTopics{Topics: []events.NewTopic{t}, Reply: func(rows []events.NewTopicResult) {
		p.addAnswer(s.Topic, rows[0].RowError)
	}})
	return nil
}

// executePlan asks the controller for the moves of a plan. A throttle is set before that.
func executePlan(p *player, s *Step) error {
	if err := p.ensureController(); err != nil {
		return err
	}
	plan := s.Plan
	if s.GeneratePlan != nil {
		var err error
		if plan, err = p.generatePlan(s.GeneratePlan); err != nil {
			return err
		}
	}
	moves, err := zkpaths.DecodeReassignments([]byte(plan), false)
	if err != nil {
		p.results = append(p.results, map[string]any{"accepted": false})
		p.problems = append(p.problems, problem{logrus.ErrorLevel, "plan: " + err.Error()})
		return nil
	}
	if s.Throttle > 0 {
		admin := throttleOnly{clusteradmin.ByZnode{Store: p.toolSession()}}
		if err := startPlan(p.ctx, admin, toolCall{Plan: plan, Throttle: s.Throttle}); err != nil {
			p.problems = append(p.problems, problem{logrus.ErrorLevel, err.Error()})
		}
	}
	ev := events.AlterReassignments{}
	for _, m := range moves {
		ev.Partitions = append(ev.Partitions, events.ReassignmentRow{Partition: m.Partition, Target: m.Replicas})
	}
	ev.Reply = func(top kafka.ErrorCode, rows []events.RowError) {
		accepted := top == kafka.NoError
		if !accepted {
			p.problems = append(p.problems, problem{logrus.ErrorLevel, "plan: " + top.String()})
		}
		for i, r := range rows {
			if r.Error != kafka.NoError {
				accepted = false
				p.problems = append(p.problems, problem{logrus.ErrorLevel, fmt.Sprintf("%s: %s: %s", moves[i].Partition, r.Error, r.Message)})
			}
		}
		p.results = append(p.results, map[string]any{"accepted": accepted})
	}
	p.active().Put(ev)
	return nil
}

// addAnswer adds what a command printed.
func (p *player) addAnswer(about string, e events.RowError) {
	p.results = append(p.results, map[string]any{"error": e.Error.String()})
	if e.Error != kafka.NoError {
		p.problems = append(p.problems, problem{logrus.ErrorLevel, fmt.Sprintf("%s: %s: %s", about, e.Error, e.Message)})
	}
}

func addPartitions(p *player, s *Step) error {
	if err := p.ensureController(); err != nil {
		return err
	}
	more := events.MorePartitions{Topic: s.Topic, Count: int32(s.Count)}
	var count int32
	if json.Unmarshal(s.Partitions, &count) == nil && count > 0 {
		more.Count = count
	}
	if len(s.Assignment) > 0 {
		keys := slices.Sorted(maps.Keys(s.Assignment))
		for _, n := range keys {
			more.Assignment = append(more.Assignment, brokerIDs(s.Assignment[n]))
		}
		if more.Count == 0 {
			more.Count = keys[len(keys)-1] + 1
		}
	}
	p.active().Put(events.CreatePartitions{Topics: []events.MorePartitions{more}, Reply: func(rows []events.MorePartitionsResult) {
		p.addAnswer(s.Topic, rows[0].RowError)
	}})
	return nil
}

func unquote(raw json.RawMessage, s *string) error {
	if err := json.Unmarshal(raw, s); err != nil {
		return fmt.Errorf("%.40s is not text", raw)
	}
	return nil
}
