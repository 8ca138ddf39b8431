package troubles

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func brokerIsKilled(n *outage) {
	n.lastHealthyMoment()
	n.kill(2)
	n.ledger.writeEverywhere(10)
}

func brokerHangs(n *outage) {
	n.lastHealthyMoment()
	n.must(n.brokers[2].Signal(syscall.SIGSTOP))
	n.frozen[2] = true
	n.endSession(2)
}

func powerFails(n *outage) {
	n.lastHealthyMoment()
	n.cutPower(1, 2, 3)
}

// Broker 3 lacks acknowledged records, and for some of them only one other disk is left.
func powerFailsWhilePatching(n *outage) {
	n.lastHealthyMoment()
	n.brokers[3].Stop()
	n.cutPower(1, 2)
}

// cutPower kills brokers at once and under traffic, so that leaders have records that their followers lack.
func (n *outage) cutPower(ids ...int) {
	stop := n.ledger.keepWriting()
	for _, id := range ids {
		n.must(n.brokers[id].Signal(syscall.SIGKILL))
	}
	stop()
	for _, id := range ids {
		n.kill(id)
	}
	for _, tp := range n.ledger.partitions() {
		ends := map[int]int64{}
		for id := range n.brokers {
			if log := n.logOf(id, tp.String()); log != nil {
				ends[id] = log[len(log)-1].end
			}
		}
		n.Logf("the logs of %s end at %v", tp, ends)
	}
}

func machineIsGoneWithTopic(n *outage) {
	n.create("metrics", "1,2,3")
	n.ledger.writeEverywhere(10)
	n.lastHealthyMoment()
	n.loseMachine(3)
}

// The names of the groups put their offsets into consecutive partitions, and so on all brokers.
func machineIsGoneWithOffsets(n *outage) {
	for i := range 6 {
		n.ledger.commit(fmt.Sprint("team-", i))
	}
	n.lastHealthyMoment()
	n.loseMachine(3)
}

func brokerIsReplaced(n *outage) {
	n.lastHealthyMoment()
	n.loseMachine(3)
	n.addBroker(4, 3)
}

func (n *outage) loseMachine(id int) {
	n.kill(id)
	n.wipe(id)
	n.gone[id] = true
	for name, replicas := range n.assignments() {
		if slices.Equal(replicas, []int32{int32(id)}) {
			n.ledger.writeOff(partitionNamed(name))
		}
	}
}

func (n *outage) wipe(id int) {
	for _, dir := range n.brokers[id].logDirs() {
		n.must(os.RemoveAll(dir))
	}
}

func wrongPortIsAdvertised(n *outage) {
	n.lastHealthyMoment()
	port := testenv.FreePort(n) // reserved, so nothing listens there
	undo := n.configure(2, fmt.Sprintf("advertised.listeners=PLAINTEXT://127.0.0.1:%d", port))
	n.correctPort = func() int { undo(); return 2 }
	n.restart(2)
}

// The throttle is a sensible one: the reassignment ends soon after its target is back.
func throttledTargetDies(n *outage) {
	n.create("retired", "2:3")
	n.beginThrottledMove(24, 1_000_000)
	n.kill(3)
	n.run("topics", "delete", "--topic", "retired")
	n.awaitNode("/brokers/topics/archive", `"adding_replicas":\{"0":\[3\]`)
}

// Megabytes were meant. Kafka may still let one fetch of 1 MB through in each quota window of 11 seconds,
// and the partition is large enough to outlast the test even then.
func throttleHasWrongUnit(n *outage) { n.beginThrottledMove(60, 50) }

// beginThrottledMove moves a replica of a new topic from broker 2 to broker 3.
func (n *outage) beginThrottledMove(megabytes, bytesPerSecond int) {
	n.create("archive", "1:2")
	n.ledger.write(partitionNamed("archive-0"), 2*megabytes, 500_000)
	n.lastHealthyMoment()
	n.run("reassign", "execute", "--reassignment-json-file", n.plan("archive", 1, 3), "--throttle", fmt.Sprint(bytesPerSecond))
	testenv.Eventually(n, "broker 3 has the new replica", func() bool { return n.folders(3, "archive-0") != nil })
}

// Only the full disk has the last records of the journal.
func lastDiskFills(n *outage) {
	n.create("journal", "1:2")
	n.ledger.writeEverywhere(10)
	fill := n.limitDisk(1, filepath.Dir(n.folders(1, "journal-0")[0]))
	n.lastHealthyMoment()
	n.brokers[2].Stop()
	n.awaitState("journal", `"isr":\[1\]`)
	n.ledger.writeEverywhere(10)
	n.freeDisk = fill()
	n.awaitState("journal", `"leader":-1`) // at the latest, the next checkpoint of the high watermarks fails
}

// limitDisk moves a log directory to a small file system, which fill then fills. Without the right to mount
// one, fill links the next checkpoint to /dev/full, where a write fails with the same error.
func (n *outage) limitDisk(id int, dir string) (fill func() (free func())) {
	n.unusual = true
	disk := n.TempDir()
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", disk).CombinedOutput(); err != nil {
		n.Logf("/dev/full stands in for a small file system: %v: %s", err, out)
		return func() func() {
			link := filepath.Join(dir, "replication-offset-checkpoint.tmp")
			n.must(testenv.Poll(testenv.Patience, func() error { return os.Symlink("/dev/full", link) }))
			return func() { n.must(os.Remove(link)) }
		}
	}
	n.Cleanup(func() {
		n.brokers[id].Kill()
		n.must(exec.Command("umount", disk).Run())
	})
	n.brokers[id].Stop()
	n.removeReplicas(id, "*-delete") // the large topics of earlier outages would not fit
	n.must(os.CopyFS(disk, os.DirFS(dir)))
	n.must(os.RemoveAll(dir))
	n.must(os.Symlink(disk, dir))
	n.start(id)
	n.awaitInSync()
	n.run("elect", "preferred", "--all-topic-partitions")
	n.awaitNode("/admin/preferred_replica_election", "^missing$")
	return func() func() {
		filler := filepath.Join(disk, "heap.dump")
		if err := os.WriteFile(filler, make([]byte, 64<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
			n.Fatalf("the disk is not full: %v", err)
		}
		return func() { n.must(os.Remove(filler)) }
	}
}

// Nobody has set inter.broker.protocol.version, so broker 1 cannot read the requests of broker 2.
func upgradeIsBotched(n *outage) {
	testenv.KafkaJars(n, current.release)
	n.lastHealthyMoment()
	n.unusual = true
	n.brokers[2].Stop()
	n.ledger.writeEverywhere(10)
	n.brokers[2].Version = current.release
	n.start(2)
	n.awaitNode("/controller", `"brokerid":1`)
}

// Broker 1 pauses during the election, so that the upgraded broker wins it.
func upgradedBrokerTakesControl(n *outage) {
	upgradeIsBotched(n)
	n.must(n.brokers[1].Signal(syscall.SIGSTOP))
	n.session(func(z *zk.Conn) { n.must(z.Delete("/controller", -1)) })
	testenv.Eventually(n, "broker 2 is elected", func() bool { return strings.Contains(n.get("/controller"), `"brokerid":2`) })
	n.must(n.brokers[1].Signal(syscall.SIGCONT))
}
