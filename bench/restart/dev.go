//go:build unix

package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// dev is a running zkcontroller dev.
type dev struct{ *exec.Cmd }

// startDev returns when dev says that it is ready.
func startDev(o options, flags ...string) (dev, error) {
	d := dev{exec.Command(o.program, append([]string{"dev", "--data-dir", o.dir, "--port-base", strconv.Itoa(o.port), "--profile", o.profile}, flags...)...)}
	d.Stderr = os.Stderr
	out, err := d.StdoutPipe()
	if err == nil {
		err = d.Start()
	}
	if err != nil {
		return d, err
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "Ready in ") {
			go io.Copy(io.Discard, out)
			return d, nil
		}
	}
	return d, fmt.Errorf("dev ended before it was ready: %w", d.Wait())
}

func (d dev) stop(signal syscall.Signal) error {
	err := d.Process.Signal(signal)
	if ended := d.Wait(); signal != syscall.SIGKILL {
		return cmp.Or(err, ended)
	}
	return err
}

func (o options) client() (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers("127.0.0.1:"+strconv.Itoa(o.port+1)), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RequestTimeoutOverhead(time.Minute), kgo.ProduceRequestTimeout(time.Minute))
}

func (o options) names() (names []string) {
	for i := range o.topics {
		names = append(names, fmt.Sprintf("restart-%05d", i))
	}
	return names
}

// filledAtOnce is how many partitions get their records in one run of dev. Each replica that is
// written to keeps a file open, and ulimit -n may not allow that for all.
const filledAtOnce = 5000

// fill creates the topics and their records.
func fill(ctx context.Context, o options) error {
	for names := range slices.Chunk(o.names(), max(1, filledAtOnce/o.each)) {
		var flags []string
		for _, name := range names {
			flags = append(flags, "--topic", fmt.Sprintf("%s:%d:%d", name, o.each, replicas))
		}
		d, err := startDev(o, flags...)
		if err != nil {
			return err
		}
		if err := cmp.Or(produce(ctx, o, names), d.stop(syscall.SIGTERM)); err != nil {
			return err
		}
	}
	return nil
}

func produce(ctx context.Context, o options, names []string) error {
	cl, err := o.client()
	if err != nil {
		return err
	}
	defer cl.Close()
	value := make([]byte, 1024)
	for range o.records {
		var records []*kgo.Record
		for _, name := range names {
			for p := range o.each {
				records = append(records, &kgo.Record{Topic: name, Partition: int32(p), Value: value})
			}
		}
		if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

// verify checks that every partition has a full ISR, and a leader that serves all its records.
func verify(ctx context.Context, o options) error {
	cl, err := o.client()
	if err != nil {
		return err
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return err
	}
	ends, err := admin.ListEndOffsets(ctx)
	if err != nil {
		return err
	}
	for _, name := range o.names() {
		for p := range int32(o.each) {
			end, ok := ends.Lookup(name, p)
			if isr := topics[name].Partitions[p].ISR; !ok || end.Err != nil || end.Offset != int64(o.records) || len(isr) != replicas {
				return fmt.Errorf("%s-%d has the ISR %v and ends at %d of %d (%v)", name, p, isr, end.Offset, o.records, end.Err)
			}
		}
	}
	return nil
}
