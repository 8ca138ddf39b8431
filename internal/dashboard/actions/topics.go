package actions

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/internaltopic"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// These keep a topic within one znode, and its assignment within one argument of a command.
const (
	maxPartitions = 10_000
	maxReplicas   = 30_000
)

var errNoDeletion = errors.New("this cluster deletes no topics; start dev without delete.topic.enable=false")

// liveBrokers fails if there is none, since new replicas need one.
func (v *session) liveBrokers(ctx context.Context) ([]kafka.Broker, error) {
	live, _, err := adminzk.Brokers(ctx, v.z)
	if err == nil && len(live) == 0 {
		err = errors.New("all brokers are down; start one first")
	}
	return live, err
}

func (v *session) planCreate(ctx context.Context, f *form) (*Plan, error) {
	live, err := v.liveBrokers(ctx)
	if err != nil {
		return nil, err
	}
	name, partitions := f.topic(), f.number("partitions", 1, maxPartitions)
	replication := f.numberOr("replication", 1, len(v.BrokerIDs()), min(3, len(live)))
	minISR := f.numberOr("min_isr", 1, replication, 0)
	if replication > len(live) {
		f.fail("replication", "%d replicas need as many live brokers; start one, or give at most %d", replication, len(live))
	}
	if partitions*replication > maxReplicas {
		f.fail("partitions", "give at most %d with %d replicas each", maxReplicas/replication, replication)
	}
	if f.err != nil {
		return nil, f.err
	}
	if err := internaltopic.ProtectNew(name, nil); err != nil { // the form has no cleanup policy
		return nil, fmt.Errorf("%w; the brokers create it on first use, so choose another name", err)
	}
	// The name picks the first broker: topics still spread, and two plans are the same.
	byName := func(n int) int { return int(crc32.ChecksumIEEE([]byte(name))>>1) % n }
	planner, err := adminzk.TopicPlanner(ctx, v.z, name, live, byName)
	if errors.Is(err, kafka.TopicAlreadyExists) {
		return nil, fmt.Errorf("the topic %s exists; choose another name", name)
	} else if err != nil {
		return nil, err
	}
	placed, err := planner.Topic(events.NewTopic{Name: name, Partitions: int32(partitions), ReplicationFactor: int16(replication)})
	if err != nil {
		return nil, err
	}
	p := v.createPlan(name, placed, minISR)
	p.Title = "Create the topic " + name
	p.Says = fmt.Sprintf("It gets %s with %s each. The controller sees the new znode and makes the first replica of each the leader.",
		humanize.Counted(partitions, "partition"), humanize.Counted(replication, "replica"))
	p.Note = "With --partitions and --replication-factor instead of --replica-assignment, the tool places the replicas itself."
	return p, nil
}

// createPlan leaves min.insync.replicas to the brokers if minISR is 0.
func (v *session) createPlan(name string, partitions []zkpaths.PartitionAssignment, minISR int) *Plan {
	t := clusteradmin.NewTopic{Name: name, Partitions: -1, ReplicationFactor: -1, Config: map[string]string{}, ID: v.runner.topicID(name)}
	var rows []string
	for _, p := range partitions {
		t.Assignment, rows = append(t.Assignment, p.Replicas), append(rows, join(p.Replicas, ":"))
	}
	args := []string{"--replica-assignment", strings.Join(rows, ",")}
	if minISR > 0 {
		t.Config[clusteradmin.MinISRKey] = strconv.Itoa(minISR)
		args = append(args, "--set", clusteradmin.MinISRKey+"="+t.Config[clusteradmin.MinISRKey])
	}
	args = append(args, "--inter-broker-protocol-version", v.Version().String())
	return &Plan{
		Commands: v.viaZooKeeper("topics create", named(name, args...)...),
		done:     fmt.Sprintf("The topic %s was created.", name),
		write:    func(ctx context.Context, v *session) error { return v.admin().CreateTopic(ctx, t) },
		act:      func(_ context.Context, v *session) error { v.runner.created.Add(1); return nil },
	}
}

// topicID returns the id for the next topic that the runner creates.
func (r *Runner) topicID(name string) (id kafka.TopicID) {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %s", r.salt, r.created.Load(), name))
	copy(id[:], sum[:])
	id[0] &= 0x7f // Kafka avoids ids whose text begins with a dash
	return id
}

func (v *session) planGrow(ctx context.Context, f *form) (*Plan, error) {
	name := f.topic()
	if f.err != nil {
		return nil, f.err
	}
	if err := internaltopic.Protect(name, internaltopic.GrowthHarm); err != nil {
		return nil, fmt.Errorf("%w; choose another topic", err)
	}
	t, err := v.usableTopic(ctx, name)
	if err != nil {
		return nil, err
	}
	had, count := len(t.Partitions), f.number("partitions", 1, maxPartitions)
	if count <= had {
		f.fail("partitions", "%s has %d already, and partitions cannot be removed; give more", name, had)
	}
	if f.err != nil {
		return nil, f.err
	}
	if _, err := v.liveBrokers(ctx); err != nil {
		return nil, err
	}
	return &Plan{
		Title:    fmt.Sprintf("Grow %s from %d to %d partitions", name, had, count),
		Says:     "The controller watches the topic's znode, and elects leaders for the new partitions.",
		Commands: v.viaZooKeeper("topics alter", named(name, "--partitions", strconv.Itoa(count))...),
		Note:     "Records stay where they are, but a key may belong to another partition from now on.",
		done:     fmt.Sprintf("The topic %s has %d partitions.", name, count),
		write: func(ctx context.Context, v *session) error {
			err := v.admin().AddPartitions(ctx, name, count, nil)
			if errors.Is(err, kafka.InvalidReplicationFactor) {
				return fmt.Errorf("each new partition needs %d live brokers, as many as %s-0 has replicas; start a broker first", len(t.Partitions[0].Replicas), name)
			}
			if refusal, ok := errors.AsType[*apierror.Error](err); ok {
				return refusal // without the error code
			}
			return err
		},
	}, nil
}

func (v *session) planDelete(ctx context.Context, f *form) (*Plan, error) {
	name := f.topic()
	if f.err != nil {
		return nil, f.err
	}
	if err := internaltopic.Protect(name, internaltopic.DeletionHarm); err != nil {
		return nil, fmt.Errorf("%w; choose another topic", err)
	}
	if !v.DeletesTopics() {
		return nil, errNoDeletion
	}
	if _, err := v.usableTopic(ctx, name); err != nil {
		return nil, err
	}
	p := v.deletePlan(name)
	p.Title, p.Says = "Delete the topic "+name, f.action.Explains
	p.Note = "Its records are lost. While a broker with one of its replicas is down, the deletion waits."
	return p, nil
}

func (v *session) deletePlan(name string) *Plan {
	return &Plan{
		Commands:    v.viaZooKeeper("topics delete", named(name)...),
		Destructive: true,
		done:        fmt.Sprintf("The topic %s is marked for deletion.", name),
		write:       func(ctx context.Context, v *session) error { return v.admin().DeleteTopic(ctx, name) },
		act:         func(_ context.Context, v *session) error { v.runner.stopLoad(name); return nil },
	}
}
