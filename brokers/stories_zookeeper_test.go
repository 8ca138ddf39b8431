package brokers_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/cockroachdb/datadriven"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// zookeeper acts as another client: get, set (version= what it becomes), delete, children.
func (w *caseRun) zookeeper(d *datadriven.TestData) {
	op, path := d.CmdArgs[0].Key, d.CmdArgs[1].Key
	switch op {
	case "get":
		data, stat, code := w.zk.Tree.GetData(zkserver.Who{}, path)
		if code != zkserver.OK {
			w.printf("%v", code)
			return
		}
		owner := "nobody"
		if stat.EphemeralOwner != 0 {
			owner = fmt.Sprintf("0x%x", stat.EphemeralOwner)
			for id, a := range w.brokers {
				if a.store.Session() == stat.EphemeralOwner {
					owner = fmt.Sprintf("broker %d", id)
				}
			}
		}
		w.printf("%s version=%d owner=%s czxid=mzxid:%t", data, stat.Version, owner, stat.Czxid == stat.Mzxid)
	case "children":
		names, _, _ := w.zk.Tree.GetChildren(zkserver.Who{}, path)
		slices.Sort(names)
		w.printf("%v", names)
	case "seed":
		n := zkserver.Saved{Path: path, Data: []byte(d.Input)}
		var version int
		if arg(d, w, "version", &version) {
			n.Stat.Version = int32(version)
		}
		var owner string
		if arg(d, w, "owner", &owner) {
			id, err := strconv.ParseInt(owner, 0, 64)
			w.must(err)
			w.zk.OpenSession(id)
			n.Stat.EphemeralOwner, n.Mode = id, zkserver.Ephemeral
		}
		w.must(w.zk.Seed(n))
	case "set":
		if r := w.zk.Write(w.zk.NewSession(), zkserver.Op{Kind: zkserver.OpSet, Path: path, Data: []byte(d.Input), Version: -1}); r.Code != zkserver.OK {
			w.printf("%v", r.Code)
		}
	case "delete":
		if r := w.zk.Write(w.zk.NewSession(), zkserver.Op{Kind: zkserver.OpDelete, Path: path, Version: -1}); r.Code != zkserver.OK {
			w.printf("%v", r.Code)
		}
	case "end-session":
		id, err := strconv.ParseInt(path, 0, 64)
		w.must(err)
		w.zk.EndSession(id)
	default:
		d.Fatalf(w.t, "unknown zk op %q", op)
	}
}

func (w *caseRun) inject(d *datadriven.TestData) {
	a := w.actor(d)
	var what, op, path string
	arg(d, w, "what", &what)
	arg(d, w, "op", &op)
	arg(d, w, "path", &path)
	effects := map[string]sim.Effect{"lose-answer": sim.LoseAnswer, "expire": sim.Expire, "no-auth": sim.FailWith}
	a.store.Inject(sim.Fault{Op: op, Path: path, Effect: effects[what], Code: zkpaths.NoAuth})
}

// After zk-hold, a broker's ISR writes and announcements take two more directives each: zk-apply lets ZooKeeper
// perform one, and zk-answer gives the result to the broker. Both keep the order of the requests, as a Node does.

// heldRequest is an ISR write or an announcement whose result the broker does not have yet.
type heldRequest struct {
	effect  brokers.Effect
	session int64         // in which it was sent
	result  brokers.Event // nil until ZooKeeper has performed it
}

// applyHeld performs the oldest request that still waits for ZooKeeper. With fail, it is not applied and gets an
// error. With lost, it is applied, but the session expires before ZooKeeper answers.
func (w *caseRun) applyHeld(d *datadriven.TestData) {
	a := w.actor(d)
	i := slices.IndexFunc(a.held, func(r heldRequest) bool { return r.result == nil })
	if i < 0 {
		d.Fatalf(w.t, "no request waits for ZooKeeper")
	}
	r := &a.held[i]
	defer a.store.Attach(a.store.Session())
	a.store.Attach(r.session)
	world := a.world
	switch {
	case d.HasArg("fail"):
		a.store.Inject(sim.Fault{Times: -1, Effect: sim.FailWith, Code: zkpaths.NoAuth})
		defer a.store.ClearFaults()
	case d.HasArg("lost"):
		world.Store = expiringStore{a.store, w.zk}
	}
	r.result = world.Perform(context.Background(), r.effect)
}

// answerHeld gives the broker the result of its oldest request. If necessary, it first does what zk-apply does.
func (w *caseRun) answerHeld(d *datadriven.TestData) {
	a := w.actor(d)
	if len(a.held) == 0 || a.held[0].result == nil {
		w.applyHeld(d)
	}
	result := a.held[0].result
	a.held = a.held[1:]
	a.step(result)
}

// expiringStore loses its session between a write and the answer.
type expiringStore struct {
	*sim.Store
	zk *sim.ZooKeeper
}

func (s expiringStore) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	if _, err := s.Store.Write(ctx, fence, writes); err != nil {
		return nil, err
	}
	s.zk.EndSession(s.Session())
	return nil, zkpaths.ErrSessionExpired
}
