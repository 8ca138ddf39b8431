package remedies

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// adviceInText matches the steps of doctor's default text, up to the notes or the summary.
var adviceInText = regexp.MustCompile(`(Do this.*?) (not checked:|\d+ errors?, )`)

// Cautions for rare losses must not creep into the advice for the commonest outages. These are the words of release
// 19d75c1e, except for the sentences that begin with "If it has run since the loss" and "If a broker has run".
func TestFirstAdviceForCommonOutages(t *testing.T) {
	wantAdvice := func(s scene, want string) {
		s.t.Helper()
		time.Sleep(time.Minute) // until no broker has just started
		want = strings.Join(strings.Fields(want), " ")
		got := adviceInText.FindStringSubmatch(s.says("doctor --probe", 1, adviceInText.String()))
		if got != nil && got[1] != want {
			s.t.Errorf("the advice is\n%s\nwant\n%s", got[1], want)
		}
	}
	t.Run("one dead broker", func(t *testing.T) {
		onThreeReplicas(t, func(s scene) {
			s.kill(s.id('b'))
			wantAdvice(s, `
				Do this: start broker 12, and run doctor again.
				If a broker has run with its disk unmounted, do NOT start it yet: follow "A leader came back empty" in docs/lost-disks.md.
				If it exits, repair what its log names, such as a full disk. If
				   broker 12 is already running, it may hang. Ask it: zkcontroller doctor --probe --bootstrap-server ITS-ADDRESS
				   --zookeeper zookeeper:2181
				If its disks are gone for good, add --all for the steps.`)
		})
	})
	t.Run("a full restart", func(t *testing.T) {
		onThreeReplicas(t, func(s scene) {
			for _, letter := range "bac" {
				s.halt(s.id(letter))
			}
			wantAdvice(s, `
				Do this: start broker 13, but FIRST do steps 1 to 3.
				If a broker has run with its disk unmounted, do NOT start it yet: follow "A leader came back empty" in docs/lost-disks.md.
				1. If ZooKeeper was restored from a backup, skip the rest. Start and stop no broker, since the znodes may name
				   replicas that lack records. Follow docs/recovery.md.
				2. If broker 11 or 12 or 13 is already running, skip the rest. It may hang. Ask it: zkcontroller doctor --probe
				   --bootstrap-server ITS-ADDRESS --zookeeper zookeeper:2181
				3. Check that broker 13 still has its records of t1-0, t1-1, t1-2, unused-0, unused-1, unused-2. Compare the .log
				   files with another replica's (docs/lost-disks.md#the-power-fails). An empty one is fine if its name is above 0 or
				   the partition is unused. If it has lost records, do NOT start it, since it could ERASE the other replicas: count
				   its disks as gone for good, and add --all, but leave the partitions whose records it still has out of the
				   commands. If it has run since the loss, follow "A leader came back empty" in docs/lost-disks.md instead.
				4. If broker 13 can come back with its disks, start it.
				5. Run doctor again.
				Add --all for the steps of another case: - if the in-sync replicas are gone for good, and broker 11 or 12 can come
				   back with its disks`)
			s.start(s.id('c'))
			wantAdvice(s, `
				Do this: start broker 11, but FIRST do steps 1 and 2.
				If a broker has run with its disk unmounted, do NOT start it yet: follow "A leader came back empty" in docs/lost-disks.md.
				1. If broker 11 or 12 is already running, skip the rest. It may hang. Ask it: zkcontroller doctor --probe
				   --bootstrap-server ITS-ADDRESS --zookeeper zookeeper:2181
				2. Check whether the .log files of unused-0, unused-1, unused-2 are empty on broker 11, as for an unused partition.
				   Records in them may be the last copy, since the leaders show none from before the outage. If a file is not empty,
				   do NOT start broker 11 yet, but copy its folder to a safe place and follow "A leader came back empty" in
				   docs/lost-disks.md.
				3. If it can come back with its disks, start it. If it exits, repair what its log names, such as a full disk.
				4. Run doctor again.
				Add --all for the steps of another case: - if its disks are gone for good`)
		})
	})
}
