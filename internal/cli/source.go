package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/config"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// source is where a command that never writes finds its tree: in ZooKeeper, or in
// the file of --snapshot. A command with a target uses &source{timeout: at.timeout}.
type source struct {
	timeout time.Duration
	access  access
}

// sourceFlags adds --zookeeper, --snapshot and --timeout.
func sourceFlags(cmd *cobra.Command) *source {
	s := &source{}
	zookeeperFlag(cmd.Flags())
	snapshotFlag(cmd)
	cmd.Flags().DurationVar(&s.timeout, "timeout", 30*time.Second, "how long to wait for the cluster")
	return s
}

func snapshotFlag(cmd *cobra.Command) {
	cmd.Flags().String("snapshot", "", "read this `FILE` or ZooKeeper data directory instead of a live cluster")
}

// reading is an open source.
type reading struct {
	tree    zkmeta.Source // a zkmeta.ACLSource if live, else a *zkmeta.Tree
	root    zkmeta.Source // the same without the chroot
	info    report.Source
	connect []string // the flags that lead a printed command to the same cluster
	config  *config.Config
	log     logrus.FieldLogger
	close   func()

	redacted bool // a snapshot without secrets
}

func (r *reading) live() bool { return r.info.Kind == "zookeeper" }

// read opens the source, calls do, and closes it. It shows progress meanwhile, so
// do should not print. For a live tree, --timeout limits all of it.
func (s *source) read(cmd *cobra.Command, do func(context.Context, *reading) error) error {
	deadline := time.Now().Add(s.timeout)
	r, err := s.open(cmd)
	if err != nil {
		return err
	}
	defer r.close()
	defer showProgress(cmd.ErrOrStderr(), "reading the cluster")()
	if !r.live() {
		return do(cmd.Context(), r)
	}
	ctx, cancel := context.WithDeadlineCause(cmd.Context(), deadline, timeLimit(s.timeout))
	defer cancel()
	return timedOut(ctx, do(ctx, r))
}

// open loads the file, or connects and syncs within --timeout. The caller closes the result.
// If only loading or connecting fails, the result still describes the source.
func (s *source) open(cmd *cobra.Command) (*reading, error) {
	c, log, err := loadConfig(cmd)
	if err != nil {
		return nil, err
	}
	r := &reading{config: c, log: log, connect: connectFlags(cmd), close: func() {}}
	if cmd.Flags().Changed("snapshot") {
		return r, r.openSnapshot(cmd)
	}
	if err := needZooKeeper(c); err != nil {
		return nil, err
	}
	if err := s.checkBrokers(cmd, c); err != nil {
		return nil, err
	}
	defer showProgress(cmd.ErrOrStderr(), "connecting to ZooKeeper")()
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), s.timeout, timeLimit(s.timeout))
	defer cancel()
	return r, timedOut(ctx, r.dial(ctx, s.access))
}

// checkBrokers compares ZooKeeper's cluster with that of the bootstrap servers, if the
// command reads sizes from those, or rehearses a change that it could make through them.
func (s *source) checkBrokers(cmd *cobra.Command, c *config.Config) error {
	named := cmd.Flags().Changed("bootstrap-server")
	if !named && cmd.Flag("dry-run") == nil {
		return nil
	}
	var client clientconfig.Config
	if file := flagsOf(cmd).text(commandConfig); file != "" {
		client, _ = clientconfig.Read(file, java.Decoder{}) // those who need the file report its faults
	}
	used, all := zooKeeperAddress(c), addresses(c, client)
	if named {
		return compareClusters(cmd, c, s.timeout, used, all[slices.IndexFunc(all, func(a address) bool { return !a.zooKeeper })])
	}
	return checkOneCluster(cmd, c, s.timeout, used, all)
}

