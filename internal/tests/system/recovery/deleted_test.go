package recovery

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// leaveOutFlags matches the flags of each choice that says that topics were deleted.
var leaveOutFlags = regexp.MustCompile(`(?m)^   - if there was, .*\n(?:     \S.*\n)*       (--.*)`)

// Broker 3 is down until the loss, and has missed the deletion of two topics and of some records.
func TestBrokerHasMissedDeletions(t *testing.T) {
	t.Parallel()
	c := startEmptyCluster(t, "3.9.1", 1, "", "log.segment.delete.delay.ms=100", "log.flush.start.offset.checkpoint.interval.ms=200",
		"replica.high.watermark.checkpoint.interval.ms=200")
	for _, topic := range []string{"moved", "deleted", "erased"} {
		c.createOn(topic, "3:1:2")
		c.acknowledge(c.producer, numbered(topic, 0, 100))
		c.awaitCheckpoint(highWatermarks, topic, 100, c.brokers...)
	}
	c.brokers[2].Stop()
	stopped := time.Now()

	c.reassign([]string{"moved"}, offBroker3)
	c.deleteTopic("moved")
	testenv.Eventually(t, "the deletion has ended", func() bool {
		s, ok := program.StatusOf(t, c.zk)
		return ok && len(s.Deletions) == 0
	})
	backup := c.members.backUp(t)
	c.deleteTopic("deleted") // it waits for broker 3
	var upTo kadm.Offsets
	upTo.AddOffset("erased", 0, 60, -1)
	erased, err := c.admin().DeleteRecords(c.patiently(), upTo)
	must(t, err)
	must(t, erased.Error())
	c.acked["erased"] = c.acked["erased"][60:]
	c.awaitCheckpoint("log-start-offset-checkpoint", "erased", 60, c.brokers[:2]...)
	time.Sleep(time.Until(stopped.Add(7 * time.Second))) // without a backup, the others must have run over five seconds longer

	c.eachRecovery(backup, func(o operator, backupFlag string) {
		flags := []string{"--brokers 1,2,3", backupFlag}
		out, _ := o.preview(flags...)
		o.wantText(out, `may have been deleted, [^:]*: (deleted, )?moved`, `may have been deleted, [^:]*: deleted`)
		for _, choice := range leaveOutFlags.FindAllStringSubmatch(out, -1) {
			flags = append(flags, choice[1])
		}
		o.write(flags...)
		c.startAndCheck(o, c.brokers)
		if topics := strings.Fields(o.paste("topics list")); slices.Contains(topics, "moved") || slices.Contains(topics, "deleted") {
			t.Error("a deleted topic is back")
		}
		c.readAll()
	})
}

// build takes a checkpoint from before a topic's last record for proof that its broker has removed no replica since.
func TestKafkaSavesRecoveryPointsWhenItRemovesAReplica(t *testing.T) {
	for _, release := range []string{"3.9.1", "2.4.1"} {
		t.Run(release, func(t *testing.T) {
			c := startEmptyCluster(t, release, 1, "", "log.segment.delete.delay.ms=100", "log.flush.offset.checkpoint.interval.ms=3600000", "min.insync.replicas=1")
			topics := []string{"a", "b", "c"} // the broker has two log directories, so the first has a neighbor
			for _, topic := range topics {
				c.createOn(topic, "1")
				c.acknowledge(c.producer, numbered(topic, 0, 1))
			}
			for _, topic := range topics {
				folders, _ := filepath.Glob(filepath.Join(c.brokers[0].dir, "*", topic+"-0"))
				file, longAgo := filepath.Join(filepath.Dir(folders[0]), commitlog.RecoveryPointFile), time.Now().Add(-time.Hour)
				must(t, os.Chtimes(file, longAgo, longAgo))
				c.deleteTopic(topic)
				left, _ := filepath.Glob(filepath.Join(filepath.Dir(file), "*-0"))
				info, err := os.Stat(file)
				must(t, err)
				// A scan makes no use of the time if the directory is empty.
				if saved := info.ModTime().After(longAgo.Add(time.Minute)); !saved && len(left) > 0 {
					t.Errorf("%s was removed, %v are left, and the checkpoint is not saved", topic, left)
				}
			}
		})
	}
}

// deleteTopic asks for a deletion, and waits until brokers 1 and 2 have removed their folders.
func (c *cluster) deleteTopic(topic string) {
	c.Helper()
	c.run("zk", "create", "/admin/delete_topics/"+topic)
	delete(c.acked, topic)
	for _, b := range c.brokers[:2] {
		testenv.Eventually(c.T, topic+" is removed", func() bool {
			folders, _ := filepath.Glob(filepath.Join(b.dir, "*", topic+"-0*"))
			return len(folders) == 0
		})
	}
}
