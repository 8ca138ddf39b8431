package main

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/znodes"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func (a byZnode) checkHealth(ctx context.Context, broker kafka.BrokerID) error {
	if _, ok, err := znodes.Get(ctx, a.z, zkpaths.Controller); !ok {
		return cmp.Or(err, errNoController)
	}
	return checkRegistered(ctx, a, broker)
}

// status reads the cluster once. Unreadable znodes are listed in Problems.
func (a byZnode) status(ctx context.Context) (*status, error) {
	s := newStatus()
	s.Deletions, s.Elections, s.Notifications, s.Reassignments = []string{}, []string{}, map[string]int{}, []ongoing{}
	if err := s.readController(ctx, a.z); err != nil {
		return nil, err
	}
	brokers, problems, err := znodes.Brokers(ctx, a.z)
	if err != nil {
		return nil, err
	}
	s.Problems = append(s.Problems, problems...)
	for _, b := range brokers {
		v := statusBroker{ID: b.ID, Epoch: b.Epoch, Rack: b.Rack, Endpoints: []string{}}
		for _, e := range b.Endpoints {
			v.Endpoints = append(v.Endpoints, e.Listener+"://"+net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
		}
		s.Brokers = append(s.Brokers, v)
	}
	topics, err := a.describe(ctx, nil, true)
	if err != nil {
		return nil, err
	}
	for _, t := range topics {
		s.add(t)
	}
	return s, s.readPending(ctx, a.z, topics)
}

func (s *status) readController(ctx context.Context, z znodes.Store) error {
	n, ok, err := znodes.Get(ctx, z, zkpaths.Controller)
	if err != nil {
		return err
	}
	if ok {
		if c, err := zkpaths.DecodeController(n.Data); err != nil {
			s.Problems = append(s.Problems, err.Error())
		} else {
			s.Controller = &statusController{ID: c.Broker, Since: time.UnixMilli(n.Stat.Mtime).UTC()}
		}
	}
	n, ok, err = znodes.Get(ctx, z, zkpaths.ControllerEpoch)
	if err != nil {
		return err
	}
	if ok {
		if epoch, err := zkpaths.DecodeEpoch(n.Data); err != nil {
			s.Problems = append(s.Problems, err.Error())
		} else {
			s.Epoch = &epoch
		}
	}
	return nil
}

func (s *status) readPending(ctx context.Context, z znodes.Store, topics []topicView) error {
	wanted, err := wantedMoves(ctx, z)
	if err := s.problem(err); err != nil {
		return err
	}
	s.Reassignments = append(s.Reassignments, joinOngoing(topics, wanted)...)
	marks, err := znodes.Children(ctx, z, zkpaths.DeleteTopics)
	if err != nil {
		return err
	}
	s.Deletions = append(s.Deletions, marks...)
	n, ok, err := znodes.Get(ctx, z, zkpaths.PreferredElection)
	if err != nil {
		return err
	}
	if ok {
		tps, err := zkpaths.DecodePreferredElection(n.Data)
		if err := s.problem(err); err != nil {
			return err
		}
		for _, tp := range tps {
			s.Elections = append(s.Elections, tp.String())
		}
	}
	for _, path := range []string{zkpaths.ISRNotifications, zkpaths.LogDirNotifications} {
		names, err := znodes.Children(ctx, z, path)
		if err != nil {
			return err
		}
		s.Notifications[strings.TrimPrefix(path, "/")] = len(names)
	}
	return nil
}

// problem adds a payload error to Problems and returns any other error.
func (s *status) problem(err error) error {
	if p, ok := errors.AsType[*zkpaths.PayloadError](err); ok {
		s.Problems = append(s.Problems, p.Error())
		return nil
	}
	return err
}
