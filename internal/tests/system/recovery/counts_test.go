package recovery

import (
	"fmt"
	"slices"
	"testing"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// The lost broker had the only replica of the last partition of __consumer_offsets and of a keyed topic.
// With a partition less, groups and keys would hash to other partitions.
func TestLastPartitionsAreLostWithABroker(t *testing.T) {
	t.Parallel()
	const offsetsPartitions, keyedPartitions = 50, 6
	c := startEmptyCluster(t, "2.4.1", 1, "", "min.insync.replicas=1", "offsets.topic.replication.factor=1", fmt.Sprint("offsets.topic.num.partitions=", offsetsPartitions))
	c.create("orders")
	committed := map[string]int64{}
	for i := range 30 {
		group := fmt.Sprint("group-", i)
		c.write(c.producer, "orders")
		committed[group] = ends(c.acked["orders"])[0]
		c.await("the commit of "+group, func(admin *kadm.Client) error {
			var offsets kadm.Offsets
			offsets.AddOffset("orders", 0, committed[group], -1)
			return admin.CommitAllOffsets(c.Context(), group, offsets)
		})
	}
	placed := c.assignment(kafka.OffsetsTopic)
	lost := placed[offsetsPartitions-1][0]
	first, second := lost%3+1, (lost+1)%3+1
	c.createOn("keyed", fmt.Sprintf("%d,%d,%[1]d,%[2]d,%[1]d,%[3]d", first, second, lost))
	c.write(c.producer, "keyed") // to the first three partitions
	c.run("wait")
	backup := c.members.backUp(t)
	for group := range committed {
		if placed[groupPartition(group, offsetsPartitions)][0] == lost {
			delete(committed, group)
		}
	}
	if len(committed) < 10 {
		t.Fatalf("only %d groups have offsets on the other brokers", len(committed))
	}

	c.members.kill()
	c.brokers[lost-1].Kill()
	c.brokers = slices.Delete(slices.Clone(c.brokers), lost-1, lost)
	c.seeds = slices.Delete(c.seeds, lost-1, lost)
	survivors := fmt.Sprintf("--brokers %d,%d", c.brokers[0].id, c.brokers[1].id)
	c.eachRecovery(backup, func(o operator, backupFlag string) {
		flags := []string{survivors, backupFlag}
		if backupFlag == "" {
			out, asked := o.preview(flags...)
			if !asked {
				t.Fatal("without a backup, build must ask for the numbers of partitions")
			}
			o.wantText(out, "__consumer_offsets has 49", "keyed has 5", "--partitions __consumer_offsets=50")
			flags = append(flags, "--partitions __consumer_offsets=50 --partitions keyed=6")
		}
		o.write(flags...)
		c.startAndCheck(o, c.brokers)
		for topic, want := range map[string]int{kafka.OffsetsTopic: offsetsPartitions, "keyed": keyedPartitions} {
			if got := len(c.assignment(topic)); got != want {
				t.Errorf("%s has %d of %d partitions", topic, got, want)
			}
		}
		c.checkCommitted(committed)
		c.readAll()
	})
}

// groupPartition is Kafka's choice of a partition of the offsets topic, from Java's String.hashCode.
func groupPartition(group string, count int32) int32 {
	var hash int32
	for _, unit := range utf16.Encode([]rune(group)) {
		hash = 31*hash + int32(unit)
	}
	return max(hash, -hash, 0) % count
}

// checkCommitted counts the groups that find their offset of orders-0.
func (c *cluster) checkCommitted(want map[string]int64) {
	c.Helper()
	admin, found := c.admin(), 0
	defer admin.Close()
	for group, offset := range want {
		offsets, err := admin.FetchOffsets(c.patiently(), group)
		must(c.T, err)
		if got, _ := offsets.Lookup("orders", 0); got.At == offset {
			found++
		}
	}
	c.Logf("%d of %d groups find the offsets that were on surviving disks", found, len(want))
	if found != len(want) {
		c.Fail()
	}
}
