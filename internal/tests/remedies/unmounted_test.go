package remedies

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Once its disk is mounted again, a broker passes every check of its files. So no check may replace the warning.

const unmountedWarning = `If a broker has run with its disk unmounted, do NOT start it yet: follow "A leader came back empty" in docs/lost-disks.md.`

// These match the titles of a default report.
const (
	startsAtOnce     = `Do this: start broker \d+, and run doctor again\. `
	startsAfterSteps = `Do this: start brokers? [\d, and]+, but FIRST do steps [^.]*\. `
	asksBrokers      = `Do this: ask the brokers BEFORE you start `
)

// wantWarning checks both default reports. One that only has the brokers asked starts nothing, and needs no warning.
func (s scene) wantWarning(withoutProbe, withProbe string) {
	s.t.Helper()
	time.Sleep(time.Minute) // until no broker has just started
	for command, title := range map[string]string{"doctor --probe=false": withoutProbe, "doctor": withProbe} {
		want := 1
		if title == asksBrokers {
			want = 0
		}
		if text := s.says(command, 1, title); strings.Count(text, unmountedWarning) != want {
			s.t.Errorf("%s: want the warning %d times: %s", command, want, text)
		}
	}
}

// leadUnmounted lets broker c start first after a power failure, without its disks. Clients write to t1 again.
// The returned function stops the broker, and mounts its disks.
func (s scene) leadUnmounted() (stopAndMount func()) {
	c := s.id('c')
	for _, id := range s.ids("bac") {
		s.halt(id)
	}
	dirs := s.hosts[c].options.LogDirs
	for _, dir := range dirs {
		s.must(os.Rename(dir, dir+".unmounted"))
	}
	s.start(c)
	for partition := range int32(3) {
		s.must(s.produce(kafka.TopicPartition{Topic: s.topic, Partition: partition}))
	}
	return func() {
		s.halt(c)
		for _, dir := range dirs {
			s.must(os.RemoveAll(dir))
			s.must(os.Rename(dir+".unmounted", dir))
		}
		if len(s.log(c, s.first())) == 0 {
			s.t.Fatal("the mounted disk has no records")
		}
	}
}

func TestStartOnADiskThatWasUnmountedHasTheWarning(t *testing.T) {
	const checksFolders, checksUnused = `.* still has its records`, `.* Check whether the .log files of unused-0`
	t.Run("it is the last in-sync replica, and all others are down", func(t *testing.T) {
		onThreeReplicas(t, func(s scene) {
			s.leadUnmounted()()
			s.wantWarning(startsAfterSteps+checksFolders, startsAfterSteps+checksFolders)
		})
	})
	t.Run("it is the last in-sync replica, and a follower has started since", func(t *testing.T) {
		onThreeReplicas(t, func(s scene) {
			s.leadUnmounted()()
			s.start(s.id('a'))
			s.wantWarning(asksBrokers, startsAfterSteps+checksFolders)
		})
	})
	t.Run("a follower has truncated, and the check names only unused partitions", func(t *testing.T) {
		onThreeReplicas(t, func(s scene) {
			stopAndMount := s.leadUnmounted()
			s.start(s.id('a'))
			time.Sleep(time.Minute)
			stopAndMount()
			s.start(s.id('b'))
			s.wantWarning(asksBrokers, startsAfterSteps+checksUnused)
		})
	})
}

func TestEachReportAlongAFullRestartHasTheWarning(t *testing.T) {
	onThreeReplicas(t, func(s scene) {
		for _, id := range s.ids("bac") {
			s.halt(id)
		}
		s.wantWarning(startsAfterSteps, startsAfterSteps)
		s.start(s.id('c'))
		s.wantWarning(asksBrokers, startsAfterSteps)
		s.start(s.id('a'))
		s.wantWarning(asksBrokers, startsAfterSteps)
		s.start(s.id('b'))
		s.says("wait", 0, `in sync$`)
		if text := s.says("doctor --probe", 0, `; ok$`); strings.Contains(text, "unmounted") {
			s.t.Errorf("the warning stays: %s", text)
		}
	})
}

func TestOneDeadBrokerHasTheWarning(t *testing.T) {
	onThreeReplicas(t, func(s scene) {
		s.createUsed("unreplicated", "b")
		s.kill(s.id('b'))
		s.wantWarning(startsAtOnce, startsAtOnce)
	})
}

func TestLastInSyncReplicaHasTheWarning(t *testing.T) {
	onScene(t, kafka.V3_9IV0, "db", func(s scene) {
		s.kill(s.id('b'))
		s.kill(s.id('d'))
		s.wantWarning(asksBrokers, startsAfterSteps)
	})
}
