package recovery

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/rules/lostwrite"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

const (
	// The limits of a transaction, which other users of the ensemble wait for.
	batchWrites = 1000
	batchBytes  = 500_000
	// maxWrite leaves room for the checks in a request of 1 MB.
	maxWrite = 990_000
	// maxSequence limits the version of /brokers/seqid, since each step costs a write. The lost
	// version counted the broker ids ever generated, and no cluster has had this many.
	maxSequence = 100_000

	lockPrefix = "recover-lock-"
	// guardVersion differs from the version of a real id, so no write mistakes that for the guard.
	guardVersion = 1
)

func isLock(name string) bool { return strings.HasPrefix(name, lockPrefix) }

// Store is a ZooKeeper session without a chroot, whose new znodes get the ACLs of Live.ACL.
type Store interface {
	adminzk.Reader
	Transact(context.Context, []zkpaths.Write) ([]zkpaths.Outcome, error)
}

// Live writes a rebuilt cluster into a running ZooKeeper.
//
// That takes many transactions. The first claims the path: it puts zkmeta.RebuildGuard into
// /cluster/id, which stops every broker at its start, and takes an ephemeral lock beside it. Each
// later one checks both, and the last replaces them with the cluster's id. A guard without a lock
// therefore marks an interrupted write, and shows that all of Kafka's znodes there can be removed.
type Live struct {
	Chroot  string   // "/" for none
	Connect []string // the flags that lead a printed command to the same path

	result *Result
	lock   string
	probes map[string][]zkmeta.ACL // by full path
}

// NewLive prepares the write of r. It fails if a znode is too large for ZooKeeper.
func NewLive(r *Result, chroot string, connect []string) (*Live, error) {
	l := &Live{Chroot: path.Join("/", chroot), Connect: connect, result: r, lock: path.Join(zkpaths.Cluster, lockPrefix+rand.Text()), probes: map[string][]zkmeta.ACL{}}
	if strings.HasPrefix(l.Chroot+"/", "/zookeeper/") {
		return nil, errkind.Usage.Errorf("%s is ZooKeeper's own; give the path at the end of the brokers' zookeeper.connect", l.Chroot)
	}
	seen := map[string]bool{}
	for z := range r.Tree.Below("/") {
		if size := l.size(l.create(z.Path, z.Data)); size > maxWrite {
			return nil, errkind.Refused.Errorf("%s has %d bytes, which is too much for a request to ZooKeeper; use --data-dir", z.Path, size)
		}
		if z.Stat.NumChildren == 0 {
			continue
		}
		acl := r.protection.of(z.Path)
		if key := fmt.Sprint(acl); !seen[key] {
			seen[key], l.probes[l.full(fmt.Sprint(l.lock, "-", len(seen)))] = true, acl
		}
	}
	return l, nil
}

// ACL returns the ACL with which the znode at a full path must be created.
func (l *Live) ACL(full string) []zkmeta.ACL {
	if acl, ok := l.probes[full]; ok {
		return acl
	}
	return l.result.protection.at(l.Chroot, full)
}

// Secured reports whether the znodes are closed to other clients.
func (l *Live) Secured() bool { return l.result.protection.model != nil }

// BackupChroot returns where the backup has the cluster, or Chroot if it does not show that.
func (l *Live) BackupChroot() string {
	if b := l.result.protection.backup; b != nil && b.header.ACLs != nil {
		return path.Join("/", b.header.Chroot)
	}
	return l.Chroot
}

func (l *Live) full(name string) string { return path.Join(l.Chroot, name) }

func (l *Live) create(name string, data []byte) zkpaths.Write {
	return zkpaths.Write{Op: zkpaths.Create, Path: l.full(name), Data: data}
}

func (l *Live) delete(name string, version int32) zkpaths.Write {
	return zkpaths.Write{Op: zkpaths.Delete, Path: l.full(name), Version: version}
}

// absent returns writes that change nothing, and fail if a znode exists.
func (l *Live) absent(name string) []zkpaths.Write {
	return []zkpaths.Write{l.create(name, nil), l.delete(name, zkpaths.AnyVersion)}
}

