package actions

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// checkInterference fails if somebody else has undone what the story relies on. Doing it again would not restore the
// plot, since the leader, the ISR and the logs may have changed.
func (s *scene) checkInterference(ctx context.Context, v *session) error {
	if err := s.checkBrokers(ctx, v); err != nil {
		return err
	}
	if err := s.checkTopic(ctx, v); err != nil {
		return err
	}
	if s.producer != nil && s.producer != v.runner.producerOn(s.tp.Topic) {
		return errors.New("the producer was stopped or replaced from outside the story, which needs it; begin again")
	}
	return nil
}

func (s *scene) checkBrokers(ctx context.Context, v *session) error {
	healthy, err := v.Healthy(ctx)
	if err != nil {
		return err
	}
	for _, id := range []kafka.BrokerID{s.a, s.b, s.c} {
		down, err := v.isDown(ctx, id)
		killed := slices.Contains(s.killed, id)
		cutOff := id == s.a && s.cutOff.Load()
		impaired := cutOff || slices.Contains(s.paused, id)
		switch {
		case err != nil:
			return err
		case down && !killed:
			return fmt.Errorf("broker %d was stopped from outside the story, which needs it; begin again, and the story first gets three healthy brokers", id)
		case killed && !down:
			return fmt.Errorf("broker %d was started from outside the story, which needs it down; begin again", id)
		case impaired && slices.Contains(healthy, id):
			return fmt.Errorf("the fault of broker %d was ended from outside the story, which needs it; begin again", id)
		}
	}
	return nil
}

func (s *scene) checkTopic(ctx context.Context, v *session) error {
	if !s.created || s.deleted {
		return nil
	}
	// In this order, a deletion that ends between the two reads is noticed.
	marked, err := v.exists(ctx, zkpaths.DeleteTopicPath(s.tp.Topic))
	if err != nil {
		return err
	}
	there, err := v.exists(ctx, zkpaths.TopicPath(s.tp.Topic))
	if err != nil {
		return err
	}
	if marked || !there {
		return fmt.Errorf("the topic %s was deleted from outside the story, which needs it; begin again", s.tp.Topic)
	}
	return nil
}
