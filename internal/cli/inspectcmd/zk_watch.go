package inspectcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tools/zkshell"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func (z *zkTool) watchCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "watch PATH...", Short: "Print changes of nodes and of their lists of children",
		Long:    `Prints each change as a difference, until interrupted. A node need not exist yet. Changes in quick succession may appear as one. Times are in UTC.`,
		Example: "  zkcontroller zk watch /controller /brokers/ids --for 5m",
	}
	z.connectFlags(cmd, false)
	format, limit := cmdutil.FormatFlag(cmd), cmdutil.DurationFlag(cmd.Flags(), "for", 0, "stop after this time")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		paths, err := zkPaths(cmd, args)
		if err != nil {
			return err
		}
		if cmd.Flags().Changed("for") && *limit <= 0 {
			return cmdutil.UsageError("--for must be positive, such as 30s")
		}
		if err := z.watch(cmd, paths, *format, *limit); cmd.Context().Err() == nil {
			return err
		}
		return nil // a signal is the normal way to stop
	}
	return cmd
}

func (z *zkTool) watch(cmd *cobra.Command, paths []string, format string, limit time.Duration) error {
	_, opt, err := z.liveOptions(cmd)
	if err != nil {
		return err
	}
	var session *zkstore.Reader
	var disconnect func()
	changed := make(chan struct{}, 1)
	err = z.step(cmd, "connecting to ZooKeeper", func(ctx context.Context) (err error) {
		session, disconnect, err = cmdutil.DialReader(ctx, opt, z.patience(cmd), func(zkpaths.Notice) {
			select {
			case changed <- struct{}{}:
			default: // all paths will be read anyway
			}
		})
		return err
	})
	if err != nil {
		return err
	}
	defer disconnect()
	var end <-chan time.Time
	if limit > 0 {
		end = time.After(limit)
	}
	var watchers []*zkshell.Watcher
	for _, path := range paths {
		watchers = append(watchers, &zkshell.Watcher{Path: path})
	}
	for {
		for _, w := range watchers {
			var event *zkshell.Event
			err := z.step(cmd, "waiting for ZooKeeper", func(ctx context.Context) (err error) {
				event, err = w.Poll(ctx, session)
				return err
			})
			if event != nil {
				err = printDocument(cmd.OutOrStdout(), format, event)
			}
			if err != nil {
				return err
			}
		}
		select {
		case <-changed:
		case <-session.Expired():
			return fmt.Errorf("%w; changes may have been missed, so start the watch again", zkpaths.ErrSessionExpired)
		case <-end:
			return nil
		case <-cmd.Context().Done():
			return nil
		}
	}
}
