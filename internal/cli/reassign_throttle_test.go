package cli

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

// At 1 byte a second, each of the three fetches that the move needs is 11 s after the last.
func TestThrottleSlowsAMove(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	c.want("topics create --topic tick --replica-assignment 1:3", 0, "created")
	c.settle("topics describe", `tick +0 +1 `)
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic("pay"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	produce := func(bytes int) error {
		value := make([]byte, bytes)
		rand.Read(value)
		return client.ProduceSync(t.Context(), kgo.SliceRecord(value)).FirstErr()
	}
	for range 3 {
		if err := produce(600_000); err != nil {
			t.Fatal(err)
		}
	}
	c.fault("pause", 3)
	c.stdin = movePay("1,3")
	c.want(executeStdin+" --throttle 1", 0, "")
	// The leader reads changes in order, so it knows the throttle once it knows a later change.
	c.want("topics alter --topic pay --config max.message.bytes=500", 0, "")
	await := func(what string, holds func() bool) {
		t.Helper()
		tick := time.Tick(10 * time.Millisecond)
		for deadline := time.Now().Add(time.Minute); !holds(); <-tick {
			if time.Now().After(deadline) {
				t.Fatalf("still waiting for %s", what)
			}
		}
	}
	await("the leader to take up the topic's configuration", func() bool { return produce(1000) != nil })
	await("the new replica", func() bool { return copiedOfPay(c) >= 0 })
	begun := time.Now()
	c.fault("resume", 3)
	// Each acknowledgement needs a fetch of broker 3 from broker 1. Without a throttle, the first
	// three would bring the records of pay along.
	for range 10 {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "tick"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	_, _, code := c.call(verifyStdin + " --preserve-throttles")
	// On a machine that has stalled for that long, the throttle has let all records pass.
	if copied := copiedOfPay(c); (copied >= 3 || code == 0) && time.Since(begun) < 20*time.Second {
		t.Fatalf("%d records were copied after %v; exit code %d of the verification", copied, time.Since(begun), code)
	}
	c.want(executeStdin+" --additional --throttle 100000000 --wait", 0, "pay-0 +complete")
}

// copiedOfPay returns the log end offset of pay-0 on broker 3, or -1 if it has no such replica.
func copiedOfPay(c *toolCluster) int64 {
	c.t.Helper()
	status, err := c.Fault(c.t.Context(), zktest.FaultRequest{Broker: 3, Op: "status"})
	if err != nil {
		c.t.Fatal(err)
	}
	for _, p := range status.Partitions {
		if p.Partition.String() == "pay-0" && p.Log != nil {
			return p.Log.End
		}
	}
	return -1
}
