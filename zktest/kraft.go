package zktest

import (
	"context"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// KRaftMigration allows [Cluster.Migrate]. The cluster still starts in ZooKeeper mode. dir is an
// unpacked Apache Kafka 3.9, and Java 11 or later must be in JAVA_HOME or PATH.
//
// The default [Release] becomes 3.9. The option cannot be combined with [InMemory].
func KRaftMigration(dir string) Option {
	return func(s *settings) { s.kraft = &cluster.KRaftOptions{Kafka: dir} }
}

// PrepareMigration starts a real KRaft controller, which creates /migration and waits for the
// brokers. The ZooKeeper controller stays in charge. Calling it is optional: it takes the start
// of the JVM, several seconds, out of Migrate.
func (c *Cluster) PrepareMigration(ctx context.Context) error {
	return c.kraft(ctx, cluster.StepPrepare)
}

// Migrate hands the cluster over to a real KRaft controller. It returns in the dual-write phase,
// when the brokers follow that controller. Brokers are not restarted, and all that have replicas
// must be up. It requires [KRaftMigration].
func (c *Cluster) Migrate(ctx context.Context) error { return c.kraft(ctx, cluster.StepMigrate) }

// FailOverKRaft kills the KRaft controller, starts it again, and waits until the brokers follow it.
func (c *Cluster) FailOverKRaft(ctx context.Context) error {
	return c.kraft(ctx, cluster.StepFailover)
}

// RollBack undoes Migrate and PrepareMigration, and waits until a broker is the controller again.
// Changes made under KRaft are kept, and the cluster can migrate again.
func (c *Cluster) RollBack(ctx context.Context) error { return c.kraft(ctx, cluster.StepRollback) }

func (c *Cluster) kraft(ctx context.Context, step string) error {
	if err := c.parts.KRaft(ctx, step); err != nil {
		return fmt.Errorf("zktest: %w", err)
	}
	return nil
}
