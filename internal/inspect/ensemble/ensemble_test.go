package ensemble

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// member shows the next of its controllers after each sync, and stays with the last.
type member struct {
	*treetest.Builder
	controllers treetest.IDs
	silent      bool
	readOnly    bool
	closed      bool
}

func (m *member) Sync(ctx context.Context) error {
	if m.silent {
		<-ctx.Done()
		return ctx.Err()
	}
	if len(m.controllers) > 0 {
		m.Controller(m.controllers[0])
		m.controllers = m.controllers[1:]
	}
	return nil
}

func (m *member) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	return m.Tree.Read(ctx, reads)
}

func (m *member) Close(context.Context) error { m.closed = true; return nil }

func TestOnlyLastingDifferencesCount(t *testing.T) {
	type ids = treetest.IDs
	for name, c := range map[string]struct {
		a, b   member
		differ bool
	}{
		"another controller":               {member{controllers: ids{11}}, member{controllers: ids{12}}, true},
		"a follower lags until the sync":   {member{controllers: ids{12}}, member{controllers: ids{12}}, false},
		"an election between the readings": {member{controllers: ids{11, 12}}, member{controllers: ids{12}}, false},
		"one between each two":             {member{controllers: ids{11, 12}}, member{controllers: ids{12, 13}}, false},
		"a member without a quorum":        {member{controllers: ids{12}}, member{readOnly: true}, false},
		"a silent member":                  {member{controllers: ids{12}}, member{silent: true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				members := map[string]*member{"a": &c.a, "b": &c.b}
				c.a.Builder, c.b.Builder = treetest.Healthy(), treetest.Healthy()
				client := &Client{Servers: []string{"a", "b", "a"}, Timeout: time.Second, Dial: func(_ context.Context, server string) (Session, bool, error) {
					return members[server], members[server].readOnly, nil
				}}
				got := client.Ask(t.Context())
				if b := got.Servers[1]; len(got.Servers) != 2 || (got.Differences != nil) != c.differ || b.ReadOnly != c.b.readOnly || errors.Is(b.Err, context.DeadlineExceeded) != c.b.silent {
					t.Errorf("got %+v", got)
				}
				if !c.a.closed || !c.b.closed {
					t.Error("a session is still open")
				}
			})
		})
	}
}
