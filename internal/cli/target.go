package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/config"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
)

// target is where a tool acts: on ZooKeeper, or through brokers.
type target struct {
	timeout time.Duration
	access  access
	probes  bool    // --command-config also has a use with --zookeeper
	dirPlan dirPlan // set before open
}

// forReading adds --snapshot, and makes the ZooKeeper session one that cannot write.
func (t *target) forReading(cmd *cobra.Command) *target {
	snapshotFlag(cmd)
	t.access = readOnly
	return t
}

func targetFlags(cmd *cobra.Command) *target {
	keyFlag(cmd.Flags(), "inter-broker-protocol-version", "inter.broker.protocol.version", "the brokers' protocol version, which selects the znode format")
	_ = cmd.RegisterFlagCompletionFunc("topic", completeTopics) // fails for commands without the flag
	return addressFlags(cmd)
}

func addressFlags(cmd *cobra.Command) *target {
	t := &target{access: readWrite}
	zookeeperFlag(cmd.Flags())
	keyFlag(cmd.Flags(), "bootstrap-server", "bootstrap.servers", "HOST:PORT[,HOST:PORT...] of brokers")
	commandConfigFlag(cmd.Flags())
	cmd.Flags().DurationVar(&t.timeout, "timeout", 30*time.Second, "how long to wait for the cluster")
	return t
}

// completeTopics offers the cluster's topics to a shell, which cannot wait long.
func completeTopics(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	var names []string
	at := target{timeout: 3 * time.Second, access: readOnly}
	err := at.act(cmd, func(ctx context.Context, admin clusterAdmin) error {
		topics, err := admin.list(ctx)
		for _, t := range topics {
			if strings.HasPrefix(t.Name, prefix) {
				names = append(names, t.Name)
			}
		}
		return err
	})
	if err != nil {
		cobra.CompDebugln(err.Error(), false)
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// act connects, calls do within --timeout, and disconnects.
func (t *target) act(cmd *cobra.Command, do func(context.Context, clusterAdmin) error) error {
	conn, err := t.open(cmd)
	if err != nil {
		return err
	}
	defer conn.close()
	return conn.step(cmd.Context(), do)
}

// connection is a connection to a cluster. The first call of step establishes it.
type connection struct {
	address
	config  *config.Config
	log     logrus.FieldLogger
	timeout time.Duration
	access  access
	dirPlan dirPlan

	admin      clusterAdmin // nil while not connected
	disconnect func()
}

// brokersOnly annotates a command that does not work with --zookeeper.
const brokersOnly = "brokers-only"

// open loads the configuration and chooses the address with the highest rank that the command can use.
func (t *target) open(cmd *cobra.Command) (*connection, error) {
	c, log, err := loadConfig(cmd)
	if err != nil {
		return nil, err
	}
	if t.access == readOnly && cmd.Flags().Changed("snapshot") {
		if cmd.Flags().Changed("bootstrap-server") {
			return nil, usageError("give --bootstrap-server or --snapshot, not both")
		}
		warnOfUnusedCommandConfig(cmd)
		var r reading
		if err := r.openSnapshot(cmd); err != nil {
			return nil, err
		}
		return &connection{timeout: t.timeout, admin: byZnode{z: r.store(), snapshot: true}, disconnect: func() {}}, nil
	}
	client, err := readCommandConfig(cmd)
	if err != nil {
		return nil, err
	}
	_, needsBrokers := cmd.Annotations[brokersOnly]
	needsBrokers = needsBrokers || len(t.dirPlan.dirs) > 0
	var used address
	all := addresses(c, client)
	if i := slices.IndexFunc(all, func(a address) bool { return !a.zooKeeper || !needsBrokers || a.rank == rankFlag }); i >= 0 {
		used = all[i]
	}
	switch brokers := used.rank != rankNone && !used.zooKeeper; {
	case cmd.Flags().Changed("zookeeper") && cmd.Flags().Changed("bootstrap-server"):
		return nil, usageError("give --zookeeper or --bootstrap-server, not both")
	case len(t.dirPlan.dirs) > 0 && !brokers:
		return nil, usageError("a plan with log_dirs works only through brokers: give --bootstrap-server")
	case needsBrokers && !brokers:
		return nil, usageError("this works only through brokers: give --bootstrap-server")
	case used.servers == "":
		return nil, usageError("no cluster: give --zookeeper or --bootstrap-server")
	case used.zooKeeper && !t.probes:
		warnOfUnusedCommandConfig(cmd)
	}
	if err := checkOneCluster(cmd, c, t.timeout, used, all); err != nil {
		return nil, err
	}
	used.client = client // status also probes brokers that it finds in ZooKeeper
	return &connection{address: used, config: c, log: log, timeout: t.timeout, access: t.access, dirPlan: t.dirPlan}, nil
}

// step calls do within --timeout. Each step has a limit of its own, so the time
// that a user takes to answer, or a move to finish, does not count.
func (c *connection) step(ctx context.Context, do func(context.Context, clusterAdmin) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.timeout, timeLimit(c.timeout))
	defer cancel()
	if c.admin == nil {
		if err := c.connect(ctx); err != nil {
			return timedOut(ctx, err)
		}
	}
	err := timedOut(ctx, explainNoAuth(do(ctx, c.admin)))
	if errkind.Of(err) == errkind.Unreachable { // the session may be over
		c.close()
	}
	return err
}

func (c *connection) connect(ctx context.Context) error {
	if !c.zooKeeper {
		client, err := kafkaClient(c.servers, c.timeout, c.client)
		if err != nil {
			return err
		}
		c.admin, c.disconnect = byRequest{client: client, timeout: c.timeout, dirPlan: c.dirPlan}, client.Close
		return nil
	}
	version, err := protocolVersion(c.config)
	if err != nil {
		return err
	}
	r := reading{config: c.config, log: c.log}
	if err := r.dial(ctx, c.access); err != nil {
		if missing, ok := errors.AsType[noChrootError](err); ok {
			return missing // not Unreachable: trying again would not help
		}
		return err
	}
	c.admin, c.disconnect = byZnode{z: r.store(), version: version, probe: probingClient(c.client),
		defaultPartitions: int(c.config.NumPartitions), defaultReplication: int(c.config.DefaultReplication)}, r.close
	return nil
}

func (c *connection) close() {
	if c.admin != nil {
		c.disconnect()
		c.admin = nil
	}
}

// timeLimit is the cause of a context that --timeout ended.
type timeLimit time.Duration

func (d timeLimit) Error() string {
	return fmt.Sprintf("no answer within %v (--timeout)", time.Duration(d))
}

func (timeLimit) Unwrap() error { return context.DeadlineExceeded }

// timedOut adds the time limit and exit code 3 to an error that --timeout caused.
func timedOut(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded) && exitCode(err) != 2 {
		return errkind.Unreachable.Errorf("%w: %w", context.Cause(ctx), err)
	}
	return err
}
