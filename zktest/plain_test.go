package zktest_test

import (
	"context"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// These tests run without the option Fixture.

func TestPlainClusterChecksCalls(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		_, err := c.Fault(ctx, zktest.FaultRequest{Broker: 1, Op: "kill", Partitions: []string{"one-0"}})
		wantError(t, err, "partitions does not apply to fault kill")
		_, err = c.Fault(ctx, zktest.FaultRequest{Broker: 1, Op: "pause", Partitions: []string{"one-1"}})
		wantError(t, err, "partition one-1 does not exist")
		_, err = c.AwaitLeader(ctx, "one", 1)
		wantError(t, err, "partition one-1 does not exist")
		wantError(t, c.AwaitISR(ctx, "one", 0, 7), "broker 7 does not exist")
		wantError(t, c.AwaitCommit(ctx, "g", "one", 0, -1), "no group can commit")
		wantError(t, c.CreateTopic(ctx, "wide", 1, 65537), "Kafka cannot count")

		check(t, c.Restart(ctx, 2))
		if p, _ := c.Partition("one", 0); len(p.ISR) != 3 {
			t.Errorf("after the restart, the ISR is %v", p.ISR)
		}
	}, zktest.Topic("one", 1, 3))
}

func TestPlainClusterWaitsBeyondItsLagTime(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		leader := c.Leader("one", 0)
		check(t, c.Pause(ctx, 3-leader))
		time.Sleep(time.Second) // so that no check of the ISR comes exactly at a fixture's limit
		written := make(chan error, 1)
		go func() { written <- produceOne(t.Context(), admin(t, c)) }()
		check(t, c.AwaitISR(t.Context(), "one", 0, leader))
		check(t, <-written)

		end := time.Now().Add(2 * time.Minute)
		check(t, c.Await(t.Context(), func() bool { return time.Now().After(end) }))
	}, zktest.Brokers(2), zktest.Topic("one", 1, 2))
}

// Without a deadline, such a wait would never end.
func TestCallsDoNotWaitForAClusterThatCannotSettle(t *testing.T) {
	for name, hinder := range map[string]func(*testing.T, *zktest.Cluster){
		"ZooKeeper hangs": func(_ *testing.T, c *zktest.Cluster) { c.ZooKeeper.Pause() },
		"another process is the controller": func(t *testing.T, c *zktest.Cluster) {
			conn, _ := connect(t, c.ZooKeeper, longSession, c.ZooKeeper.DialTimeout)
			other := zkpaths.EncodeController(zkpaths.ControllerNode{Version: 1, Broker: 77})
			_, err := conn.Multi(&zk.DeleteRequest{Path: zkpaths.Controller, Version: -1},
				&zk.CreateRequest{Path: zkpaths.Controller, Data: other, Acl: zk.WorldACL(zk.PermAll), Flags: zk.FlagEphemeral})
			check(t, err)
			time.Sleep(time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				hinder(t, c)
				check(t, c.Pause(ctx, 2))
				check(t, c.Kill(ctx, 1))
				_, err := c.AwaitLeader(ctx, "one", 0)
				check(t, err)
				check(t, ctx.Err())

				c.ZooKeeper.Resume()
				if time.Sleep(10 * time.Second); c.Registered(1) {
					t.Error("broker 1 is still registered")
				}
			}, zktest.Topic("one", 1, 3))
		})
	}
}
