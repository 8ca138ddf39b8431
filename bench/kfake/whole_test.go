package kfake

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

// BenchmarkWholeTest measures all that an ordinary test waits for. ../whole-test.sh runs it.
func BenchmarkWholeTest(b *testing.B) {
	b.Run("fixture", func(b *testing.B) { compare(b, startFixture, wholeTest, 100, nil) })
	b.Run("zktest", func(b *testing.B) { compare(b, startWithFixtureOption, wholeTest, 100, nil) })
}

func startWithFixtureOption(ctx context.Context) ([]string, func() error, error) {
	return startZktest(ctx, zktest.Fixture())
}

// startFixture starts the program as the wrappers do.
func startFixture(ctx context.Context) ([]string, func() error, error) {
	cmd := exec.CommandContext(ctx, "../../bin/zkcontroller", "dev", "--fixture",
		"--brokers", strconv.Itoa(brokers), "--topic", fmt.Sprintf("%s:%d:%d", topic, partitions, brokers))
	cmd.Env = []string{} // without ZKC_* variables
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, nil, fmt.Errorf(`%w; run "make build"`, err)
	}
	stop := func() error { return errors.Join(stdin.Close(), cmd.Wait()) }
	var ready struct {
		Servers string `json:"bootstrap_servers"`
	}
	if err := json.NewDecoder(stdout).Decode(&ready); err != nil {
		return nil, nil, errors.Join(err, stop())
	}
	return strings.Split(ready.Servers, ","), stop, nil
}

// wholeTest returns how long it takes to start a cluster, write records of 1 KiB, read and commit them
// in a group, close the clients and stop the cluster.
func wholeTest(b *testing.B, start starter, records int, options []kgo.Opt) time.Duration {
	ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
	defer cancel()
	value := bytes.Repeat([]byte("x"), 1024)
	began := time.Now()
	bootstrap, stop, err := start(ctx)
	check(b, err)
	options = append(slices.Clip(options), kgo.SeedBrokers(bootstrap...))

	producer, err := kgo.NewClient(append(options, kgo.DefaultProduceTopic(topic))...)
	check(b, err)
	produced := kgo.AbortingFirstErrPromise(producer)
	for range records {
		producer.Produce(ctx, kgo.SliceRecord(value), produced.Promise())
	}
	check(b, producer.Flush(ctx))
	check(b, produced.Err())
	producer.Close()

	consumer, err := kgo.NewClient(append(options, kgo.ConsumeTopics(topic), kgo.ConsumerGroup("billing"))...)
	check(b, err)
	for read := 0; read < records; {
		fetches := consumer.PollFetches(ctx)
		check(b, fetches.Err())
		read += fetches.NumRecords()
	}
	check(b, consumer.CommitUncommittedOffsets(ctx))
	consumer.Close()

	check(b, stop())
	return time.Since(began)
}
