package rehearsal

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/metadatalog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

const (
	listenerKey = "inter.broker.listener.name"
	secretKey   = "password.encoder.secret"
	// longSession keeps a slow machine from ending a session of the trial.
	longSession = time.Hour
)

// copy serves a disguised copy of the original tree.
func (t *Trial) copy(ctx context.Context) (_ string, err error) {
	src := t.original
	var ids []kafka.BrokerID
	if t.opts.AsIfRegistered {
		ids = src.unregistered()
		for _, id := range ids {
			src.tree.Put(zkmeta.Znode{Path: zkpaths.BrokerPath(id), Stat: zkpaths.Stat{Czxid: 1}})
		}
	}
	for _, b := range src.cluster.Brokers {
		ids = append(ids, b.ID)
	}
	if t.sink, err = openSink(ids); err != nil {
		return "", err
	}
	t.cleanup = append(t.cleanup, t.sink.close)

	t.chooseKeys()
	p := &passwords{real: t.opts.Controller[secretKey], madeUp: t.keys[secretKey], trust: t.opts.Controller == nil,
		redacted: src.redacted, rejected: t.report.objects("password-encoded")}
	d := newDisguise(t.sink.ports, t.keys[listenerKey], p)
	if err := t.serve(d.tree(src.tree), d); err != nil {
		return "", err
	}
	if len(p.unverified) > 0 {
		t.report.assume("the controllers' " + secretKey + " decodes the passwords in " + humanize.List(slices.Compact(p.unverified)))
	}
	served := t.zk.tree()
	if t.cluster, err = zkmeta.Read(ctx, served); err != nil {
		return "", err
	}
	if t.before, err = metadatalog.FromTree(ctx, served); err != nil {
		return "", err
	}
	want, got := describe(src.cluster, len(ids)), describe(t.cluster, len(t.cluster.Brokers))
	if got != want {
		return "", fmt.Errorf("the cluster has %s, but the copy has %s", want, got)
	}
	src.tree, src.cluster = nil, nil
	return got + "; addresses and secrets replaced", t.keepCopy("before")
}

func describe(c *zkmeta.Cluster, brokers int) string {
	partitions := 0
	for _, topic := range c.Topics {
		partitions += len(topic.Partitions)
	}
	return humanize.Counted(len(c.Topics), "topic") + ", " + humanize.Counted(partitions, "partition") + ", " + humanize.Counted(brokers, "broker")
}

// chooseKeys selects the keys of the JVM that depend on the operator's file.
// Without a file, they are those that fit the cluster.
func (t *Trial) chooseKeys() {
	file := t.opts.Controller
	if file == nil {
		file = map[string]string{listenerKey: commonListener(t.original.cluster), secretKey: "set", "delegation.token.secret.key": "set"}
		if file[listenerKey] != "PLAINTEXT" {
			t.report.assume("the controllers have the brokers' " + listenerKey + "; " + file[listenerKey] + " was used")
		}
	}
	t.keys = kraftprocess.ContentKeys(file, randomText(32))
	t.keys[listenerKey] = strings.ToUpper(cmp.Or(t.keys[listenerKey], "PLAINTEXT"))
}

// commonListener returns the listener that most brokers have, PLAINTEXT if there is a choice.
func commonListener(c *zkmeta.Cluster) string {
	count, names := map[string]int{}, []string{"PLAINTEXT"}
	for _, b := range c.Brokers {
		for _, e := range b.Payload.Endpoints {
			count[e.Listener]++
			names = append(names, e.Listener)
		}
	}
	return slices.MaxFunc(names, func(a, b string) int { return count[a] - count[b] })
}

func (t *Trial) serve(tree *zkmeta.Tree, d *disguise) (err error) {
	const defaultBuffer = 1<<20 - 1
	o := zkserver.Options{MaxSessionTimeout: longSession}
	if o.Tree, err = snapshot.ToServer(tree); err != nil {
		return err
	}
	for z := range tree.Below("/") {
		if len(z.Data) > defaultBuffer { // so the cluster's jute.maxbuffer is higher
			o.MaxBuffer = max(o.MaxBuffer, 2*len(z.Data))
		}
	}
	if err := restrict(o.Tree, t.original.perms, d); err != nil {
		return err
	}
	server, err := zkserver.New(o)
	if err != nil {
		return err
	}
	t.zk = &zooKeeper{server}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(t.zkPort) }) // returns at Close
	t.cleanup = append(t.cleanup, func() {
		_ = server.Close() // it has no files
		serving.Wait()
	})
	return nil
}

// restrict limits what anyone may do with the copies of the given znodes.
func restrict(tree *zkserver.Tree, perms map[string]int32, d *disguise) error {
	who := zkserver.Who{Session: 1}
	tree.AddSession(who.Session)
	defer tree.CloseSession(who.Session)
	for p, allowed := range perms {
		op := zkserver.Op{Kind: zkserver.OpSetACL, Path: d.path(p), Version: zkserver.AnyVersion,
			ACL: []zkserver.ACL{{Perms: allowed | zkserver.PermAdmin, Scheme: "world", ID: "anyone"}}}
		if code := tree.Write(who, 0, op).Ops[0].Code; code != zkserver.OK && code != zkserver.NoNode {
			return fmt.Errorf("set the ACL of %s in the copy: %v", op.Path, code)
		}
	}
	return nil
}

// keepCopy writes the copy as a ZooKeeper data directory, if the folder is kept.
func (t *Trial) keepCopy(name string) (err error) {
	if t.opts.Keep != "" {
		t.zk.Look(func(tree *zkserver.Tree) { err = zkserver.WriteTree(filepath.Join(t.dir, name), tree) })
	}
	return err
}

// zooKeeper is the server of the copy.
type zooKeeper struct{ *zkserver.Server }

// tree returns all znodes at one moment.
func (z *zooKeeper) tree() (tree *zkmeta.Tree) {
	z.Look(func(t *zkserver.Tree) { tree = snapshot.FromServer(t) })
	return tree
}

// data returns the payload of a znode, or nil.
func (z *zooKeeper) data(path string) (data []byte) {
	z.Look(func(t *zkserver.Tree) { data, _, _ = t.GetData(zkserver.Who{}, path) })
	return data
}

// offset returns the offset in /migration, or 0.
func (z *zooKeeper) offset() int64 {
	state, _ := zkpaths.DecodeMigration(z.data(zkpaths.Migration))
	return state.MetadataOffset
}
