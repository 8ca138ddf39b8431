package servecmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func brokerFaultCommand() *cobra.Command {
	var ops strings.Builder
	for _, op := range brokers.FaultOps {
		ops.WriteString(cmdutil.WrapAfter(fmt.Sprintf("  %-15s ", op.Op), op.Does))
	}
	cmd := &cobra.Command{
		Use: "fault --admin HOST:PORT --broker N --op OP", Short: "Inject a fault into a running emulated broker", Args: cobra.NoArgs,
		Long: "Sends an operation to the --admin port of a broker or dev process. Operations:\n" + ops.String(),
		Example: `  zkcontroller broker fault --admin 127.0.0.1:9097 --broker 2 --op kill
  zkcontroller broker fault --admin 127.0.0.1:9097 --broker 2 --op restart
  zkcontroller broker fault --admin 127.0.0.1:9097 --broker 3 --op cut --peer 1`,
	}
	f := cmd.Flags()
	admin := f.String("admin", "", "the --admin address of the broker process (ZKC_ADMIN)")
	cmdutil.AdminConfigFlag(cmd)
	var req brokers.FaultRequest
	broker := f.Int32("broker", -1, "id of the broker")
	f.StringVar(&req.Op, "op", "", "one of the operations listed above")
	follower := f.Int32("follower", -1, "pause, resume, slow: affect only this follower of the partitions that --broker leads")
	f.StringSliceVar(&req.Partitions, "partitions", nil, "comma-separated TOPIC-PARTITION names (default: all)")
	delay := f.Duration("delay", 0, "slow: replication delay; skew: clock offset, which may be negative")
	f.Int64Var(&req.BytesPerSecond, "bytes-per-second", 0, "slow: replication rate of followers")
	peer := f.Int32("peer", -1, "cut, mend: the broker, or controller, at the other end; under dev 1000 is the controller")
	f.StringVar(&req.API, "api", "", "answer: LeaderAndIsr, UpdateMetadata or StopReplica (default: all three)")
	f.StringVar(&req.Error, "error", "", "answer: Kafka error name, such as KAFKA_STORAGE_ERROR")
	f.IntVar(&req.Times, "times", 0, "answer: number of requests; 0 means until --op clear")
	timeout := f.Duration("timeout", 30*time.Second, "how long to wait for a response")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		*admin = cmp.Or(*admin, os.Getenv(cmdutil.AdminVariable))
		if *admin == "" || *broker < 0 || req.Op == "" {
			return cmdutil.UsageError("give --admin, --broker and --op")
		}
		req.Broker, req.DelayMS = kafka.BrokerID(*broker), delay.Milliseconds()
		if f.Changed("follower") {
			req.Follower = new(kafka.BrokerID(*follower))
		}
		if f.Changed("peer") {
			req.Peer = new(kafka.BrokerID(*peer))
		}
		transport, err := cmdutil.AdminTransport(cmd)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), *timeout)
		defer cancel()
		return postFault(ctx, cmd.OutOrStdout(), &http.Client{Transport: transport}, *admin, req)
	}
	return cmd
}

func noAdminPort(address string, why error) error {
	return fmt.Errorf("no --admin port of emulated brokers listens at %s (%w); give the address that dev prints as Faults, or that of broker --admin", address, why)
}

func postFault(ctx context.Context, out io.Writer, client *http.Client, admin string, req brokers.FaultRequest) error {
	body, err := json.Marshal(req)
	if err != nil {
		return err
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+admin+"/fault", bytes.NewReader(body))
	if err != nil {
		return cmdutil.UsageError("--admin %s: %w", admin, err)
	}
	resp, err := client.Do(post)
	if err != nil {
		if e, ok := errors.AsType[*url.Error](err); ok {
			err = e.Err // without the URL, which the user never typed
		}
		if ctx.Err() != nil {
			return errkind.Unreachable.Errorf("no answer from --admin %s: %w; the fault may have been applied, see --op status", admin, err)
		}
		return cmp.Or(cmdutil.AdminRefusal(admin, err), errkind.Unreachable.Wrap(noAdminPort(admin, err)))
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		return errkind.Unreachable.Errorf("read the answer of --admin %s: %w", admin, err)
	}
	var got brokers.FaultResponse
	if err := json.Unmarshal(answer, &got); err != nil || got.Op == "" {
		if resp.StatusCode != http.StatusBadRequest && resp.StatusCode != http.StatusServiceUnavailable {
			return noAdminPort(admin, fmt.Errorf("HTTP %s", resp.Status))
		}
		return errors.New(strings.TrimSpace(string(answer)))
	}
	if got.Error != "" {
		return errors.New(got.Error)
	}
	if got.State == nil {
		_, err = fmt.Fprintf(out, "broker %d: %s done\n", got.Broker, got.Op)
		return err
	}
	e := json.NewEncoder(out)
	e.SetIndent("", "  ")
	return e.Encode(got.State)
}