func (r *reading) openSnapshot(cmd *cobra.Command) error {
	file := cmd.Flag("snapshot").Value.String()
	switch {
	case cmd.Flags().Changed("zookeeper"):
		return usageError("give --zookeeper or --snapshot, not both")
	case file == "":
		return usageError("--snapshot needs the name of a file")
	}
	tree, h, err := openSnapshotFile(cmd, file)
	if err != nil {
		return err
	}
	r.tree, r.root, r.redacted = tree, tree, len(h.LeftOut) > 0
	r.info = report.Source{Kind: "snapshot", Address: file, Chroot: h.Chroot, Taken: h.Taken}.At(int64(h.Zxid[1]))
	return nil
}

// access is what a ZooKeeper session is opened for.
type access int

const (
	readOnly  access = iota
	anyChroot        // like readOnly, but a missing chroot reads as an empty tree
	readWrite        // writes still fail while a KRaft controller is active
)

// dial connects to ZooKeeper. All tools but "zk watch" and the writing verbs of "zk" do so here.
func (r *reading) dial(ctx context.Context, mode access) error {
	opt, err := storeOptions(r.config, r.log)
	if err != nil {
		return err
	}
	r.info = report.Source{Kind: "zookeeper", Address: strings.Join(opt.Servers, ","), Chroot: opt.Chroot, Taken: time.Now().UTC().Truncate(time.Second)}
	if mode == readWrite {
		return r.dialWriter(ctx, opt)
	}
	opt.Chroot = ""
	session, disconnect, err := dialReader(ctx, opt, func(zkpaths.Notice) {})
	if err != nil {
		return err
	}
	if r.info.Chroot != "" && mode != anyChroot {
		nodes, err := session.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: r.info.Chroot}})
		if err == nil && nodes[0].Code == zkpaths.NoNode {
			err = noChrootError{r.info.Address, r.info.Chroot}
		}
		if err != nil {
			disconnect()
			return errkind.Unreachable.Wrap(err)
		}
	}
	r.root, r.tree, r.close = session, zkmeta.Chroot(session, r.info.Chroot), disconnect
	return nil
}

func (r *reading) dialWriter(ctx context.Context, opt zkstore.Options) error {
	opt.ExistingChroot = true
	session, err := zkstore.Dial(ctx, opt, func(zkpaths.Notice) {})
	if err != nil {
		return dialError(err, opt)
	}
	disconnect := func() { closeSession(ctx, session.Close, r.log) }
	if err := session.ProtectLike(ctx, zkpaths.BrokerTopics); err != nil {
		disconnect()
		return dialError(err, opt)
	}
	r.tree, r.close = adminzk.Guard{Store: session}, disconnect
	return nil
}

// store returns the tree for code that may write. Its writes fail unless it was opened for them.
func (r *reading) store() adminzk.Store {
	if guard, ok := r.tree.(adminzk.Guard); ok {
		return guard
	}
	return adminzk.ReadOnly{Reader: r.tree}
}

// dialReader opens a session that cannot write, syncs, and returns a function that closes it.
func dialReader(ctx context.Context, opt zkstore.Options, notify func(zkpaths.Notice)) (*zkstore.Reader, func(), error) {
	session, err := zkstore.DialReader(ctx, opt, notify)
	if err != nil {
		return nil, nil, dialError(err, opt)
	}
	disconnect := func() { closeSession(ctx, session.Close, opt.Log) }
	if err := session.Sync(ctx); err != nil {
		disconnect()
		return nil, nil, errkind.Unreachable.Errorf("sync with ZooKeeper: %w", err)
	}
	return session, disconnect, nil
}

// connectFlags returns the flags of this call that select a live cluster. A
// printed command inherits the environment.
func connectFlags(cmd *cobra.Command) []string {
	var words []string
	for _, name := range []string{"zookeeper", zkTLSFlag, "config"} {
		if f := cmd.Flag(name); f != nil && f.Changed && f.Value.Type() == "string" {
			words = append(words, "--"+name, f.Value.String())
		}
	}
	return words
}