// size returns at least the bytes of a write in a request.
func (l *Live) size(w zkpaths.Write) int {
	n := 32 + len(w.Path) + len(w.Data)
	for _, a := range l.ACL(w.Path) {
		n += 12 + len(a.Scheme) + len(a.ID)
	}
	return n
}

// Check returns what the path holds, or the error with which Write would begin. It changes nothing.
func (l *Live) Check(ctx context.Context, z Store) (Site, error) {
	s, err := l.survey(ctx, z)
	if err != nil {
		return s, err
	}
	// Only the server knows what this session may do. A transaction whose last write must fail asks it.
	writes := l.claim(s)
	for parent := range l.probes {
		writes = append(writes, zkpaths.Write{Op: zkpaths.Create, Path: parent}, zkpaths.Write{Op: zkpaths.Create, Path: parent + "/child"})
	}
	writes = append(writes, zkpaths.Write{Op: zkpaths.Check, Path: l.full(zkpaths.ClusterID), Version: math.MaxInt32})
	err = l.transact(ctx, z, writes)
	if r, ok := errors.AsType[*refusal](err); ok && r.last && r.code == zkpaths.BadVersion {
		return s, nil
	}
	return s, err
}

// Write stores the cluster at a path that is still as Check found it.
func (l *Live) Write(ctx context.Context, z Store, s Site) error {
	err := l.transact(ctx, z, l.claim(s))
	if errors.As(err, new(*refusal)) {
		return fmt.Errorf("nothing was written: %w", err)
	}
	if err == nil && s.Unfinished {
		err = l.clear(ctx, z)
	}
	if err == nil {
		err = l.fill(ctx, z)
	}
	if err == nil {
		if err = l.transact(ctx, z, l.release()); err != nil && !errors.As(err, new(*refusal)) {
			return fmt.Errorf("%w; the last transaction may have been applied. Run the command again: if it finds a cluster at the path, the write was complete", err)
		}
	}
	if err != nil {
		return fmt.Errorf("%w; the write is unfinished, so do not start brokers, and run the command again", err)
	}
	return nil
}

// claim returns the first transaction. It fails if somebody else has taken the path.
func (l *Live) claim(s Site) (writes []zkpaths.Write) {
	for _, full := range s.Missing {
		writes = append(writes, zkpaths.Write{Op: zkpaths.Create, Path: full})
	}
	if s.Unfinished { // both are made again, since their ACLs may differ now; another run's lock prevents that
		writes = append(writes, l.delete(zkpaths.ClusterID, s.guardVersion), l.delete(zkpaths.Cluster, zkpaths.AnyVersion))
	}
	guard := []byte(zkmeta.RebuildGuard)
	writes = append(writes, l.create(zkpaths.Cluster, nil), l.create(zkpaths.ClusterID, guard),
		zkpaths.Write{Op: zkpaths.Set, Path: l.full(zkpaths.ClusterID), Data: guard},
		zkpaths.Write{Op: zkpaths.CreateEphemeral, Path: l.full(l.lock)})
	for _, root := range kafkaRoots {
		if root != zkpaths.Cluster && !s.Unfinished {
			writes = append(writes, l.absent(root)...)
		}
	}
	return writes
}

// clear removes what an interrupted write has left, and what brokers have added while they failed to start.
func (l *Live) clear(ctx context.Context, z Store) error {
	roots := slices.DeleteFunc(slices.Clone(kafkaRoots), func(root string) bool { return root == zkpaths.Cluster })
	left, err := zkmeta.Copy(ctx, zkmeta.Chroot(z, l.Chroot), roots)
	if err != nil {
		return err
	}
	var writes []zkpaths.Write
	for n := range left.Below("/") {
		if n.Stat.EphemeralOwner != 0 {
			return errkind.Refused.Errorf("%s belongs to a running process; stop that", l.full(n.Path))
		}
		writes = append(writes, l.delete(n.Path, zkpaths.AnyVersion))
	}
	slices.Reverse(writes)
	return l.inBatches(ctx, z, writes)
}

