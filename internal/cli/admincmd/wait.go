package admincmd

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The limits of wait for one check of the cluster, and for one broker within it.
const (
	checkTimeout  = time.Minute
	brokerTimeout = 10 * time.Second
)

var errWaitedEnough = errors.New("--timeout has passed")

func waitCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "wait [--broker N]", Short: "Wait until all replicas, or those of one broker, are in sync", Args: cobra.NoArgs,
		Long: `Wait until all replicas are in sync, or until one broker is registered and in
all its ISRs. The exit code is 0 then, and 3 if --timeout passes first. If
copying makes no progress or would need over a day, it warns and keeps waiting.

A broker that was just killed is still registered and in its ISRs, so the
brokers must also answer, and agree with ZooKeeper or each other. If this
machine can reach only ZooKeeper, give --session-timeout. During a migration to
KRaft, use --bootstrap-server.

Without --timeout, a ZooKeeper that is not running yet ends the wait: at once
on a terminal, and after zookeeper.connection.timeout.ms (18s) in a script.`,
		Example: `  zkcontroller wait --bootstrap-server localhost:9092
  zkcontroller wait --zookeeper localhost:2181 --broker 2 --timeout 30m`,
	}
	f := cmd.Flags()
	broker := cmdutil.NumberFlag[int32](f, "broker", -1, "wait only for the broker with this `ID`")
	session := cmdutil.DurationFlag(f, "session-timeout", 0, "the brokers' zookeeper.session.timeout.ms, such as 18s; with --zookeeper, wait until their registrations outlast it instead of asking them")
	format, at := cmdutil.FormatFlag(cmd), cmdutil.AddressFlags(cmd).ForWatching()
	timeout := f.Lookup("timeout") // here it limits the whole command
	timeout.Usage, timeout.DefValue, at.Timeout = "give up after this time; without it there is no limit", "0", 0
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		w, limit := clusteradmin.Wait{SessionTimeout: *session, Notes: cmd.ErrOrStderr()}, at.Timeout
		switch {
		case f.Changed("broker") && *broker < 0:
			return cmdutil.UsageError("--broker %d: give a broker's id, or leave it out to wait for all", *broker)
		case f.Changed("timeout") && limit <= 0:
			return cmdutil.UsageError("--timeout %v: give a time such as 30m, or leave it out", limit)
		case f.Changed("session-timeout") && *session <= 0:
			return cmdutil.UsageError("--session-timeout %v: give a time such as 18s, or leave it out", *session)
		case f.Changed("broker"):
			w.Broker = new(kafka.BrokerID(*broker))
		}
		at.Timeout, at.Probes = checkTimeout, *session == 0
		if limit > 0 {
			ctx, cancel := context.WithTimeoutCause(cmd.Context(), limit, errWaitedEnough)
			defer cancel()
			defer cmd.SetContext(cmd.Context())
			cmd.SetContext(ctx)
		}
		conn, err := at.Open(cmd)
		if err != nil {
			return err
		}
		defer conn.Close()
		if *session > 0 && !conn.ZooKeeper {
			return cmdutil.UsageError("--session-timeout needs --zookeeper; through brokers, leave it out")
		}
		w.Step, w.Probe = conn.Step, brokermeta.Client{Config: conn.ClientSettings(), Probe: true, Timeout: brokerTimeout}
		if conn.ZooKeeper {
			w.Probe.Ensemble = cmdutil.EnsembleClient(conn.Config, brokerTimeout)
		}
		s, err := w.Run(cmd.Context())
		if errors.Is(err, errWaitedEnough) {
			if *format != "table" {
				_ = cmdutil.PrintData(cmd.OutOrStdout(), *format, s, nil, nil) // the timeout decides the exit code
			}
			return errkind.Unreachable.Errorf(`gave up after %v (--timeout): %v; run "doctor" to see why`, limit, s)
		}
		if err != nil {
			return err
		}
		_ = conn.Step(cmd.Context(), func(ctx context.Context, admin clusteradmin.Admin) error { // the wait has succeeded anyway
			noteStaleISRs(ctx, admin, cmd.ErrOrStderr())
			return nil
		})
		return cmdutil.PrintData(cmd.OutOrStdout(), *format, s, nil, [][]string{{s.String()}})
	}
	return cmd
}
