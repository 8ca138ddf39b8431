package remedies

import (
	"fmt"
	"maps"
	"math/rand"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// randomDamage is a trial that damages its cluster without regard to what doctor has rules for.
type randomDamage struct {
	*trial
	rng  *rand.Rand
	past []znodes
}

// znodes has the payloads of the persistent znodes, by path.
type znodes map[string]string

func choose[T any](v *randomDamage, from ...T) T { return from[v.rng.Intn(len(from))] }

func (c *trial) registered(id kafka.BrokerID) bool { return c.zk.Exists(zkpaths.BrokerPath(id)) }

func (v *randomDamage) paths() []string {
	return slicesx.Filter(v.zk.Paths("/"), func(p string) bool { return p != "/" && !strings.HasPrefix(p, "/zookeeper") })
}

func (v *randomDamage) persistent() znodes {
	all := znodes{}
	for _, p := range v.paths() {
		if v.zk.SessionOf(p) == 0 {
			all[p] = v.zk.Data(p)
		}
	}
	return all
}

// liveThroughAPast runs a healthy cluster through ordinary changes, so that its znodes have earlier payloads.
func (v *randomDamage) liveThroughAPast() {
	v.fetchDelay = 20 * time.Millisecond
	v.start(brokerIDs...)
	cast := func() scene {
		return scene{v.trial, "pay", slicesx.Map(v.rng.Perm(len(brokerIDs)), func(i int) kafka.BrokerID { return brokerIDs[i] })}
	}
	cast().create("pay", "abc,bca")
	v.do("topics", "alter", "pay", "--set", "min.insync.replicas=2")
	cast().create("audit", choose(v, "a", "ab", "ab,cd"))
	v.settle()
	changes := []func(){
		func() { v.restart(choose(v, brokerIDs...)) },
		func() { cast().ask(choose(v, "ab", "abc"), "") },
		func() { s := cast(); s.topic = "audit"; s.ask(choose(v, "a", "ab"), "") },
		func() { cast().create(fmt.Sprint("new", len(v.past)), "ab"); v.settle() },
	}
	for range 1 + v.rng.Intn(3) {
		v.produceAll()
		v.past = append(v.past, v.persistent())
		v.produceAll()
		choose(v, changes...)()
	}
	v.produceAll()
}

func (v *randomDamage) damage() {
	choose(v, v.deleteAny, v.deleteAny, v.setBack, v.setBack, v.swap, v.swap, v.cut, v.cut)()
	if v.rng.Intn(3) == 0 { // a new controller spreads what the old one never read
		v.settle()
		v.deleteTree(zkpaths.Controller)
	}
}

// deleteTree and write go on where the controller has been faster.
func (v *randomDamage) deleteTree(root string) {
	v.tell("delete %s", root)
	for _, p := range slices.Backward(v.zk.Paths(root)) {
		_ = v.conn.Delete(p, -1)
	}
}

func (v *randomDamage) set(p, data string) {
	v.tell("write %s %.200s", p, data)
	if _, err := v.conn.Set(p, []byte(data), -1); err == zk.ErrNoNode {
		_, _ = v.conn.Create(p, []byte(data), 0, openACL)
	}
}

func (v *randomDamage) deleteAny() { v.deleteTree(choose(v, v.paths()...)) }

// setBack restores one znode that has changed, or all below one of its ancestors.
func (v *randomDamage) setBack() {
	then, now := choose(v, v.past...), v.persistent()
	changed := slicesx.Filter(slices.Sorted(maps.Keys(now)), func(p string) bool { data, existed := then[p]; return !existed || data != now[p] })
	if changed == nil {
		return
	}
	root := choose(v, changed...)
	for range choose(v, 0, 0, 1, 3, 9) {
		root = path.Dir(root)
	}
	below := func(p string) bool { return p == root || strings.HasPrefix(p, strings.TrimSuffix(root, "/")+"/") }
	for _, p := range slicesx.Filter(changed, below) {
		if data, existed := then[p]; existed {
			v.set(p, data)
		} else if v.zk.Exists(p) {
			v.deleteTree(p)
		}
	}
}

var particularNames = regexp.MustCompile(`\d+|pay|audit|new`)

// swap exchanges the payloads of two znodes, mostly of one kind.
func (v *randomDamage) swap() {
	all := slicesx.Filter(v.paths(), func(p string) bool { return v.zk.Data(p) != "" })
	if len(all) < 2 {
		return
	}
	a := choose(v, all...)
	kind := func(p string) string { return strings.ReplaceAll(particularNames.ReplaceAllString(p, "*"), "**", "*") }
	others := slicesx.Filter(all, func(p string) bool { return p != a })
	if alike := slicesx.Filter(others, func(p string) bool { return kind(p) == kind(a) }); alike != nil && v.rng.Intn(4) > 0 {
		others = alike
	}
	b := choose(v, others...)
	dataA, dataB := v.zk.Data(a), v.zk.Data(b)
	v.set(a, dataB)
	v.set(b, dataA)
}

// cut separates a broker from ZooKeeper, from clients, or from another broker, which may be the controller.
func (v *randomDamage) cut() {
	id := choose(v, brokerIDs...)
	switch peer := choose(v, brokerIDs...); {
	case peer != id:
		v.separate(id, peer)
	case v.rng.Intn(3) == 0:
		v.tell("cut broker %d from clients", id)
		v.silent.Store(int32(id))
	default:
		v.tell("cut broker %d from ZooKeeper", id)
		v.hosts[id].withoutZooKeeper.Store(true)
		v.zk.Disconnect(v.zk.SessionOf(zkpaths.BrokerPath(id)))
	}
}

func (v *randomDamage) separate(id, peer kafka.BrokerID) {
	v.tell("cut broker %d from broker %d", id, peer)
	_, err := v.hosts[id].process.Fault(v.t.Context(), brokers.FaultRequest{Broker: id, Op: "cut", Peer: &peer})
	v.must(err)
}

func (v *randomDamage) mend() {
	v.silent.Store(0)
	for _, id := range v.live() {
		v.hosts[id].withoutZooKeeper.Store(false)
		v.fault(id, "mend")
	}
	v.settle()
}
