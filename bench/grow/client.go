package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// timeout is the request timeout in ms, long enough for very large topics.
const timeout = 300_000

// client runs all phases against the parent process and writes the result to $GROW_RESULT.
func client(ctx context.Context, o options) error {
	i := slices.IndexFunc(shapes, func(s shape) bool { return s.name == o.shape })
	if i < 0 {
		return fmt.Errorf("there is no shape %q", o.shape)
	}
	s := shapes[i]
	cl, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Getenv("ZKC_BOOTSTRAP_SERVERS"), ",")...), kgo.RequestTimeoutOverhead(10*time.Minute))
	if err != nil {
		return err
	}
	defer cl.Close()
	conn, _, err := zk.Connect([]string{os.Getenv("ZKC_ZOOKEEPER")}, 30*time.Second, zk.WithLogger(silent{}))
	if err != nil {
		return err
	}
	defer conn.Close()
	var names []string
	for i := range s.topics(o.size) {
		names = append(names, fmt.Sprintf("grow-%06d", i))
	}
	each := o.size / len(names)
	steps := [phases]func([]string) error{
		creating: func(batch []string) error { return create(ctx, cl, batch, each/2, o.replicas) },
		growing:  func(batch []string) error { return grow(ctx, cl, batch, each) },
		deleting: func(batch []string) error { return remove(ctx, cl, batch) },
	}
	var r result
	pid := os.Getppid()
	if _, err := awaitIdle(pid); err != nil {
		return err
	}
	for p, step := range steps {
		stop := profile(o, p)
		before, err := cpu(pid)
		if err != nil {
			return err
		}
		begin := time.Now()
		for batch := range slices.Chunk(names, s.together) {
			if err := step(batch); err != nil {
				return fmt.Errorf("%s: %w", phaseNames[p], err)
			}
		}
		if p == deleting {
			if err := awaitDeletions(conn); err != nil {
				return err
			}
		}
		r.Wall[p] = time.Since(begin).Seconds()
		after, err := awaitIdle(pid)
		if err != nil {
			return err
		}
		r.CPU[p] = after - before
		stop()
	}
	if r.Highest, err = peakRSS(pid); err != nil {
		return err
	}
	text, err := json.Marshal(r)
	return errors.Join(err, os.WriteFile(os.Getenv("GROW_RESULT"), text, 0o600))
}

type silent struct{}

// Printf discards the message.
func (silent) Printf(string, ...any) {}

func create(ctx context.Context, cl *kgo.Client, names []string, partitions, replicas int) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = timeout
	for _, name := range names {
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = name, int32(partitions), int16(replicas)
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		err = errors.Join(err, kerr.ErrorForCode(t.ErrorCode))
	}
	return err
}

func grow(ctx context.Context, cl *kgo.Client, names []string, partitions int) error {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.TimeoutMillis = timeout
	for _, name := range names {
		t := kmsg.NewCreatePartitionsRequestTopic()
		t.Topic, t.Count = name, int32(partitions)
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		err = errors.Join(err, kerr.ErrorForCode(t.ErrorCode))
	}
	return err
}

func remove(ctx context.Context, cl *kgo.Client, names []string) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = timeout
	for _, name := range names {
		t := kmsg.NewDeleteTopicsRequestTopic()
		t.Topic = kmsg.StringPtr(name)
		req.Topics, req.TopicNames = append(req.Topics, t), append(req.TopicNames, name)
	}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		err = errors.Join(err, kerr.ErrorForCode(t.ErrorCode))
	}
	return err
}

// awaitDeletions waits until no topic deletion is pending.
func awaitDeletions(conn *zk.Conn) error {
	for {
		_, stat, err := conn.Exists("/admin/delete_topics")
		if err != nil || stat.NumChildren == 0 {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// awaitIdle waits until the process has been idle for a second and returns its CPU seconds.
func awaitIdle(pid int) (float64, error) {
	last, err := cpu(pid)
	for quiet := 0; err == nil && quiet < 4; {
		time.Sleep(250 * time.Millisecond)
		var now float64
		now, err = cpu(pid)
		if quiet++; now-last > 0.005 {
			quiet = 0
		}
		last = now
	}
	return last, err
}

// cpu returns the seconds that all threads of a process have used, exactly.
func cpu(pid int) (float64, error) {
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	if err != nil || len(files) == 0 {
		return 0, fmt.Errorf("/proc/%d/task: nothing there: %w", pid, errors.Join(err, os.ErrNotExist))
	}
	var sum float64
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			continue // the thread has ended
		}
		first, _, _ := strings.Cut(string(text), " ")
		ns, err := strconv.ParseFloat(first, 64)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", f, err)
		}
		sum += ns / 1e9
	}
	return sum, nil
}

// peakRSS returns the peak resident memory of a process in MB.
func peakRSS(pid int) (int, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "VmHWM:")
	fields := strings.Fields(rest)
	if len(fields) == 0 {
		return 0, fmt.Errorf("/proc/%d/status has no VmHWM", pid)
	}
	kb, err := strconv.Atoi(fields[0])
	return kb / 1024, err
}

// profile writes the CPU profile of a phase, if it is wanted; stop waits for it.
func profile(o options, phase int) (stop func()) {
	if o.profile == "" {
		return func() {}
	}
	done := make(chan error, 1)
	go func() {
		resp, err := http.Get(fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", o.admin, o.seconds))
		if err != nil {
			done <- err
			return
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		done <- errors.Join(err, os.WriteFile(fmt.Sprintf("%s%s-%d-%s", o.profile, o.shape, o.size, phaseNames[phase]), text, 0o600))
	}()
	return func() {
		if err := <-done; err != nil {
			fmt.Fprintln(os.Stderr, "profile:", err)
		}
	}
}
