package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// sizesFlags adds --sizes and, unless the command has it, --bootstrap-server with --command-config.
func sizesFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.String("sizes", "", "`FILE` of partition sizes: {\"t-0\":1048576} or the output of kafka-log-dirs.sh --describe")
	if f.Lookup("bootstrap-server") == nil {
		keyFlag(f, "bootstrap-server", "bootstrap.servers", "HOST:PORT[,HOST:PORT...] of brokers to ask for partition sizes")
		commandConfigFlag(f)
	}
}

// readSizesFile returns the sizes of --sizes, or nil without that flag.
func readSizesFile(cmd *cobra.Command) (planfile.Sizes, error) {
	if !cmd.Flags().Changed("sizes") {
		return nil, nil
	}
	return parseInput(cmd, "sizes", planfile.ParseSizes)
}

// readSizes returns the sizes of --sizes, or else of --bootstrap-server, or else nil.
func readSizes(cmd *cobra.Command) (planfile.Sizes, error) {
	f := cmd.Flags()
	if f.Changed("sizes") || !f.Changed("bootstrap-server") {
		warnOfUnusedCommandConfig(cmd)
		return readSizesFile(cmd)
	}
	timeout, err := f.GetDuration("timeout")
	if err != nil {
		return nil, err
	}
	settings, err := readCommandConfig(cmd)
	if err != nil {
		return nil, err
	}
	client, err := kafkaClient(flagsOf(cmd).text("bootstrap-server"), timeout, settings)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	defer showProgress(cmd.ErrOrStderr(), "asking the brokers for sizes")()
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), timeout, timeLimit(timeout))
	defer cancel()
	sizes, err := byRequest{client: client, timeout: timeout}.sizes(ctx)
	return sizes, timedOut(ctx, err)
}

// sizes is like logSizes, with a remedy in its error.
func (a byRequest) sizes(ctx context.Context) (planfile.Sizes, error) {
	sizes, err := a.logSizes(ctx)
	if err == nil {
		return sizes, nil
	}
	kind := errkind.Unreachable
	if e := a.client.settings.Diagnose(ctx, a.client.seed, err); e != nil {
		if err = e; !e.Closed {
			kind = errkind.Refused
		}
	} else if notAuthorized(err) {
		kind = errkind.Other
	}
	return nil, kind.Errorf("ask the brokers for sizes (DescribeLogDirs): %w; --sizes takes them from a file", err)
}

// logSizes returns the size of each partition's largest replica. It fails only if no broker answers.
func (a byRequest) logSizes(ctx context.Context) (planfile.Sizes, error) {
	sizes, answered := planfile.Sizes{}, false
	var failure error
	var shards []kgo.ResponseShard
	for try := 0; len(shards) == 0 && try <= len(a.client.SeedBrokers()); try++ { // see metadata
		shards = a.client.RequestSharded(ctx, kmsg.NewPtrDescribeLogDirsRequest())
	}
	for _, shard := range shards {
		resp, ok := shard.Resp.(*kmsg.DescribeLogDirsResponse)
		if shard.Err != nil || !ok {
			failure = cmp.Or(failure, shard.Err)
			continue
		}
		if err := logDirsError(resp); err != nil {
			failure = err
			continue
		}
		answered = true
		for _, dir := range resp.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
					sizes[tp] = max(sizes[tp], p.Size)
				}
			}
		}
	}
	if !answered && failure != nil {
		return nil, failure
	}
	return sizes, nil
}
