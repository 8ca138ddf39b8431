package topicrestore

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/retention"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A broker ignores a state whose leader epoch or znode version is below one that it has seen. Brokers
// report the epoch but not the version, so that is estimated from the elections since the snapshot.
const (
	margin              = 1000
	versionsPerElection = 3
	maxElections        = 10_000 // each version costs a write
)

// Restore is the request to restore one topic.
type Restore struct {
	Topic    string
	Snapshot *zkmeta.Cluster
	Probe    brokermeta.Client
	Settings retention.Options
}

// plan is the outcome of one check of the cluster.
type plan struct {
	live       *zkmeta.Cluster
	views      views
	topic      zkpaths.Topic // without partitions
	partitions []partition
	config     zkpaths.Write // creates the settings, or checks that they are unchanged
	notes      []string
}

var refuse = errkind.Refused.Errorf

func (r *Restore) plan(ctx context.Context, z adminzk.Store) (*plan, error) {
	live, err := zkmeta.Read(ctx, z)
	if err != nil {
		return nil, err
	}
	old := r.Snapshot.Topic(r.Topic)
	if err := r.checkZnodes(live, old); err != nil {
		return nil, err
	}
	p := &plan{live: live, topic: zkpaths.Topic{Version: old.Payload.Version, ID: old.Payload.ID}}
	if phase.Of(live).OnlyEmptyNode() {
		p.notes = append(p.notes, zkpaths.Migration+" is empty, "+phase.EmptyNodeOrigin+". Delete it before a migration to KRaft:",
			"  "+report.Command(slices.Concat([]string{"zk", "delete", zkpaths.Migration}, r.Settings.Connect)...))
	}
	var epochs []int32
	if p.views, epochs, err = r.askBrokers(ctx, live, old); err != nil {
		return nil, err
	}
	down := map[kafka.BrokerID]bool{}
	for n, epoch := range epochs {
		part, err := p.views.choose(int32(n), epoch, !p.topic.ID.IsZero())
		if err != nil {
			return nil, refuse("no leader is safe for %s-%d: %v. As a last resort, %s", r.Topic, n, err, rebuild)
		}
		var was zkmeta.Value[kafka.Leadership]
		if saved := r.Snapshot.Partition(r.partition(n)); saved != nil {
			was = saved.State
		}
		if epoch < was.Payload.LeaderEpoch {
			return nil, refuse("the brokers know %s-%d at leader epoch %d, but the snapshot at %d, so they have missed an election or mean another topic; %s", r.Topic, n, epoch, was.Payload.LeaderEpoch, rebuild)
		}
		elections := epoch - was.Payload.LeaderEpoch
		if was.Stat.Czxid == 0 { // the snapshot has no versions
			elections = epoch
		}
		part.epoch, part.version = epoch+margin, was.Stat.Version+margin+versionsPerElection*min(elections, maxElections)
		p.partitions = append(p.partitions, part)
		for _, id := range part.replicas {
			if p.views[id] == nil {
				down[id] = true
			}
		}
	}
	if len(down) > 0 {
		p.notes = append(p.notes, "Down, and out of the ISRs until started: "+humanize.Brokers(slices.Sorted(maps.Keys(down)))+".")
	}
	return p, r.planConfig(ctx, z, p, old.Config)
}

func (r *Restore) partition(n int) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: r.Topic, Partition: int32(n)}
}

func (r *Restore) checkZnodes(live *zkmeta.Cluster, old *zkmeta.Topic) error {
	migration, present := phase.Of(live), live.Topic(r.Topic)
	inMetrics := func(name string) string { return strings.ReplaceAll(name, ".", "_") }
	twin := slices.IndexFunc(live.Topics, func(t zkmeta.Topic) bool { return t.Name != r.Topic && inMetrics(t.Name) == inMetrics(r.Topic) })
	switch {
	case live.ClusterID.Status != zkmeta.Present || live.ControllerEpoch.Status != zkmeta.Present:
		return refuse(`/cluster/id or /controller_epoch is missing or unreadable, so more than a topic may be lost; run "doctor"`)
	case r.Snapshot.ClusterID.Payload != live.ClusterID.Payload:
		return refuse("the snapshot is of the cluster %q, but this one is %q; check --from and --zookeeper", r.Snapshot.ClusterID.Payload, live.ClusterID.Payload)
	case migration.Phase != phase.None && !migration.OnlyEmptyNode():
		return refuse("a migration to KRaft has begun (%s); roll it back first", migration.Describe())
	case old == nil || old.Status != zkmeta.Present || old.Deleting || len(old.Partitions) == 0:
		return refuse("the snapshot has no usable topic %s; check the name, or use a snapshot from before the loss", r.Topic)
	case slices.Contains(live.Children[zkpaths.DeleteTopics], r.Topic):
		return refuse(`%s exists, so the controller would delete the restored topic; if that is not wanted, remove it with "zk delete"`, zkpaths.DeleteTopicPath(r.Topic))
	// A topic with the same id and no partitions is the claim of a restore that has not finished.
	case present != nil && (present.Status != zkmeta.Present || present.Payload.ID != old.Payload.ID || len(present.Partitions) > 0):
		remedy := `"doctor" shows whether it works`
		if live.UnderRun() {
			remedy = `if this command has just restored it, finish by starting another "run" with --take-over; otherwise ` + remedy
		}
		return refuse("a topic %s exists, and is never overwritten; %s", r.Topic, remedy)
	case twin >= 0:
		return refuse("topic %s has taken the name, since '.' and '_' count as the same; delete that topic first", live.Topics[twin].Name)
	}
	return nil
}
