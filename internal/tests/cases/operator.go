package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// doctor examines the case's tree. Every server of the connect string stands for
// the case's ZooKeeper; none is dialed.
func (p *player) doctor(call toolCall) (toolAnswer, error) {
	r := doctor.CheckConnect(call.Connect, nil)
	if r == nil {
		servers, chroot, err := zkstore.ParseConnect(cmp.Or(call.Connect, "localhost"))
		if err != nil {
			return toolAnswer{Result: doctor.Unread(report.Source{}, report.Usage), Err: err}, nil
		}
		source := report.Source{Kind: "zookeeper", Address: strings.Join(servers, ","), Chroot: chroot}
		if r, err = doctor.Check(p.ctx, p.toolSession(), doctor.Options{Source: source}); err != nil {
			return toolAnswer{}, err
		}
	}
	result := fieldsOfResult(r)
	for id, n := range r.UnderReplicatedBecauseOf {
		result[fmt.Sprint("under_replicated_because_of_", id)] = n
	}
	return toolAnswer{Result: result, Reported: r.Findings}, nil
}

// rehearse carries out a plan, a cancellation or a shutdown on a copy of the case's tree.
func (p *player) rehearse(call toolCall) (toolAnswer, error) {
	o := rehearsal.Options{Settings: p.c.settings(), Throttle: call.Throttle}
	var changes []rehearsal.Change
	if call.Plan != "" {
		var change rehearsal.Reassign
		change.Moves, o.LogDirs, o.Findings = planfile.Check("plan", []byte(call.Plan))
		changes = append(changes, change)
	}
	if len(call.Cancel) > 0 {
		changes = append(changes, rehearsal.Cancel{Partitions: call.Cancel})
	}
	if call.StopBroker != nil {
		changes = append(changes, rehearsal.Stop{Brokers: []kafka.BrokerID{*call.StopBroker}})
	}
	if len(changes) != 1 {
		return toolAnswer{}, errors.New("rehearse needs exactly one of plan, cancel and stop_broker")
	}
	tree, err := zkmeta.Copy(p.ctx, p.toolSession(), zkmeta.KafkaRoots())
	if err != nil {
		return toolAnswer{}, err
	}
	r, err := rehearsal.Run(p.ctx, tree, changes[0], o)
	if err != nil {
		return toolAnswer{}, err
	}
	result := fieldsOfResult(r)
	for partition, move := range r.Moves {
		result[partition] = move
	}
	return toolAnswer{Result: result, Reported: r.Findings}, nil
}

// generate proposes a plan for the case's tree.
func (p *player) generate(call toolCall) (toolAnswer, error) {
	c, err := zkmeta.Read(p.ctx, p.toolSession())
	if err != nil {
		return toolAnswer{}, err
	}
	goals := reassignplan.Goals{Topics: call.Topics, IgnoreRacks: call.IgnoreRacks, Conditions: reassignplan.Conditions{Settings: p.c.settings(), Throttle: call.Throttle}}
	if len(call.Brokers) > 0 {
		goals.Brokers = call.Brokers
	}
	r, err := reassignplan.Generate(p.ctx, c, goals)
	if err != nil {
		return toolAnswer{}, err
	}
	return toolAnswer{Result: r, Reported: r.Findings}, nil
}

// settings returns the case's configuration for a rehearsal.
func (c *Case) settings() rehearsal.Settings {
	s, o := rehearsal.DefaultSettings(), c.options()
	s.Version, s.UncleanElection, s.DeleteTopics = o.Version, o.UncleanElection, o.DeleteTopics
	return s
}
