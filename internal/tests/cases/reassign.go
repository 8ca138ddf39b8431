package main

import (
	"cmp"
	"context"
	"errors"

	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// executeByZnode is "reassign execute --zookeeper".
func (p *player) executeByZnode(call toolCall) (toolAnswer, error) {
	err := startPlan(p.ctx, clusteradmin.ByZnode{Store: p.toolSession()}, call)
	answer := map[string]any{"accepted": err == nil}
	if large, ok := errors.AsType[*clusteradmin.PlanTooLargeError](err); ok {
		answer["suggested_pieces"] = large.Pieces
	}
	return toolAnswer{Result: answer, Err: err}, nil
}

// verifyPlan is "reassign verify --zookeeper".
func (p *player) verifyPlan(call toolCall) (toolAnswer, error) {
	moves, err := planfile.Parse("plan", []byte(call.Plan))
	if err != nil {
		return toolAnswer{Err: err}, nil
	}
	v, err := clusteradmin.VerifyMoves(p.ctx, clusteradmin.ByZnode{Store: p.toolSession()}, moves, false)
	found := map[string]string{}
	for _, r := range v.Results {
		found[r.Item] = r.Result
	}
	return toolAnswer{Result: found, Findings: v.Removed, Err: err}, nil
}

func startPlan(ctx context.Context, admin clusteradmin.Admin, call toolCall) error {
	moves, err := planfile.Parse("plan", []byte(call.Plan))
	if err != nil {
		return err
	}
	c, err := clusteradmin.PrepareMoves(ctx, admin, moves, false, cmp.Or(call.Throttle, clusteradmin.NoThrottle))
	if err == nil {
		_, err = c.Apply(ctx, admin)
	}
	return err
}

// throttleOnly sets the throttles of a plan whose request the case runner sends itself.
type throttleOnly struct{ clusteradmin.ByZnode }

func (throttleOnly) CheckMoves(context.Context, []zkpaths.Reassignment, clusteradmin.TopicIndex, bool) error {
	return nil
}

// StartMoves predicts the controller's answers, so that a refused plan leaves no throttles.
func (a throttleOnly) StartMoves(ctx context.Context, moves []zkpaths.Reassignment) ([]clusteradmin.Result, error) {
	topics, err := a.DescribeTopics(ctx, clusteradmin.TopicsOf(clusteradmin.PartitionsOf(moves)), false)
	if err != nil {
		return nil, err
	}
	live, err := clusteradmin.LiveBrokers(ctx, a)
	return clusteradmin.CheckEachMove(moves, clusteradmin.IndexTopics(topics), live, nil), err
}
