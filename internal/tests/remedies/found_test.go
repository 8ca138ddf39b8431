package remedies

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func troubleNamed(t *testing.T, name string) trouble {
	i := slices.IndexFunc(troubles, func(t trouble) bool { return t.name == name })
	if i < 0 {
		t.Fatalf("no trouble is named %q", name)
	}
	return troubles[i]
}

// part is a trouble, by its name, with the brokers that it is cast on.
type part struct {
	trouble string
	brokers ids
}

// foundCase is a combination that a seed has found. The story of a failed seed has all that one needs.
type foundCase struct {
	name  string
	how   circumstances
	parts []part
}

func (found foundCase) stage(t *testing.T) *trial {
	var roles []role
	for i, p := range found.parts {
		roles = append(roles, role{troubleNamed(t, p.trouble), fmt.Sprint("t", i+1), p.brokers})
	}
	found.how.coverage = &coverage{ran: map[string]bool{}}
	return stage(t, found.how, roles...)
}

var foundCombinations = []foundCase{
	{
		name: "the ISR grows after a state znode is repaired",
		how:  circumstances{version: kafka.V3_9IV0, choice: 2},
		parts: []part{
			{"a registration is persistent", ids{12, 14, 11, 13}},
			{"the controller's node is no JSON", ids{12, 13, 11, 14}},
			{"a number is quoted", ids{13, 11, 12, 14}},
		},
	},
	{
		name: "an election request waits for a hung controller",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1011},
		parts: []part{
			{"a topic has lost its id", ids{14, 13, 11, 12}},
			{"leaders have not returned", ids{11, 12, 14, 13}},
		},
	},
	{
		name: "the cluster id is missing and the controller's node is unusable",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b10, choice: 4, probe: true},
		parts: []part{
			{"the controller's node is no JSON", ids{14, 11, 12, 13}},
			{"the snapshot has the cluster id", ids{13, 14, 11, 12}},
			{"a broker is throttled", ids{13, 11, 14, 12}},
		},
	},
	{
		name: "a lost broker is replaced while another replica is out of sync",
		how:  circumstances{version: oldRelease, lost: 0b1101, choice: 1},
		parts: []part{
			{"a deletion waits for a broker", ids{14, 13, 12, 11}},
			{"the same without a snapshot", ids{12, 13, 11, 14}},
		},
	},
	{
		name: "a failed replica looks like one that the guard withholds",
		how:  circumstances{version: kafka.V3_9IV0, probe: true},
		parts: []part{
			{"the disk of the last in-sync replica fails", ids{11, 14, 13, 12}},
			{"a new topic gets no leader", ids{12, 14, 11, 13}},
		},
	},
	{
		name: "the only copy is on a broker that an edit has dropped",
		how:  circumstances{version: kafka.V3_9IV0, lost: 1, choice: 1, probe: true},
		parts: []part{
			{"only a new replica is in sync, and dies", ids{11, 12, 13, 14}},
			{"a replica is listed twice", ids{12, 11, 13, 14}},
		},
	},
	{
		name: "a leader has had an ISR change refused for the wrong topic id",
		how:  circumstances{version: kafka.V3_9IV0, choice: 1, probe: true},
		parts: []part{
			{"a new controller has spread that id", ids{13, 12, 14, 11}},
			{"a new replica dies", ids{14, 13, 12, 11}},
		},
	},
	{
		name: "the broker that would lead cannot be asked until it restarts",
		how:  circumstances{version: kafka.V3_9IV0, choice: 1, unreached: true},
		parts: []part{
			{"a registration has an unknown version", ids{14, 13, 11, 12}},
			{"no spare broker", ids{12, 14, 11, 13}},
			{"a request asks for nothing", ids{12, 11, 13, 14}},
		},
	},
	{
		name: "a missing partition has its last copy outside the ISR",
		how:  circumstances{version: kafka.V3_9IV0, lost: 1, choice: 1, probe: true},
		parts: []part{
			{"the only old replica and a new one die", ids{11, 14, 12, 13}},
			{"a partition is missing", ids{11, 14, 12, 13}},
		},
	},
	{
		name: "an edit has put a stale replica into the ISR of an offline partition",
		how:  circumstances{version: kafka.V3_9IV0, choice: 4, probe: true},
		parts: []part{
			{"no spare broker, and the last in-sync replica is down", ids{13, 12, 14, 11}},
			{"the leader is not in sync", ids{13, 12, 11, 14}},
		},
	},
	{
		name: "a broker restarts while the cluster id is missing",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b111, choice: 1, probe: true},
		parts: []part{
			{"the snapshot has the cluster id", ids{13, 12, 11, 14}},
			{"the first live replica has the longest log", ids{14, 13, 12, 11}},
		},
	},
	{
		name: "a stuck request blocks the reassignment that replaces an edit",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1011, choice: 4, empty: true, probe: true},
		parts: []part{
			{"the chroot does not exist", ids{11, 12, 14, 13}},
			{"such a request has not begun", ids{11, 13, 14, 12}},
			{"a replica was added by hand", ids{13, 12, 11, 14}},
		},
	},
	{
		name: "a follower is cut off from its leader, which is no longer the controller",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1000, empty: true, probe: true, unreached: true},
		parts: []part{
			{"a broker no longer hears the controller", ids{11, 13, 14, 12}},
			{"a new topic gets no leader", ids{13, 12, 14, 11}},
		},
	},
	{
		name: "a canceled move leaves a recovering leader without followers",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b111, choice: 5, probe: true},
		parts: []part{
			{"only a new replica is in sync, and dies", ids{11, 14, 13, 12}},
			{"writes need more replicas than there are", ids{13, 11, 12, 14}},
			{"too few replicas for writes", ids{11, 12, 13, 14}},
		},
	},
	{
		name: "a broker with a new id is added to a replica list that has its old one",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b11, choice: 3, empty: true, probe: true},
		parts: []part{
			{"a broker has a new id", ids{12, 11, 13, 14}},
			{"only a new replica is in sync, and dies", ids{11, 12, 13, 14}},
			{"a request is ignored", ids{13, 12, 11, 14}},
		},
	},
	{
		name: "a broker gets its old id back before it gets a rack",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b11, choice: 4, probe: true},
		parts: []part{
			{"replicas are uneven over the racks", ids{14, 11, 12, 13}},
			{"a broker has a new id", ids{12, 13, 14, 11}},
		},
	},
	{
		name: "all brokers have restarted with a changed topic id",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1, empty: true, probe: true},
		parts: []part{
			{"a state has no partition", ids{14, 11, 12, 13}},
			{"a broker has restarted with that id", ids{14, 13, 11, 12}},
			{"replicas share a rack", ids{13, 14, 12, 11}},
		},
	},
	{
		name: "the network is mended under a hung controller",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1110, choice: 4, unreached: true},
		parts: []part{
			{"a leader is cut off", ids{11, 13, 14, 12}},
			{"a topic has lost its id", ids{11, 13, 14, 12}},
		},
	},
	{
		name: "a broker with a new id gets a replica before it gets its old id back",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1000, choice: 1, empty: true, probe: true},
		parts: []part{
			{"a broker has a new id", ids{11, 13, 14, 12}},
			{"brokers tell that it has the shortest log of one partition", ids{14, 12, 13, 11}},
			{"the first partition is missing", ids{12, 14, 13, 11}},
		},
	},
	{
		name: "a topic with an illegal name is offline among others",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b101, empty: true, probe: true, unreached: true},
		parts: []part{
			{"a name is illegal", ids{11, 12, 13, 14}},
			{"brokers tell that the first live replica has the longest log", ids{12, 13, 14, 11}},
		},
	},
	{
		name: "all replicas have restarted with a changed topic id, and there is no snapshot",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b10, choice: 4, probe: true},
		parts: []part{
			{"a topic's znode has another id", ids{11, 13, 14, 12}},
			{"brokers tell that the first live replica has the longest log", ids{13, 14, 12, 11}},
		},
	},
	{
		name: "a follower of a topic with an illegal name has left the ISR",
		how:  circumstances{version: oldRelease, choice: 1, empty: true, probe: true},
		parts: []part{
			{"a name is illegal", ids{13, 11, 14, 12}},
			{"a listener has no protocol", ids{13, 12, 14, 11}},
			{"the same without a snapshot", ids{13, 12, 14, 11}},
		},
	},
	{
		name: "a registration is both persistent and unusable",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b111, probe: true, unreached: true},
		parts: []part{
			{"a registration has an unknown version", ids{13, 12, 14, 11}},
			{"a registration is persistent", ids{12, 14, 13, 11}},
		},
	},
	{
		name: "a topic id is restored by hand after an ISR change was refused for it",
		how:  circumstances{version: kafka.V3_9IV0, choice: 3, empty: true, probe: true, unreached: true},
		parts: []part{
			{"a topic's znode has another id", ids{14, 11, 12, 13}},
			{"only a new replica is in sync, and dies", ids{11, 13, 12, 14}},
			{"the offsets are not compacted", ids{12, 14, 11, 13}},
		},
	},
	{
		name: "a lost broker is replaced while another has no rack",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1001, choice: 5, empty: true, unreached: true},
		parts: []part{
			{"no replica ever ran", ids{12, 14, 13, 11}},
			{"replicas are uneven over the racks", ids{14, 12, 13, 11}},
			{"too few replicas for writes", ids{14, 11, 12, 13}},
		},
	},
	{
		name: "a lost broker has a replica of a topic with an illegal name",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b11, choice: 4, empty: true},
		parts: []part{
			{"a name is illegal", ids{11, 14, 13, 12}},
			{"several live replicas are out of sync", ids{13, 14, 12, 11}},
			{"a broker id is no number", ids{12, 11, 13, 14}},
		},
	},
	{
		name: "a follower is cut off from a leader that has just been elected",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1001, choice: 2, probe: true},
		parts: []part{
			{"the only old replica and a new one die", ids{12, 13, 14, 11}},
			{"a broker no longer hears the controller", ids{12, 14, 11, 13}},
		},
	},
	{
		name: "an edited state makes a leader look cut off",
		how:  circumstances{version: oldRelease, lost: 0b10, choice: 5, empty: true, unreached: true},
		parts: []part{
			{"the leader is not in sync", ids{13, 14, 12, 11}},
			{"the first live replica has the longest log", ids{13, 11, 14, 12}},
		},
	},
	{
		name: "the broker that would lead turns out to have no folder",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1011, choice: 1, empty: true, probe: true, unreached: true},
		parts: []part{
			{"a partition is missing", ids{11, 14, 13, 12}},
			{"a registration has an unknown version", ids{14, 12, 13, 11}},
			{"the disk of the last in-sync replica fails", ids{11, 14, 12, 13}},
		},
	},
	{
		name: "a missing partition has its last copy on a live broker that was not asked",
		how:  circumstances{version: oldRelease, lost: 0b1111, choice: 4, empty: true, unreached: true},
		parts: []part{
			{"the first live replica has the shortest log", ids{14, 13, 12, 11}},
			{"the first partition is missing", ids{14, 11, 12, 13}},
		},
	},
	{
		name: "a deletion waits for an election that another partition holds up",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b110, choice: 2, empty: true, probe: true},
		parts: []part{
			{"the disk of the last in-sync replica fails", ids{13, 14, 12, 11}},
			{"a request names a broker that never ran", ids{11, 12, 13, 14}},
			{"a deletion is ignored", ids{12, 14, 13, 11}},
		},
	},
	{
		name: "a topic with an illegal name has all replicas in one rack",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1011, choice: 4, probe: true, unreached: true},
		parts: []part{
			{"replicas are uneven over the racks", ids{12, 11, 14, 13}},
			{"a name is illegal", ids{11, 12, 14, 13}},
			{"only a new replica is in sync, and dies", ids{11, 13, 14, 12}},
		},
	},
	{
		name: "an unclean election puts the whole target of a move into the ISR",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b100, choice: 1, empty: true},
		parts: []part{
			{"two brokers are down", ids{13, 12, 14, 11}},
			{"one partition has fewer replicas", ids{12, 13, 14, 11}},
			{"a registration is persistent", ids{13, 14, 12, 11}},
		},
	},
	{
		name: "a topic with an illegal name is offline, and its lost broker is to be replaced",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b11, choice: 2, probe: true},
		parts: []part{
			{"two brokers are down", ids{11, 13, 14, 12}},
			{"a name is illegal", ids{12, 11, 13, 14}},
		},
	},
	{
		name: "a deletion waits for a dead broker whose registration is persistent",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1101, choice: 2},
		parts: []part{
			{"a registration is persistent", ids{14, 12, 11, 13}},
			{"a leader is cut off", ids{14, 13, 12, 11}},
			{"a deletion is ignored", ids{13, 12, 14, 11}},
		},
	},
	{
		name: "a leader with a full ISR is marked as recovering, and the controller hangs",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b10, choice: 2, unreached: true},
		parts: []part{
			{"a leader is recovering", ids{11, 13, 12, 14}},
			{"a topic has lost its id", ids{14, 11, 13, 12}},
		},
	},
	{
		name: "a replica was added by hand beside one that is down",
		how:  circumstances{version: oldRelease, lost: 0b1111, choice: 2, empty: true},
		parts: []part{
			{"the only old replica and a new one die", ids{11, 13, 12, 14}},
			{"a request is no JSON", ids{11, 13, 14, 12}},
			{"a replica was added by hand", ids{13, 14, 12, 11}},
		},
	},
	{
		name: "a leader's disk fails under a controller that does nothing",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1000, choice: 5, probe: true, unreached: true},
		parts: []part{
			{"the controller's process is dead", ids{13, 11, 12, 14}},
			{"a follower's disk fails", ids{14, 12, 11, 13}},
			{"notifications pile up", ids{12, 14, 11, 13}},
		},
	},
	{
		name: "the longest log is on a dead broker with a persistent registration",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b10, choice: 3, empty: true, probe: true},
		parts: []part{
			{"the first live replica has the longest log", ids{11, 14, 12, 13}},
			{"a payload is too long for an argument", ids{14, 13, 11, 12}},
			{"a registration is persistent", ids{14, 13, 12, 11}},
		},
	},
	{
		name: "the only live replica has another topic id, and tells only its size",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1001, choice: 4, empty: true, probe: true},
		parts: []part{
			{"a topic's znode has another id", ids{12, 14, 11, 13}},
			{"replicas share a rack", ids{14, 13, 12, 11}},
			{"the only old replica and a new one die", ids{11, 13, 14, 12}},
		},
	},
	{
		name: "a topic's id is restored, and the election has to wait",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1100, choice: 3, probe: true, unreached: true},
		parts: []part{
			{"a broker has restarted with that id", ids{12, 11, 13, 14}},
			{"the disk of the last in-sync replica fails", ids{13, 11, 14, 12}},
			{"the brokers have the id that a topic has lost", ids{12, 14, 11, 13}},
		},
	},
	{
		name: "the operator thinks better of a restart, and has another trouble",
		how:  circumstances{version: oldRelease, lost: 0b10, choice: 1, probe: true},
		parts: []part{
			{"writes need more replicas than there are", ids{13, 11, 14, 12}},
			{"the chroot has no cluster", ids{13, 14, 11, 12}},
			{"a leader is cut off", ids{12, 14, 13, 11}},
		},
	},
	{
		name: "the replacement of one broker waits for a later step, in which another gets its old id",
		how:  circumstances{version: oldRelease, lost: 0b1011, choice: 3, empty: true, probe: true},
		parts: []part{
			{"a leader is cut off", ids{13, 12, 14, 11}},
			{"the last in-sync replica has a new id", ids{12, 11, 14, 13}},
			{"no spare broker, and the last in-sync replica is down", ids{11, 14, 12, 13}},
		},
	},
	{
		name: "a replica was added by hand on a broker that is cut off",
		how:  circumstances{version: oldRelease, lost: 0b1000, choice: 4},
		parts: []part{
			{"a leader is cut off", ids{13, 12, 11, 14}},
			{"a replica was added by hand", ids{11, 14, 12, 13}},
			{"a replica is listed twice", ids{13, 12, 14, 11}},
		},
	},
	{
		name: "no election helps a topic with an illegal name",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1101, choice: 4, probe: true},
		parts: []part{
			{"the same without a snapshot", ids{12, 13, 11, 14}},
			{"notifications pile up", ids{13, 11, 12, 14}},
			{"a name is illegal", ids{12, 14, 11, 13}},
		},
	},
	{
		name: "nor does it under an old release",
		how:  circumstances{version: oldRelease, lost: 0b1010, choice: 1, probe: true},
		parts: []part{
			{"the live replica is out of sync", ids{14, 13, 12, 11}},
			{"a name is illegal", ids{12, 13, 14, 11}},
		},
	},
}