// fill creates all znodes but the cluster's id.
func (l *Live) fill(ctx context.Context, z Store) error {
	// A broker that is being restarted creates the directories before it meets the guard. Once the
	// first batch has made them, it no longer disturbs the write.
	var directories, rest []zkpaths.Write
	for n := range l.result.Tree.Below("/") {
		switch {
		case n.Path == zkpaths.Cluster, n.Path == zkpaths.ClusterID:
		case strings.Count(n.Path, "/") <= 2:
			directories = append(directories, l.create(n.Path, n.Data))
		default:
			rest = append(rest, l.create(n.Path, n.Data))
		}
	}
	sequence, _ := l.result.Tree.Get(zkpaths.BrokerSeqID)
	raise := zkpaths.Write{Op: zkpaths.Set, Path: l.full(zkpaths.BrokerSeqID), Version: zkpaths.AnyVersion}
	return l.inBatches(ctx, z, slices.Concat(directories, rest, slices.Repeat([]zkpaths.Write{raise}, int(min(sequence.Stat.Version, maxSequence)))))
}

// release returns the last transaction. A broker that has run since before the loss does not read
// the guard, so it fails if one has registered or become the controller.
func (l *Live) release() []zkpaths.Write {
	writes := append(l.absent(zkpaths.Controller), l.delete(zkpaths.BrokerIDs, zkpaths.AnyVersion), l.create(zkpaths.BrokerIDs, nil),
		l.delete(l.lock, zkpaths.AnyVersion), l.delete(zkpaths.ClusterID, guardVersion))
	if id, ok := l.result.Tree.Get(zkpaths.ClusterID); ok {
		writes = append(writes, l.create(zkpaths.ClusterID, id.Data))
	}
	return writes
}

// inBatches applies writes in order, as long as this run has the lock and the guard.
func (l *Live) inBatches(ctx context.Context, z Store, writes []zkpaths.Write) error {
	fence := []zkpaths.Write{{Op: zkpaths.Check, Path: l.full(l.lock), Version: zkpaths.AnyVersion}, {Op: zkpaths.Check, Path: l.full(zkpaths.ClusterID), Version: guardVersion}}
	for len(writes) > 0 {
		n, size := 1, l.size(writes[0])
		for ; n < min(len(writes), batchWrites); n++ {
			if size += l.size(writes[n]); size > batchBytes {
				break
			}
		}
		if err := l.transact(ctx, z, slices.Concat(fence, writes[:n])); err != nil {
			return err
		}
		writes = writes[n:]
	}
	return nil
}

// refusal is the answer to a transaction that ZooKeeper has rolled back.
type refusal struct {
	error
	code zkpaths.Code
	last bool // all writes before the last were accepted
}

func (l *Live) transact(ctx context.Context, z Store, writes []zkpaths.Write) error {
	outcomes, err := z.Transact(ctx, writes)
	if err != nil {
		return err
	}
	i := lostwrite.Refused(outcomes)
	if i < 0 {
		return nil
	}
	o, name := outcomes[i], writes[i].Path
	err = fmt.Errorf("%w: a broker, a controller or another recover build is changing %s; stop it", o.Error(name), l.Chroot)
	if o.Code == zkpaths.NoAuth || o.Code == zkpaths.Failed {
		subject := name
		if writes[i].Op == zkpaths.Create {
			subject = path.Dir(name)
		}
		if _, probe := l.probes[subject]; probe {
			name = "a znode of the backup"
		}
		err = fmt.Errorf("%w; log in to ZooKeeper as the brokers do, with their --config or KAFKA_OPTS", o.Error(name))
		if acl := l.ACL(subject); !allowsAnyone(acl, zkserver.PermCreate) {
			err = fmt.Errorf("%w (the znodes belong to %s), or use --data-dir", err, owners(acl))
		}
	}
	return errkind.Refused.Wrap(&refusal{err, o.Code, i == len(writes)-1})
}
