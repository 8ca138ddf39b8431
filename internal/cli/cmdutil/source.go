package cmdutil

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// Source is where a command that never writes finds its tree: in ZooKeeper, or in
// the file of --snapshot. A command with a Target makes one with the same Timeout.
type Source struct {
	Timeout time.Duration
	Access  access

	Completing bool // a shell asks for completions, and must not wait for ZooKeeper to start
}

// SourceFlags adds --zookeeper, --snapshot and --timeout.
func SourceFlags(cmd *cobra.Command) *Source {
	s := &Source{}
	ZooKeeperFlag(cmd.Flags())
	SnapshotFlag(cmd)
	DurationVar(cmd.Flags(), &s.Timeout, "timeout", 30*time.Second, "how long to wait for the cluster")
	return s
}

// SnapshotFlag adds --snapshot.
func SnapshotFlag(cmd *cobra.Command) {
	cmd.Flags().String("snapshot", "", "read this `FILE` or ZooKeeper data directory instead of a live cluster")
}

// OpenSource is a ZooKeeper session or a loaded snapshot.
type OpenSource struct {
	Tree    zkmeta.Source // a zkmeta.ACLSource if live, else a *zkmeta.Tree
	Root    zkmeta.Source // the same without the chroot
	Info    report.Source
	Connect []string // the flags that lead a printed command to the same cluster
	Config  *config.Config
	Log     logrus.FieldLogger
	Close   func()

	Patience Patience // of Dial
	Redacted bool     // a snapshot without secrets
	NoQuorum string   // the server, if it is a member in read-only mode
}

// Live reports whether the source is ZooKeeper rather than a snapshot.
func (r *OpenSource) Live() bool { return r.Info.Kind == "zookeeper" }

// Read opens the source, calls do, and closes it. It shows progress meanwhile, so
// do should not print. For a live tree, --timeout limits all of it.
func (s *Source) Read(cmd *cobra.Command, do func(context.Context, *OpenSource) error) error {
	deadline := time.Now().Add(s.Timeout)
	r, err := s.Open(cmd)
	if err != nil {
		return err
	}
	defer r.Close()
	defer ShowProgress(cmd.ErrOrStderr(), "reading the cluster")()
	if !r.Live() {
		return do(cmd.Context(), r)
	}
	ctx, cancel := context.WithDeadlineCause(cmd.Context(), deadline, TimeLimit(s.Timeout))
	defer cancel()
	return TimedOut(ctx, do(ctx, r))
}

// Open loads the file, or connects and syncs within --timeout. The caller closes the result.
// If only loading or connecting fails, the result still describes the source.
func (s *Source) Open(cmd *cobra.Command) (*OpenSource, error) {
	c, log, err := LoadConfig(cmd)
	if err != nil {
		return nil, err
	}
	r := &OpenSource{Config: c, Log: log, Connect: ConnectFlags(cmd), Close: func() {}}
	if !s.Completing {
		r.Patience = PatienceOf(cmd)
	}
	if cmd.Flags().Changed("snapshot") {
		return r, r.openSnapshot(cmd)
	}
	if err := NeedZooKeeper(c); err != nil {
		return nil, err
	}
	if err := s.checkBrokers(cmd, c, r.Patience); err != nil {
		return nil, err
	}
	defer ShowProgress(cmd.ErrOrStderr(), "connecting to ZooKeeper")()
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), s.Timeout, TimeLimit(s.Timeout))
	defer cancel()
	return r, TimedOut(ctx, r.Dial(ctx, s.Access))
}

// checkBrokers compares ZooKeeper's cluster with that of the bootstrap servers, if the
// command asks those, or rehearses a change that it could make through them.
func (s *Source) checkBrokers(cmd *cobra.Command, c *config.Config, p Patience) error {
	named := cmd.Flags().Changed("bootstrap-server")
	if !named && cmd.Flag("dry-run") == nil {
		return nil
	}
	var client clientconfig.Config
	if file := FlagsOf(cmd).Text(CommandConfig); file != "" {
		client, _ = clientconfig.ReadWith(file, java.Decoder{}, KerberosLogin) // those who need the file report its faults
	}
	used, all := ZooKeeperAddress(c), Addresses(c, client)
	if named {
		used.mayLackID = s.Access == AnyChroot
		err := compareClusters(cmd, c, s.Timeout, p, used, all[slices.IndexFunc(all, func(a Address) bool { return !a.ZooKeeper })])
		if errors.Is(err, errNoEnsemble) && cmd.Flag("probe") != nil { // the command compares the servers itself, and says more
			return nil
		}
		return err
	}
	return CheckOneCluster(cmd, c, s.Timeout, p, used, all)
}

