package inspectcmd

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/dashboard"
	"github.com/zkcontroller/zkcontroller/internal/inspect/mirror"
	"github.com/zkcontroller/zkcontroller/internal/inspect/playback"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
)

// shownSource is what the dashboard command shows.
type shownSource struct {
	dashboard.Options
	log    logrus.FieldLogger
	follow func(context.Context) error // reads growing event logs; may be nil
	close  func()
}

// openShown opens the source that the flags name. It fails now if that cannot be read, instead of serving an empty page.
func openShown(cmd *cobra.Command, from *cmdutil.Source, eventLogs []string) (*shownSource, error) {
	switch f := cmd.Flags(); {
	case len(eventLogs) > 0 && f.Changed("snapshot"):
		return nil, cmdutil.UsageError("give --event-log or --snapshot, not both")
	case len(eventLogs) > 0 && !f.Changed("zookeeper"):
		return openRecorded(cmd, eventLogs)
	}
	r, err := from.Open(cmd)
	if err != nil {
		return nil, err
	}
	r.Close() // a live tree is watched on a session that can be replaced
	shown := &shownSource{log: r.Log, close: func() {}}
	shown.Events, shown.Connect = timeline.NewRing(), func() []string { return r.Connect }
	if r.Live() {
		return shown, shown.watch(cmd.Context(), r, eventLogs)
	}
	if shown.Title = "snapshot " + r.Info.Address; !r.Info.Taken.IsZero() {
		shown.Title += " of " + r.Info.Taken.UTC().Format(time.DateTime) + " UTC"
	}
	shown.Source, err = dashboard.Saved(cmd.Context(), r.Tree)
	return shown, err
}

func (s *shownSource) watch(ctx context.Context, r *cmdutil.OpenSource, eventLogs []string) error {
	store, err := cmdutil.StoreOptions(r.Config, r.Log)
	if err != nil {
		return err
	}
	o := mirror.Options{ZooKeeper: store, Events: s.Events}
	s.Title = "ZooKeeper " + r.Info.Address + r.Info.Chroot
	if len(eventLogs) > 0 {
		follower, err := playback.OpenFollower(ctx, eventLogs, s.Events)
		if err != nil {
			return errkind.Usage.Wrap(err)
		}
		o.Events, s.follow, s.Notes = nil, follower.Run, follower.Notes
		s.Title += fmt.Sprintf(", timeline from %s", strings.Join(eventLogs, ", "))
	}
	tree := mirror.New(o)
	leave := tree.Attend() // the timeline must also have what happens while no page is open
	s.Source, s.close = dashboard.Live(tree), func() {
		leave()
		tree.Close()
	}
	return nil
}

func openRecorded(cmd *cobra.Command, eventLogs []string) (*shownSource, error) {
	_, log, err := cmdutil.LoadConfig(cmd)
	if err != nil {
		return nil, err
	}
	defer cmdutil.ShowProgress(cmd.ErrOrStderr(), "reading the event log")()
	record, err := playback.Open(cmd.Context(), eventLogs)
	if err != nil {
		return nil, errkind.Usage.Wrap(err)
	}
	// The first page would otherwise wait while the end of a large event log is decoded.
	if err := record.Look(cmd.Context(), math.MaxUint64, func(*zkmeta.Cluster, zkmeta.Source) {}); err != nil {
		return nil, err
	}
	return &shownSource{log: log, close: func() {}, Options: dashboard.Options{
		Source: dashboard.Recorded(record), Events: record.Events(), Notes: record.Notes, Title: "event log " + strings.Join(eventLogs, ", ")}}, nil
}
