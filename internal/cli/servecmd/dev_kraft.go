package servecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// kraftResults describes the cluster after each step.
var kraftResults = map[string]string{
	cluster.StepPrepare:  "the KRaft controller waits for the brokers",
	cluster.StepMigrate:  "the KRaft controller is in charge, in dual write",
	cluster.StepFailover: "the KRaft controller is in charge again",
	cluster.StepRollback: "the cluster is in ZooKeeper mode",
}

func devKRaftCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "kraft STEP", Short: "Migrate a running dev cluster to KRaft, or roll it back", Args: cobra.ArbitraryArgs,
		ValidArgs: []string{cluster.StepPrepare, cluster.StepMigrate, cluster.StepFailover, cluster.StepRollback},
		Long: `Performs one step in a cluster that was started with dev --kraft-migration, and
waits until the cluster has settled. Steps:
  prepare    start the KRaft controller; the ZooKeeper controller stays active
  migrate    prepare if necessary, and hand over to the KRaft controller
  failover   kill the KRaft controller and start it again
  rollback   remove the KRaft controller and return to ZooKeeper mode`,
		Example: `  zkcontroller dev kraft migrate --admin 9097
  zkcontroller dev kraft rollback --admin 9097`,
	}
	admin := cmd.Flags().String("admin", "", "the address that dev prints as Admin (ZKC_ADMIN)")
	timeout := cmdutil.DurationFlag(cmd.Flags(), "timeout", 6*time.Minute, "how long to wait for the step")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) != 1 || kraftResults[args[0]] == "" {
			return cmdutil.UsageError("give one step: %s", strings.Join(cmd.ValidArgs, ", "))
		}
		address, err := adminAddress(*admin, cmdutil.AdminPortTransport{})
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), *timeout)
		defer cancel()
		began := time.Now()
		if err := postKRaftStep(ctx, address, args[0]); err != nil {
			return err
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s done in %.1f s: %s\n", args[0], time.Since(began).Seconds(), kraftResults[args[0]])
		return err
	}
	return cmd
}

func postKRaftStep(ctx context.Context, admin, step string) error {
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+admin+"/kraft/"+step, nil)
	if err != nil {
		return cmdutil.UsageError("--admin %s: %w", admin, err)
	}
	noDev := func(why any) error {
		return fmt.Errorf("no dev cluster listens at %s (%v); give the address that dev prints as Admin", admin, why)
	}
	resp, err := cmdutil.AdminPortTransport{}.RoundTrip(post)
	if errors.Is(err, cmdutil.ErrAdminPortNeedsTLS) {
		return errkind.Refused.Errorf("--admin %s is secured, and such a cluster cannot migrate; start dev with --kraft-migration instead of --secure", admin)
	}
	if err != nil && ctx.Err() != nil {
		return errkind.Unreachable.Errorf("%s has not finished: %w; repeat the step, or roll back", step, ctx.Err())
	}
	if err != nil {
		return cmp.Or(cmdutil.AdminRefusal(admin, err), errkind.Unreachable.Wrap(noDev(err)))
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<16))
	switch text := strings.TrimSpace(string(body)); resp.StatusCode {
	case http.StatusNoContent:
		return nil
	case http.StatusConflict:
		return errkind.Refused.Errorf("%s", text)
	case http.StatusServiceUnavailable:
		return errors.New(text)
	}
	return noDev("HTTP " + resp.Status)
}

// checkKRaft validates --kraft-migration and --kafka, and sets the profile that they imply.
func (d *dev) checkKRaft(cmd *cobra.Command) error {
	switch {
	case d.kraft && d.kafka == "":
		return cmdutil.UsageError("--kraft-migration requires --kafka DIR, an unpacked Apache Kafka 3.9")
	case !d.kraft && d.kafka != "":
		return cmdutil.UsageError("--kafka requires --kraft-migration")
	case d.kraft && !cmd.Flags().Changed("profile"):
		d.profile = "3.9"
	}
	return nil
}
