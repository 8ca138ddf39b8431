package actions

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Plan is an action with checked input, ready to run.
type Plan struct {
	Title, Says string
	Commands    []string // lines that do the same in a terminal
	Writes      []Write  // that the action itself makes; the controller's follow from them
	Note        string   // what is not obvious; further lines are commands
	Destructive bool     // it takes a broker or data away

	runner *Runner
	write  func(context.Context, *session) error // the part that only uses ZooKeeper; optional
	act    func(context.Context, *session) error // the rest; optional
	done   string
}

// Write is a change of a znode. Op is create, set or delete.
type Write struct{ Op, Path, Data string }

// Plan checks the input of an action against the cluster, and changes nothing. Its errors say
// what to give instead.
func (r *Runner) Plan(ctx context.Context, name string, values url.Values) (*Plan, error) {
	all := actions()
	i := slices.IndexFunc(all, func(a action) bool { return a.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("there is no action %q; choose one from the list", name)
	}
	var p *Plan
	err := r.withSession(ctx, callTimeout, func(ctx context.Context, v *session) (err error) {
		notes := &notebook{DryRun: adminzk.DryRun{Store: v.conn}}
		v.z = notes
		if p, err = all[i].plan(v, ctx, &form{action: all[i].Action, values: values}); err != nil {
			return err
		}
		if p.write != nil {
			err = p.write(ctx, v)
		}
		p.runner, p.Writes = r, notes.writes
		return err
	})
	if err != nil {
		return nil, err
	}
	return p, nil
}

// Run carries the plan out, and says in a sentence what was done.
func (p *Plan) Run(ctx context.Context) (done string, err error) {
	if err := p.runner.withSession(ctx, callTimeout, p.carryOut); err != nil {
		return "", err
	}
	return p.done, nil
}

func (p *Plan) carryOut(ctx context.Context, v *session) error {
	if p.write != nil {
		if err := p.write(ctx, v); err != nil {
			return err
		}
	}
	if p.act != nil {
		return p.act(ctx, v)
	}
	return nil
}

// notebook is a store that notes writes instead of making them.
type notebook struct {
	adminzk.DryRun
	writes []Write
}

var writeNames = map[zkpaths.WriteOp]string{zkpaths.Create: "create", zkpaths.CreateSequential: "create", zkpaths.Set: "set", zkpaths.Delete: "delete"}

func (n *notebook) Write(ctx context.Context, _ int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return n.Transact(ctx, writes)
}

func (n *notebook) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	for _, w := range writes {
		if w.Op != zkpaths.Check {
			n.writes = append(n.writes, Write{writeNames[w.Op], w.Path, string(w.Data)})
		}
	}
	return n.DryRun.Transact(ctx, writes)
}
