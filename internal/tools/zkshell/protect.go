package zkshell

import (
	"context"
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/internaltopic"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// protect refuses a change that would damage a Kafka cluster.
func (c *Change) protect(ctx context.Context) error {
	_, isBroker := zkpaths.ParseBrokerPath(c.Path)
	if err := c.protectMigration(); err != nil {
		return err
	}
	switch {
	case c.Before != nil && c.Path == zkpaths.ClusterID && string(c.seen[0].Data) == zkmeta.RebuildGuard:
		return refuse(c.Path, "a recovery is unfinished; %s; --force changes it", zkmeta.RebuildRemedy)
	case c.After == nil && c.request.rollsBack():
		if err := c.protectDiskGuard(ctx); err != nil {
			return err
		}
		return adminzk.Guard{Store: c.store}.Check(ctx) // KRaft may have taken over since the phase was read
	case c.After == nil:
		if err := c.protectFromDeletion(ctx); err != nil {
			return err
		}
	case c.After.Problem != "":
		return refuse(c.Path, "%s; Kafka could not use this payload. Correct it, or write it with --force", c.After.Problem)
	case c.Before != nil && c.Path == zkpaths.ControllerEpoch:
		before, err := zkpaths.DecodeEpoch(c.seen[0].Data)
		if after, _ := zkpaths.DecodeEpoch(c.request.Data); err == nil && after < before {
			return refuse(c.Path, "brokers that have seen epoch %d ignore a controller with a lower one; --force lowers it", before)
		}
	case c.Before != nil && c.Path == zkpaths.ClusterID:
		before, err := zkpaths.DecodeClusterID(c.seen[0].Data)
		if after, _ := zkpaths.DecodeClusterID(c.request.Data); err == nil && after != before {
			return refuse(c.Path, "brokers with the id %s in meta.properties would refuse to start; --force changes it", before)
		}
	case c.Before == nil && (isBroker || c.Path == zkpaths.Controller):
		return refuse(c.Path, "persistent-registration: the node would never expire and would block the real one; --force creates it")
	case c.Before == nil && path.Dir(c.Path) == zkpaths.BrokerIDs:
		return refuse(c.Path, "invalid-broker-id: Kafka's controller would stop noticing broker changes; --force creates it")
	case c.Before == nil && path.Dir(c.Path) == zkpaths.DeleteTopics:
		if err := internaltopic.Protect(path.Base(c.Path), internaltopic.DeletionHarm); err != nil {
			return refuse(c.Path, "%v; --force creates it", err)
		}
	}
	if !isKafkas(c.Path) {
		return nil
	}
	guard := adminzk.Guard{Store: c.store}
	c.store = guard
	if err := guard.Check(ctx); err != nil {
		return err
	}
	if c.Path == zkpaths.ReassignPartitions && c.After != nil {
		return c.protectPlan(ctx)
	}
	return c.protectTopic(ctx)
}

// protectFromDeletion also recognizes the registrations of a cluster whose whole chroot would be deleted.
func (c *Change) protectFromDeletion(ctx context.Context) error {
	if advice := c.insteadOfDeleting(c.Path); advice != "" {
		ids, err := lookUp(ctx, c.store, zkpaths.GetChildren, zkpaths.BrokerIDs)
		if err != nil {
			return err
		}
		if len(ids.Children) > 0 || ids.Code == zkpaths.NoAuth {
			return refuse(c.Path, "brokers are registered and rely on this node; %s, or delete it with --force", advice)
		}
	}
	for _, z := range c.seen {
		for _, rest := range chroots(z.Path) {
			if id, ok := zkpaths.ParseBrokerPath(rest); ok && z.Stat.EphemeralOwner != 0 {
				return refuse(c.Path, "broker %d would keep running without a registration; stop it, or delete the node with --force", id)
			}
		}
	}
	return nil
}

// insteadOfDeleting returns advice if running brokers rely on the node at p, else "".
func (c *Change) insteadOfDeleting(p string) string {
	_, isTopic := zkpaths.ParseTopicPath(p)
	_, inTopic := zkpaths.ParseTopicPath(path.Dir(p))
	switch {
	case p == zkpaths.BrokerTopics, (isTopic || inTopic) && c.Below > 0:
		return `use "zkcontroller topics delete", which also removes the replicas`
	case p == zkpaths.Controller, p == zkpaths.Migration:
		return ""
	case slices.Contains(zkmeta.KafkaRoots(), p), path.Dir(p) == zkpaths.Config, path.Dir(p) == zkpaths.Brokers,
		slices.Contains([]string{zkpaths.ClusterID, zkpaths.DeleteTopics, zkpaths.ACLs, zkpaths.ExtendedACLs}, p):
		return "stop them first"
	}
	return ""
}

// note returns what is not obvious about the effect of the change, or "". A second
// line is a command.
func (c *Change) note() string {
	const readOnce = "Kafka reads this request only when it is created and after a controller election."
	_, isTopic := zkpaths.ParseTopicPath(c.Path)
	_, isState := zkpaths.ParsePartitionStatePath(c.Path)
	entity, isConfig := ConfigEntity(c.Path)
	switch op := c.request.Op; {
	case op == zkpaths.Delete && c.Path == zkpaths.Controller:
		return "This starts a controller election. The winner reads all of the cluster's state again."
	case op == zkpaths.Set && c.Path == zkpaths.Controller:
		return "This elects nobody. If the id changes, the controller resigns, and none takes over while this node exists. " +
			"To start an election, delete the node."
	case op == zkpaths.Set && isState:
		return "This elects nobody. Brokers keep the old leader and ISR only until the controller next changes the partition, " +
			"as when one of its brokers stops. " +
			"Without a higher leader_epoch, they refuse this state when a new controller sends it, which can cut clients off. " +
			`Unless this is a repair, change a leader with "reassign" and "elect preferred".`
	case op == zkpaths.Delete && c.Path == zkpaths.ReassignPartitions:
		return `Since Kafka 2.4, reassignments that have started go on; "reassign cancel --all" stops them.`
	case op == zkpaths.Set && c.Path == zkpaths.ReassignPartitions:
		return readOnce + " zkcontroller also takes a corrected plan at once, if it could start none of the old one."
	case op == zkpaths.Set && c.Path == zkpaths.PreferredElection:
		return readOnce
	case op == zkpaths.Set && isTopic:
		return "New partitions take effect at once, other changes after a controller election.\n" +
			"zkcontroller also takes the replicas of a partition that has never had a leader at once."
	case op != zkpaths.Delete && isConfig:
		notify := []string{"zk", "create", "--sequential", c.chroot + zkpaths.ConfigChangePrefix,
			string(zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: entity}))}
		return "Running brokers read this only after a notification:\n" + report.Command(append(notify, c.request.Connect...)...)
	}
	return ""
}
