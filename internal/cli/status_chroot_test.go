package cli

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestStatusPointsToTheChroot(t *testing.T) {
	t.Parallel()
	serve := func(edit func(*treetest.Builder)) string {
		b := treetest.New()
		b.Delete(zkpaths.ControllerEpoch)
		edit(b)
		return treetest.Serve(t, b.Tree)
	}
	root := treetest.Serve(t, treetest.Below("/sandbox", treetest.Healthy().Tree))
	for _, tc := range []struct {
		name, args  string
		exit, notes int
	}{
		{"no chroot", root, 1, 1},
		{"no chroot, in JSON", root + " -o json", 1, 1},
		{"no chroot, watching", root + " --watch", 0, 1},
		{"the right chroot", root + "/sandbox", 0, 0},
		{"a stopped cluster", serve(func(b *treetest.Builder) { b.Set(zkpaths.ControllerEpoch, []byte("3")) }), 1, 0},
		{"an unreadable epoch", serve(func(b *treetest.Builder) { b.Set(zkpaths.ControllerEpoch, []byte("x")) }), 1, 0},
		{"brokers before their controller", serve(func(b *treetest.Builder) { b.Broker(1, "") }), 1, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var notes awaitedLog
			cmd := rootCommand()
			cmd.SetArgs(strings.Fields("status --zookeeper " + tc.args))
			cmd.SetErr(&notes)
			cmd.SetOut(io.Discard)
			if strings.Contains(tc.args, "--watch") {
				cmd.SetOut(&awaitedLog{text: "BROKER", seen: cancel})
			}
			exit := cmdutil.ExitCode(cmd.ExecuteContext(ctx))
			got := withoutProgress(notes.String())
			pointsOn := strings.Contains(got, "chroot") && strings.Contains(got, "doctor")
			if exit != tc.exit || strings.Count(got, "\n") != tc.notes || pointsOn != (tc.notes > 0) {
				t.Errorf("exit code %d, want %d and %d notes: %q", exit, tc.exit, tc.notes, got)
			}
		})
	}
}