// sampled returns all cases in a full run, and otherwise every sixth and the three latest.
func sampled[T any](cases []T) (some []T) {
	for i, c := range cases {
		if testenv.Full() || i%6 == 0 || i >= len(cases)-3 {
			some = append(some, c)
		}
	}
	return some
}

func TestFoundCombinations(t *testing.T) {
	for _, found := range sampled(foundCombinations) {
		inBubble(t, found.name, func(t *testing.T) {
			c := found.stage(t)
			c.finish(c.diagnose())
		})
	}
}

// Seeds of TestAdviceKeepsRecords that have failed. A change to randomFaults gives them other stories.
func TestFoundFaults(t *testing.T) {
	for _, found := range sampled([]struct {
		name string
		seed int64
	}{
		{"a follower copies records of an epoch that its leader has forgotten", 22190475},
		{"elections after a restore have raised the leader epoch past that of the brokers", 23370141},
		{"a way to keep records has an election, and the controller epoch is missing", 23370171},
		{"an old state hides an offline partition", 23370345},
		{"the same with one partition", 23370658},
		{"a fenced follower has more than its leader, and leaders are unbalanced", 23440281},
		{"a leader outside its ISR is down, and has lost its disks", 23440333},
		{"a state names a leader that is down and no replica", 30001469},
		{"a stray folder and a stopped replica have what an empty leader lacks", 30003769},
		{"an unclean election is due, and no broker can be reached", 30004064},
		{"a state is corrected by hand, with a higher leader epoch", 30031084},
		{"an overwritten replica list has only a broker that has lost its disks", 30031141},
		{"a restored ISR has only a broker without metadata, and another has more", 30070042},
		{"the longest log ends in a leader epoch that was set back", 30071471},
		{"an edit has put a broker without a folder into the ISR", 30080246},
		{"a broker that is replaced has the last copy in a stray folder", 31100490},
		{"a topic's znode is restored while its state is old and a replica is down", 31100602},
		{"deleting a registration makes the controller elect from an edited ISR", 31101086},
		{"a replica that was down during a move has the last copy", 31300550},
		{"another repair has the election for a restored topic whose deletion was called off", 31600167},
		{"the ISR of a missing partition has lost its disks, and is started later in the plan", 31700485},
		{"an unusable state is one leader epoch behind the brokers", 31800510},
		{"an old ISR has the brokers from before a move, and the new replica is down", 31900060},
		{"a new controller begins a move to the broker that an edit has made the leader", 31900119},
		{"a state is corrected by hand after a deletion was called off", 32010021},
		{"an edit makes a move look complete while its target is down", 34110091},
		{"the same under a controller that does nothing", 34110412},
		{"a stray folder becomes a replica while a locked-out broker still serves", 34120161},
		{"a restored ISR's last member has returned under a controller that does nothing", 34120623},
		{"a leader outside its ISR has restarted, and has no metadata", 34130676},
		{"the longest log is on a replica that the controller does not know", 34140085},
		{"a deleted topic's znode is made again with a payload that is no JSON", 35110045},
		{"ZooKeeper is restored while all replicas of a topic are down", 23},
		{"a restart would end a deletion that was called off", 39},
		{"a deletion is called off while all replicas are down", 81231006},
		{"a broker with a lost log directory is restarted for its registration", 61000012},
	}) {
		inBubble(t, found.name, func(t *testing.T) { followAdvice(stageFaults(t, found.seed), new(tally)) })
		inBubble(t, found.name+", by the default text", func(t *testing.T) { followDefaultText(stageFaults(t, found.seed), new(tally)) })
	}
}

