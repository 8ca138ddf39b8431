package actions

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// callTimeout bounds one plan or action. A restart after a crash takes a session timeout.
const callTimeout = time.Minute

// visit is one short use of the running cluster, with a ZooKeeper session of its own.
type visit struct {
	cluster.Inside
	lab     *Lab
	session *zkstore.Session
	z       adminzk.Store // the session; in a preview, a notebook
}

// visit calls f once the cluster runs. Its context also ends with Close and after limit.
func (l *Lab) visit(ctx context.Context, limit time.Duration, f func(context.Context, *visit) error) error {
	if l.ctx.Err() != nil {
		return errClosed
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	in, err := cluster.Enter(ctx, l.cluster)
	if err != nil {
		return err
	}
	return l.withSession(ctx, in, f)
}

func (l *Lab) withSession(ctx context.Context, in cluster.Inside, f func(context.Context, *visit) error) error {
	session, end, err := in.Session(ctx)
	if err != nil {
		return fmt.Errorf("connect to ZooKeeper: %w", err)
	}
	defer end()
	return f(ctx, &visit{Inside: in, lab: l, session: session, z: session})
}

// guarded returns the store for requests to the controller, which a KRaft controller would ignore.
func (v *visit) guarded() adminzk.Guard { return adminzk.Guard{Store: v.z} }

func (v *visit) exists(ctx context.Context, path string) (bool, error) {
	_, ok, err := adminzk.Stat(ctx, v.z, path)
	return ok, err
}

// request creates a znode that asks the controller for something. If it exists, the error is busy.
func (v *visit) request(ctx context.Context, path string, data []byte, busy string) error {
	if there, err := v.exists(ctx, path); err != nil {
		return err
	} else if there { // a preview learns nothing from its write
		return errors.New(busy)
	}
	out, err := v.guarded().Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Create, Path: path, Data: data}})
	switch {
	case err != nil:
		return err
	case out[0].Code == zkpaths.NodeExists:
		return errors.New(busy)
	}
	return out[0].Error(path)
}

// topic reads the znode of a topic that exists, and returns its version too.
func (v *visit) topic(ctx context.Context, name string) (zkpaths.Topic, int32, error) {
	n, ok, err := adminzk.Get(ctx, v.z, zkpaths.TopicPath(name))
	if err != nil {
		return zkpaths.Topic{}, 0, err
	}
	if !ok {
		return zkpaths.Topic{}, 0, fmt.Errorf("there is no topic %s; create it first, or choose another", name)
	}
	t, err := zkpaths.DecodeTopic(name, n.Data)
	return t, n.Stat.Version, err
}

// usableTopic is like topic, but refuses one that is being deleted.
func (v *visit) usableTopic(ctx context.Context, name string) (zkpaths.Topic, int32, error) {
	if marked, err := v.exists(ctx, zkpaths.DeleteTopicPath(name)); err != nil {
		return zkpaths.Topic{}, 0, err
	} else if marked {
		return zkpaths.Topic{}, 0, fmt.Errorf("the topic %s is being deleted, which ends when all its brokers are up; choose another", name)
	}
	return v.topic(ctx, name)
}

// replicas returns the assignment of a partition of a usable topic.
func (v *visit) replicas(ctx context.Context, tp kafka.TopicPartition) (kafka.ReplicaAssignment, error) {
	t, _, err := v.usableTopic(ctx, tp.Topic)
	if err != nil {
		return kafka.ReplicaAssignment{}, err
	}
	for _, p := range t.Partitions {
		if p.Partition == tp.Partition {
			return p.ReplicaAssignment, nil
		}
	}
	return kafka.ReplicaAssignment{}, fmt.Errorf("there is no partition %s; give a number from 0 to %d", tp, len(t.Partitions)-1)
}

// leadership reads the state znode of a partition. Without one, it has no leader.
func (v *visit) leadership(ctx context.Context, tp kafka.TopicPartition) (l kafka.Leadership, err error) {
	l.Leader = kafka.NoLeader
	n, ok, err := adminzk.Get(ctx, v.z, zkpaths.PartitionStatePath(tp))
	if err != nil || !ok {
		return l, err
	}
	return zkpaths.DecodePartitionState(tp, n.Data, n.Stat.Version)
}

// controller returns who holds /controller, or kafka.NoController, and the controller epoch.
func (v *visit) controller(ctx context.Context) (id kafka.BrokerID, epoch int32, err error) {
	holder, ok, err := adminzk.Get(ctx, v.z, zkpaths.Controller)
	if err != nil || !ok {
		return kafka.NoController, 0, err
	}
	node, err := zkpaths.DecodeController(holder.Data)
	if err != nil {
		return kafka.NoController, 0, err
	}
	n, _, err := adminzk.Get(ctx, v.z, zkpaths.ControllerEpoch)
	if err == nil {
		epoch, err = zkpaths.DecodeEpoch(n.Data)
	}
	return node.Broker, epoch, err
}
