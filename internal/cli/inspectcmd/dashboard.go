package inspectcmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/dashboard"
)

func dashboardCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "dashboard", Annotations: map[string]string{cmdutil.Serving: "yes"}, Short: "Show a live cluster, an event log or a snapshot in a browser", Args: cobra.NoArgs,
		Long: `Serves a page with the brokers, every partition and its ISR, the znodes, and
a timeline of changes with their causes. It never writes to the cluster.

With --zookeeper it watches a live cluster, whoever its controller is, and
infers the timeline from the znodes for as long as it runs. With --event-log it
shows the past, with a slider. With both, the cluster is live and the timeline
comes from the files, which also have the writes that ZooKeeper refused.

The page asks for no credentials: everybody who reaches --listen can read
the cluster's metadata, apart from secrets.

dev, and run and broker with --admin, serve the same page on their admin port.
A run or broker that requires a login does so only with zkc.admin.listener.`,
		Example: `  zkcontroller dashboard --zookeeper localhost:2181 --open
  zkcontroller dashboard --event-log events.jsonl.1 --event-log events.jsonl
  zkcontroller dashboard --snapshot cluster.jsonl
  zkcontroller dashboard --zookeeper zk1:2181 --listen :8080 --allow-host ops1`,
	}
	f, from := cmd.Flags(), cmdutil.SourceFlags(cmd)
	eventLogs := f.StringArray("event-log", nil, "read this event log `FILE`; may be repeated")
	var listen string
	cmdutil.ListenVar(f, &listen, "listen", "127.0.0.1:0", "`HOST:PORT` of the page, or a port on loopback; port 0 takes any free one")
	names := f.StringSlice("allow-host", nil, "host names that browsers may use, besides localhost and addresses")
	open := cmdutil.OpenFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ln, err := net.Listen("tcp", listen)
		if err != nil {
			return fmt.Errorf("open --listen %s: %w; give another address", listen, err)
		}
		defer ln.Close()
		shown, err := openShown(cmd, from, *eventLogs)
		if err != nil {
			return cmdutil.UnlessInterrupted(cmd.Context(), err)
		}
		defer shown.close()
		host, _, _ := net.SplitHostPort(listen) // the flag has checked it
		shown.Names = append(*names, host)
		address := pageAddress(ln.Addr().(*net.TCPAddr), shown.log)
		fmt.Fprintln(cmd.OutOrStdout(), "Dashboard", address)
		if *open {
			cmdutil.OpenBrowser(address, cmd.OutOrStdout(), shown.log)
		}
		return servePages(cmd.Context(), ln, shown)
	}
	return cmd
}

// pageAddress returns the address for a browser on this host, and warns if other hosts reach the page too.
func pageAddress(at *net.TCPAddr, log logrus.FieldLogger) string {
	if !at.IP.IsLoopback() {
		log.WithField("address", at.String()).Warn("the dashboard asks for no credentials, so everybody who reaches this address can read the cluster's metadata")
	}
	if at.IP.IsUnspecified() {
		at = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: at.Port}
	}
	return "http://" + at.String() + "/"
}

// servePages serves until ctx ends.
func servePages(ctx context.Context, ln net.Listener, shown *shownSource) error {
	shown.Log = shown.log
	pages := dashboard.New(shown.Options)
	defer pages.Close()
	server := &http.Server{Handler: pages, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 5 * time.Minute}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { <-ctx.Done(); return server.Close() })
	group.Go(func() error {
		if err := server.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	})
	if shown.follow != nil {
		group.Go(func() error { return cmdutil.UnlessInterrupted(ctx, shown.follow(ctx)) })
	}
	return group.Wait()
}
