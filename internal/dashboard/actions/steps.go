package actions

import (
	"context"
	"fmt"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tools/zkshell"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// stage builds the plans of a story's steps, from the same parts as the actions.
type stage struct {
	*scene
	v *session
}

// The load of a story is slow enough to follow with the eye.
const (
	storyRate = 20
	storySize = 100
)

// create always sets min.insync.replicas, so that the brokers' default cannot change the plot.
func (s stage) create(minISR int, replicas ...kafka.BrokerID) *Plan {
	partitions := make([]zkpaths.PartitionAssignment, len(s.partitionNames()))
	for i := range partitions {
		partitions[i].Replicas = replicas
	}
	p := s.v.createPlan(s.tp.Topic, partitions, minISR)
	return &Plan{Commands: p.Commands, act: func(ctx context.Context, v *session) error {
		err := p.carryOut(ctx, v)
		s.created = err == nil
		return err
	}}
}

// load starts when the brokers know the topic, so that no record is refused for that.
func (s stage) load(acks string) *Plan {
	// A refusal then shows soon after the ISR has shrunk, and the retries still outlast the wait for that.
	ackTimeout := s.ShortLagTime() / 4
	p := s.v.loadPlan(Load{Topic: s.tp.Topic, Acks: acks, Rate: storyRate, Size: storySize}, ackTimeout)
	return &Plan{Commands: p.Commands, act: func(ctx context.Context, v *session) error {
		if err := s.await(ctx, v, view.led); err != nil {
			return err
		}
		err := p.carryOut(ctx, v)
		s.producer = v.runner.producerOn(s.tp.Topic)
		return err
	}}
}

func (s *scene) await(ctx context.Context, v *session, there func(view) bool) error {
	return poll(ctx, func() (bool, error) {
		if err := s.checkInterference(ctx, v); err != nil {
			return false, err
		}
		w, err := s.look(ctx, v)
		return err == nil && there(w), err
	})
}

// fault limits pause and resume to the story's topic. That keeps the usual lag time until a follower is paused.
func (s stage) fault(op string, id kafka.BrokerID) *Plan {
	r := brokers.FaultRequest{Broker: id, Op: op}
	if op == "pause" || op == "resume" {
		r.Partitions = s.partitionNames()
	}
	return &Plan{Commands: s.v.faultPlan(r).Commands, act: func(ctx context.Context, v *session) error {
		switch op {
		case "pause":
			for i := 0; i < len(r.Partitions) && !s.script.records; i++ {
				s.ShortenLagTime(kafka.TopicPartition{Topic: s.tp.Topic, Partition: int32(i)})
			}
			s.paused = append(s.paused, id)
		case "kill":
			s.killed = append(s.killed, id)
		case "cut-zookeeper", "mend":
			s.cutOff.Store(op != "mend")
		case "start":
			s.killed = kafka.Without(s.killed, []kafka.BrokerID{id})
			return v.revive(ctx, id)
		}
		s.before, _ = v.runner.loadOn(s.tp.Topic)
		err := v.fault(ctx, r)
		if err == nil && op == "resume" {
			s.paused = kafka.Without(s.paused, []kafka.BrokerID{id})
		}
		return err
	}}
}

// revive starts a broker, unless somebody else has done so. It does not wait for the session of a crashed one to time out.
func (v *session) revive(ctx context.Context, id kafka.BrokerID) error {
	if down, err := v.isDown(ctx, id); err != nil || !down {
		return err
	}
	stat, registered, err := adminzk.Stat(ctx, v.z, zkpaths.BrokerPath(id))
	if err != nil {
		return err
	}
	if registered {
		v.ExpireSession(stat.EphemeralOwner)
	}
	return v.fault(ctx, brokers.FaultRequest{Broker: id, Op: "start"})
}

func (s stage) move(target ...kafka.BrokerID) *Plan { return s.v.movePlan(s.tp, target) }

func (s stage) remove() *Plan {
	p := s.v.deletePlan(s.tp.Topic)
	return &Plan{Commands: p.Commands, act: func(ctx context.Context, v *session) error {
		s.deleted = true
		return p.carryOut(ctx, v)
	}}
}

// freeze stops the controller and hands it a request. Work that a watch announces would not do:
// the successor would finish it, and the old controller would find nothing left to write.
func (s stage) freeze() *Plan {
	return &Plan{act: func(ctx context.Context, v *session) (err error) {
		if _, s.frozenEpoch, err = v.controller(ctx); err != nil {
			return err
		}
		if s.frozen, err = v.Freeze(ctx); err != nil {
			return fmt.Errorf("freeze the controller: %w", err)
		}
		grow := events.MorePartitions{Topic: s.tp.Topic, Count: 2, Assignment: [][]kafka.BrokerID{{s.b, s.c, s.a}}}
		s.frozen.Put(events.CreatePartitions{Topics: []events.MorePartitions{grow},
			Reply: func(rows []events.MorePartitionsResult) { s.answer <- rows[0].Error }})
		return nil
	}}
}

func (s stage) depose() *Plan {
	return s.v.znodePlan(zkshell.Request{Op: zkpaths.Delete, Path: zkpaths.Controller})
}

func (s stage) thaw() *Plan {
	return &Plan{act: func(ctx context.Context, _ *session) error {
		s.frozen.Thaw()
		if !s.frozen.Resigned(ctx) {
			return fmt.Errorf("broker %d is still or again the controller; begin the story again", s.frozen.ID)
		}
		return nil
	}}
}
