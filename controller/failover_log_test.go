package controller_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// logOfStart returns what the controller logs when it starts.
func (r *rig) logOfStart(level logrus.Level) []*logrus.Entry {
	r.log.SetLevel(level)
	hook := logtest.NewLocal(r.log)
	r.handle(events.Startup{})
	return hook.AllEntries()
}

// partitionsLogged counts the partitions that the lines with a message and level name.
func partitionsLogged(lines []*logrus.Entry, message string, level logrus.Level) (n int) {
	for _, line := range lines {
		if line.Message == message && line.Level == level {
			n += len(line.Data["topic_partitions"].([]string))
		}
	}
	return n
}

func TestStartOnALargeClusterLogsACount(t *testing.T) {
	t.Parallel()
	const partitions = 100_000
	lines := newScatteredRig(t, partitions).logOfStart(logrus.InfoLevel)
	if len(lines) >= 100 {
		t.Errorf("%d lines", len(lines))
	}
	if !slices.ContainsFunc(lines, func(line *logrus.Entry) bool { return line.Data["partitions"] == partitions }) {
		t.Error("no line counts the partitions")
	}
}

func TestOnlyTheLoadOfALargeClusterIsLoggedAtDebug(t *testing.T) {
	t.Parallel()
	for partitions, level := range map[int]logrus.Level{1000: logrus.InfoLevel, 1100: logrus.DebugLevel} {
		t.Run(fmt.Sprint(partitions), func(t *testing.T) {
			r := newRig(t, partitions)
			death := zkserver.Op{Kind: zkserver.OpDelete, Path: zkpaths.BrokerPath(5), Version: zkserver.AnyVersion}
			if res := r.zk.Write(r.zk.NewSession(), death); res.Code != zkserver.OK {
				t.Fatal(res.Code)
			}
			lines := r.logOfStart(logrus.DebugLevel)
			if got := partitionsLogged(lines, "read leader and ISR", level); got != partitions {
				t.Errorf("%d states are logged at level %s", got, level)
			}
			ledByTheDead := partitions / 100 * 16
			if got := partitionsLogged(lines, "elected leader", logrus.InfoLevel); got != ledByTheDead {
				t.Errorf("%d of %d elections are logged", got, ledByTheDead)
			}
		})
	}
}
