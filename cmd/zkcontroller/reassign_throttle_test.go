package main

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// At 1 byte a second, each of the three fetches that the move needs is 11 s after the last.
func TestThrottleSlowsAMove(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic("pay"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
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
	for deadline := time.Now().Add(time.Minute); produce(1000) == nil; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the leader does not take up the topic's configuration")
		}
	}
	begun := time.Now()
	c.fault("resume", 3)
	time.Sleep(500 * time.Millisecond) // a move at full speed takes milliseconds
	if _, _, code := c.call(verifyStdin + " --preserve-throttles"); code == 0 && time.Since(begun) < 20*time.Second {
		t.Fatalf("the move was complete after %v", time.Since(begun))
	}
	c.want(executeStdin+" --additional --throttle 100000000 --wait", 0, "pay-0 +complete")
}
