package pending

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Each write may be denied, and someone else may change the znodes between two events. A note is right after each event
// whose writes were allowed, and a failure is reported until then.
func TestZooKeeperAgreesWithMemoryAfterEveryOutcomeOfEveryWrite(t *testing.T) {
	t.Parallel()
	const depth, maxDenials = 3, 2
	steps := []string{"note t", "note u", "finish t", "someone deletes all", "someone creates t"}
	for path := range choices.All() {
		f := newFixture(quiet)
		f.addPartition("u", 0)
		var history []string
		denials, denied := 0, false
		f.denies = func(w zkpaths.Write) bool {
			if denials == maxDenials || path.Pick(2) == 0 {
				return false
			}
			history = append(history, "denied: "+w.Path)
			denials++
			denied = true
			return true
		}
		stored := false // the last note of t was written, and has not been finished
		for range depth {
			step := steps[path.Pick(len(steps))]
			history, denied = append(history, step), false
			switch verb, topic, _ := strings.Cut(step, " "); {
			case verb == "note":
				p := f.state.Topic(topic).Partitions()[0]
				p.LeaderEpoch++
				f.note(deletionOf(p, 3))
				agrees := strings.Contains(string(f.zk[dir+"/"+topic].Data), fmt.Sprintf(`{"3":{"0":%d}}`, p.LeaderEpoch))
				if reported := f.cfg.Damage.Any(); reported == agrees || !agrees && !denied {
					t.Fatalf("after %q: the note is right: %t, and a failure is reported: %t", history, agrees, reported)
				}
				stored = stored || agrees && topic == "t"
			case verb == "finish":
				hadOther, wasReported := f.zk.has(dir+"/u"), f.cfg.Damage.Any()
				f.ForgetTopic("t")
				f.endEvent()
				left, reported := stored && f.zk.has(dir+"/t"), f.cfg.Damage.Any()
				if left && !(denied && reported) || reported && !denied && !wasReported || hadOther != f.zk.has(dir+"/u") {
					t.Fatalf("after %q: ZooKeeper has %q, and a failure is reported: %t", history, f.zk.paths(), reported)
				}
				stored = false
			case step == "someone deletes all":
				clear(f.zk)
			default:
				f.zk[dir], f.zk[dir+"/t"] = zkpaths.Node{}, zkpaths.Node{}
			}
		}
	}
}

// wantWrites takes the writes since its last call, such as "create t". The parent znode is ".".
func (f *fixture) wantWrites(t *testing.T, want ...string) {
	t.Helper()
	verbs := map[zkpaths.WriteOp]string{zkpaths.Create: "create", zkpaths.Set: "set", zkpaths.Delete: "delete"}
	got := slicesx.Map(f.writes, func(w zkpaths.Write) string {
		if w.Path == dir {
			return verbs[w.Op] + " ."
		}
		return verbs[w.Op] + " " + strings.TrimPrefix(w.Path, dir+"/")
	})
	f.writes = nil
	if !slices.Equal(got, want) {
		t.Errorf("the writes are %q, want %q", got, want)
	}
}

func TestNoWriteIsWasted(t *testing.T) {
	t.Parallel()
	f := newFixture(quiet)
	first, second, third := deletionOf(f.p, 3), deletionOf(f.addPartition("t", 1), 3), deletionOf(f.p, 4)
	u, v := deletionOf(f.addPartition("u", 0), 3), deletionOf(f.addPartition("v", 0), 3)
	f.note()
	f.wantWrites(t)
	for range 2 { // the second round finds everything as the first did
		f.note(u, first, second)
		f.wantWrites(t, "create .", "create t", "create u")
		f.note(third, v)
		f.wantWrites(t, "set t", "create v")

		f.Confirm(answerTo(first, second))
		f.endEvent()
		f.wantWrites(t)
		f.Confirm(answerTo(third))
		f.endEvent()
		f.wantWrites(t, "delete t")
		f.Confirm(answerTo(v, u))
		f.endEvent()
		f.wantWrites(t, "delete u", "delete v", "delete .")
		f.endEvent()
		f.wantWrites(t)
	}

	f.note(first)
	f.failover()
	f.writes = nil
	f.note(third, u)
	f.wantWrites(t, "set t", "create u")
}

func TestANoteThatWasNeverStoredIsNotDeleted(t *testing.T) {
	t.Parallel()
	f := withLog()
	f.denies = func(w zkpaths.Write) bool { return w.Op == zkpaths.Create && w.Path != dir }
	f.note(deletionOf(f.p, 3))
	f.wantWarnings(t, "cannot be written: no-auth")
	if !f.MayDelete(deletionOf(f.p, 3).PartitionReplica, 13) {
		t.Error("the failure holds up the deletion")
	}
	f.ForgetTopic("t")
	f.wantNote(t, false)
	f.wantWrites(t, "create .", "create t", "delete .")
}

func TestAParentThatCouldNotBeCreatedIsNotDeleted(t *testing.T) {
	t.Parallel()
	f := withLog()
	f.denies = func(w zkpaths.Write) bool { return w.Path == dir }
	f.note(deletionOf(f.p, 3))
	f.wantWrites(t, "create .", "create t", "create .", "create t")
	f.wantWarnings(t, "cannot be written")
	f.ForgetTopic("t")
	f.endEvent()
	f.wantWrites(t)
}

func TestAParentThatSomeoneElseHasCreatedIsRemovedWithTheLastNote(t *testing.T) {
	t.Parallel()
	for _, existing := range [][]string{{dir}, {dir, dir + "/t"}} {
		f := newFixture(quiet)
		for _, path := range existing {
			f.zk[path] = zkpaths.Node{}
		}
		f.note(deletionOf(f.p, 3))
		f.ForgetTopic("t")
		f.wantNote(t, false)
	}
}

func TestAParentWithAForeignNoteIsNotCreatedAgain(t *testing.T) {
	t.Parallel()
	f := withLog()
	f.note(deletionOf(f.p, 3))
	f.zk[dir+"/foreign"] = zkpaths.Node{}
	f.ForgetTopic("t")
	f.endEvent()
	f.note(deletionOf(f.p, 3))
	f.wantWrites(t, "create .", "create t", "delete t", "delete .", "create t")
	f.wantWarnings(t)
}

func TestAnEmptyParentIsRemovedOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(quiet)
	f.wantWrites(t) // there was none

	f.Owed = newOwed(f.cfg)
	f.Load(zkpaths.Node{}, nil)
	f.endEvent()
	f.writes = append(f.writes, f.RemoveEmptyDir()...)
	f.writes = append(f.writes, f.RemoveEmptyDir()...)
	f.wantWrites(t, "delete .")

	f.note(deletionOf(f.p, 3))
	f.writes = f.RemoveEmptyDir()
	f.wantWrites(t)
}