func (r *OpenSource) openSnapshot(cmd *cobra.Command) error {
	file := cmd.Flag("snapshot").Value.String()
	switch {
	case cmd.Flags().Changed("zookeeper"):
		return UsageError("give --zookeeper or --snapshot, not both")
	case file == "":
		return UsageError("--snapshot needs the name of a file")
	}
	tree, h, err := openSnapshotFile(cmd, file)
	if err != nil {
		return err
	}
	r.Tree, r.Root, r.Redacted = tree, tree, len(h.LeftOut) > 0
	r.Info = report.Source{Kind: "snapshot", Address: file, Chroot: h.Chroot, Taken: h.Taken}.At(int64(h.Zxid[1]))
	return nil
}

// access is what a ZooKeeper session is opened for.
type access int

const (
	ReadOnly  access = iota
	AnyChroot        // like ReadOnly, but a missing chroot reads as an empty tree
	AnyMember        // like ReadOnly, but a member without a quorum will do if no other serves
	readWrite        // writes still fail while a KRaft controller is active
)

// Dial connects to ZooKeeper. All tools but "zk watch" and the writing verbs of "zk" do so here.
func (r *OpenSource) Dial(ctx context.Context, mode access) error {
	opt, err := StoreOptions(r.Config, r.Log)
	if err != nil {
		return err
	}
	r.Info = report.Source{Kind: "zookeeper", Address: strings.Join(opt.Servers, ","), Chroot: opt.Chroot, Taken: time.Now().UTC().Truncate(time.Second)}
	if mode == readWrite {
		return r.dialWriter(ctx, opt)
	}
	opt.Chroot = ""
	if mode == AnyMember {
		opt.OnReadOnly = func(server string) { r.NoQuorum = server }
	}
	session, disconnect, err := DialReader(ctx, opt, r.Patience, func(zkpaths.Notice) {})
	if err != nil {
		return err
	}
	if r.Info.Chroot != "" && mode != AnyChroot {
		nodes, err := session.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: r.Info.Chroot}})
		if err == nil && nodes[0].Code == zkpaths.NoNode {
			err = noChrootError{r.Info.Address, r.Info.Chroot}
		}
		if err != nil {
			disconnect()
			return errkind.Unreachable.Wrap(err)
		}
	}
	r.Root, r.Tree, r.Close = session, zkmeta.Chroot(session, r.Info.Chroot), disconnect
	return nil
}

func (r *OpenSource) dialWriter(ctx context.Context, opt zkstore.Options) error {
	opt.ExistingChroot = true
	session, err := DialTool(ctx, zkstore.Dial, opt, r.Patience, func(zkpaths.Notice) {})
	if err != nil {
		return DialError(err, opt)
	}
	disconnect := func() { CloseSession(ctx, session.Close, r.Log) }
	if err := session.ProtectLike(ctx, zkpaths.BrokerTopics); err != nil {
		disconnect()
		return DialError(err, opt)
	}
	r.Tree, r.Close = adminzk.Guard{Store: session}, disconnect
	return nil
}

// store returns the tree for code that may write. Its writes fail unless it was opened for them.
func (r *OpenSource) store() adminzk.Store {
	if guard, ok := r.Tree.(adminzk.Guard); ok {
		return guard
	}
	return adminzk.ReadOnly{Reader: r.Tree}
}

// DialReader opens a session that cannot write, syncs, and returns a function that closes it.
func DialReader(ctx context.Context, opt zkstore.Options, p Patience, notify func(zkpaths.Notice)) (*zkstore.Reader, func(), error) {
	session, err := DialTool(ctx, zkstore.DialReader, opt, p, notify)
	if err != nil {
		return nil, nil, DialError(err, opt)
	}
	disconnect := func() { CloseSession(ctx, session.Close, opt.Log) }
	if err := session.Sync(ctx); err != nil {
		disconnect()
		return nil, nil, errkind.Unreachable.Errorf("sync with ZooKeeper: %w", err)
	}
	return session, disconnect, nil
}

// ConnectFlags returns the flags of this call that select a live cluster. A
// printed command inherits the environment.
func ConnectFlags(cmd *cobra.Command) []string {
	var words []string
	for _, name := range []string{"zookeeper", ZKTLSFlag, "config"} {
		if f := cmd.Flag(name); f != nil && f.Changed && f.Value.String() != "" {
			words = append(words, "--"+name, f.Value.String())
		}
	}
	return words
}