func TestRestartKeepsWhatAnEmptyLeaderLacks(t *testing.T) {
	inBubble(t, "the follower is cut off", func(t *testing.T) {
		emptied := trouble{name: "the leader loses its disks", cause: func(s scene) {
			s.kill(s.id('c'))
			s.wipe(s.id('c'))
			s.start(s.id('c'))
		}}
		brokers := ids{13, 11, 12, 14}
		c := stage(t, circumstances{version: oldRelease, probe: true, coverage: &coverage{ran: map[string]bool{}}},
			role{troubleNamed(t, "a leader is cut off"), "t1", brokers}, role{emptied, "t1", brokers})
		last := c.records[slices.IndexFunc(c.records, func(r *record) bool { return r.String() == "t1-1" })]
		followAdvice(c, new(tally))
		if last.givenUp || !slices.Contains(c.holders(last.TopicPartition, last.value), 13) {
			t.Errorf("%s is lost", last.value)
		}
	})
}

// A leader must drop a follower from an ISR that the controller cannot write.
func TestISRChangeWithoutAStateZnode(t *testing.T) {
	inBubble(t, "a follower is cut off", func(t *testing.T) {
		v := &randomDamage{trial: newTrial(t, circumstances{version: kafka.V3_9IV0})}
		v.start(brokerIDs...)
		scene{v.trial, "pay", brokerIDs}.create("pay", "bca")
		v.settle()
		v.produceAll()
		partitions := v.partitions()
		v.separate(13, 12)
		v.deleteTree(zkpaths.PartitionsPath("pay"))
		v.keepWriting(partitions, 70*time.Second)
		v.checkDoctor(partitions)
		v.checkRehearse(12, partitions)
	})
}

