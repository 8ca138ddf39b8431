package troubles

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// After a power failure, broker 1 starts with its disks unmounted. Both followers truncate, so those disks have the last copy.
// The test then follows "A leader came back empty" in docs/lost-disks.md, and puts the old log of one topic back.
func TestLeaderStartedWithoutItsDisks(t *testing.T) {
	props := []string{"offsets.topic.replication.factor=3", "offsets.topic.num.partitions=1"}
	e := &emptied{cluster: startCluster(t, "3.9.1", []string{"a", "b", "c"}, props...)}
	e.writer = e.client(kgo.DisableIdempotentWrite(), kgo.UnknownTopicRetries(-1))
	defer e.writer.Close()
	e.create("restored", "1:2:3")
	e.create("abandoned", "2:3:1") // goes on with the new log
	e.create("single", "1")        // keeps broker 1 in its ISR
	topics := []string{"restored", "abandoned", "single"}
	before := e.sendToEach(topics, oldRecords)
	offsets := kadm.OffsetsList{{Topic: "restored", At: oldRecords, LeaderEpoch: -1}}.Offsets()
	testenv.Eventually(e, "an offset is committed", func() bool {
		return kadm.NewClient(e.writer).CommitAllOffsets(e.Context(), readersGroup, offsets) == nil
	})
	e.awaitInSync()

	e.cutPower()
	mount := e.unmount(1)
	for _, id := range []int{1, 2, 3} {
		e.start(id)
	}
	e.awaitInSync()
	meanwhile := e.sendToEach(topics, newRecords)
	for id := range e.brokers {
		e.wantRecords("a replica after the loss", e.storedRecords(id, "restored"), meanwhile["restored"])
	}

	// Setting the logs aside.
	r := runbook{e.cluster, testenv.StartTools(t)}
	withInternal := append(slices.Clone(topics), "__consumer_offsets")
	r.forbidUnclean(withInternal) // step 1
	e.stopInTurn(1)
	hidden := e.copyFolders(1)
	mount()
	// Nothing shows doctor that this start would erase the last copy.
	e.want(1, `Do this: start broker 1, and run doctor again. If a broker has run with its disk unmounted, do NOT start it yet: follow "A leader came back empty"`,
		"doctor", "--probe", "--zookeeper", e.zk.Addr())
	oldDisk := e.copyFolders(1)
	r.setAside(1, withInternal) // steps 2 and 3

	// Putting an old log back, as step 4 offers.
	old, now := filepath.Join(oldDisk, "restored-0"), e.folders(2, "restored-0")[0]
	if lost, back := r.givenUp(old, now), r.broughtBack(old, now); len(lost) != newRecords || len(back) != oldRecords { // step 1
		t.Fatalf("the guide gives up %q and brings back %q, want %d and %d records", lost, back, newRecords, oldRecords)
	}
	chosen := []string{"restored-0"}
	good := r.chooseCopies(chosen, oldDisk) // step 3
	e.stopInTurn(2, 3)                      // step 4
	r.replaceFolders(2, good)               // step 5
	r.replaceFolders(3, good)
	e.must(os.CopyFS(e.brokers[1].logDirs()[0], os.DirFS(good))) // step 6: broker 1's folder was set aside
	for id := range e.brokers {
		r.checkFolders(id, good, chosen)
	}
	for _, id := range []int{3, 2, 1} { // step 7
		e.start(id)
	}
	e.awaitInSync()
	if out := r.consumerGroups("--all-groups", "--describe"); strings.Contains(out, readersGroup) { // step 8
		t.Errorf("the guide says that a group without offsets is missing from this list:\n%s", out)
	}
	r.unsetUnclean(withInternal)

	for _, topic := range topics {
		e.wantRecords("the old disk's copy of "+topic, e.savedRecords(oldDisk, topic), before[topic])
		e.wantRecords("the copy of the hidden folder of "+topic, e.savedRecords(hidden, topic), meanwhile[topic])
	}
	served := map[string][]string{"restored": before["restored"], "abandoned": meanwhile["abandoned"], "single": before["single"]}
	for topic, want := range served {
		e.wantRecords("broker 1's replica of "+topic, e.storedRecords(1, topic), want)
		e.wantRecords("a consumer of "+topic, e.consumeUntil(topic, want[len(want)-1]), want)
	}
}

func (e *emptied) sendToEach(topics []string, n int) map[string][]string {
	records := map[string][]string{}
	for _, topic := range topics {
		records[topic] = e.send(e.writer, topic, n)
	}
	return records
}

// cutPower kills all brokers before any session ends, so that no ISR shrinks.
func (c *cluster) cutPower() {
	for _, b := range c.brokers {
		b.Kill()
	}
	for id := range c.brokers {
		c.endSession(id)
	}
}

// unmount takes a stopped broker's log directories away. mount puts them back, and discards what a real mount would hide.
func (c *cluster) unmount(id int) (mount func()) {
	dirs := c.brokers[id].logDirs()
	for _, dir := range dirs {
		c.must(os.Rename(dir, dir+".unmounted"))
	}
	return func() {
		for _, dir := range dirs {
			c.must(os.RemoveAll(dir))
			c.must(os.Rename(dir+".unmounted", dir))
		}
	}
}

func (c *cluster) wantRecords(where string, got, want []string) {
	c.Helper()
	if !slices.Equal(got, want) {
		c.Fatalf("%s has\n%v, want\n%v", where, got, want)
	}
}