// A broker that has lost one of its two log directories must not be given up whole, since the other has the only
// replica of t2-1. Seed 620623936 of TestOrdinaryOutages found this.
func TestOnlyReplicaSurvivesTheLossOfAnotherLogDirectory(t *testing.T) {
	n := outage{version: kafka.V3_9IV0, brokers: 4, offsets: "cbd,bda,dac,acb", deletion: "db,ba",
		topics: []outageTopic{
			{name: "pay", replicas: "cb,bd,da,ac", empty: []int32{3}},
			{name: "t1", replicas: "adb,dbc", config: "unclean.leader.election.enable=true", empty: []int32{1}},
			{name: "t2", replicas: "c,b,d"},
		},
		move:   &outageMove{topic: "t1", to: "acb", slow: 'c'},
		faults: []outageFault{{losesLogDir, 'b'}, {kind: powerFails}},
	}
	for _, defaultText := range []bool{true, false} {
		inBubble(t, fmt.Sprint("defaultText=", defaultText), func(t *testing.T) {
			n.defaultText = defaultText
			s := beginShift(t, n, new(outageResult))
			only := kafka.TopicPartition{Topic: "t2", Partition: 1}
			saved := s.log(s.id('b'), only)
			s.work()
			if served, err := s.consume(only); len(saved) == 0 || !bytes.HasPrefix(served, saved) {
				t.Errorf("the broker had %d bytes of %s, which are not served (%v)", len(saved), only, err)
			}
		})
	}
}
