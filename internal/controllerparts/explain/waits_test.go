package explain_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

func (f *fixture) waits() { f.Waits(f.facts) }

// move adds a partition of t that is being reassigned from one broker to others.
func (f *fixture) move(number int32, from kafka.BrokerID, to ...kafka.BrokerID) *statemachine.Partition {
	p := f.led("t", number, from)
	p.Assignment = p.Assignment.ReassignTo(to)
	f.state.SetMoving(p.TopicPartition, true)
	return p
}

func (f *fixture) stallDeletion() {
	f.state.Queue("t")
	f.state.SetIneligible("t")
}

func TestWhyACreationWaits(t *testing.T) {
	try(t, (*fixture).waits, []situation{
		{"no broker is registered", func(f *fixture) {
			f.led("t", 0, 1)
			f.unled("t", 1, 8, 7)
			f.unled("t", 2, 7)
		}, rows("creation of t-1, t-2 waits: brokers 7 and 8 are not registered … start a broker … correct /brokers/topics/t … " +
			"!delete /controller … path=/brokers/topics/t topic=t partitions=[1 2] brokers=[7 8]")},
		{"one partition may have records", func(f *fixture) {
			f.load("t", 0, 7)
			f.unled("t", 1, 7)
		}, rows("creation of t-0, t-1 waits: broker 7 is not registered … delete /controller … only if no broker has records")},
		{"the broker shuts down", func(f *fixture) {
			f.unled("t", 0, 1, 7)
			f.state.SetShuttingDown(1)
		}, rows("creation of t-0 waits: brokers 1 and 7 are down, shutting down")},
		{"the log directory has failed", func(f *fixture) { f.state.SetReplicaFailed(1, f.unled("t", 0, 1).TopicPartition, true) },
			rows("creation of t-0 waits: broker 1 is … without a log directory")},
		{"no replicas", func(f *fixture) { f.unled("t", 0) },
			rows("creation of t-0 waits: the replica list is empty … correct /brokers/topics/t")},
		{"a broker is up", func(f *fixture) { f.unled("t", 0, 7, 1) },
			rows("creation of t-0 waits: the state znode could not be created … ACLs of /brokers/topics/t … brokers=[]")},
		{"an absent broker comes before other reasons", func(f *fixture) {
			f.unled("t", 0, 1)
			f.unled("t", 1, 7)
		}, rows("creation of t-0, t-1 waits: broker 7 is not registered")},
		{"no partitions", func(f *fixture) { f.state.AddTopic("t").Czxid = 1 },
			rows(`creation of t waits … no entry under "partitions" … path=/brokers/topics/t topic=t`)},
		{"a witness would not help", func(f *fixture) {
			f.unled("t", 0, 7)
			f.facts.AllHeld = true
		}, rows("creation of t-0 waits: broker 7")},

		{"the znode is not read yet", func(f *fixture) { f.state.AddTopic("t") }, nil},
		{"the election waits for a witness", func(f *fixture) {
			f.unled("t", 0, 1)
			f.facts.AllHeld = true
		}, nil},
		{"the election waits for a broker's folders", func(f *fixture) {
			f.unled("t", 0, 1, 2)
			f.state.SetUnverified(2, true)
		}, nil},
		{"the partition is offline", func(f *fixture) { f.load("t", 0, 7).State = statemachine.OfflinePartition }, nil},
		{"the partition has a state", func(f *fixture) { f.led("t", 0, 7).State = statemachine.NewPartition }, nil},
		{"the topic is damaged", func(f *fixture) { f.unled("t", 0, 7).Topic.Damaged = true }, nil},
		{"the topic is being deleted", func(f *fixture) {
			f.unled("t", 0, 7)
			f.state.Queue("t")
		}, nil},
		{"the state is unreadable", func(f *fixture) {
			f.load("t", 0, 7)
			f.damage.ReportUnusable("/brokers/topics/t/partitions/0/state", "is empty", "")
			f.expect("/brokers/topics/t/partitions/0/state ignored")
		}, nil},
	})
}

func TestWhyAReassignmentWaits(t *testing.T) {
	try(t, (*fixture).waits, []situation{
		{"new brokers are absent", func(f *fixture) {
			f.facts.Policy = reassignment.KIP455
			f.led("t", 0, 9)
			f.move(1, 1, 2, 8)
			f.move(2, 1, 2)
			f.move(3, 1, 7)
		}, rows("reassignment of t-1, t-3 waits: brokers 7 and 8 are not registered … start brokers 7 and 8 … " +
			"delete /admin/reassign_partitions … !delete /controller … path=/admin/reassign_partitions topic=t")},
		{"before 2.4", func(f *fixture) {
			f.facts.Policy = reassignment.TwelveSteps
			f.move(0, 1, 7)
		}, rows("reassignment of t-0 waits … delete /admin/reassign_partitions … then elect a new controller")},
		{"a broker that stays is absent", func(f *fixture) { f.move(0, 7, 7, 1) }, rows("reassignment of t-0 waits: broker 7")},

		{"followers copy records", func(f *fixture) { f.move(0, 1, 2) }, nil},
		{"the new broker is still registered", func(f *fixture) {
			f.move(0, 1, 2)
			f.state.SetShuttingDown(2)
		}, nil},
		{"a broker that leaves is absent", func(f *fixture) { f.move(0, 7, 1) }, nil},
		{"only the order changes", func(f *fixture) { f.state.SetMoving(f.led("t", 0, 1, 7).TopicPartition, true) }, nil},
		{"it has not started", func(f *fixture) {
			f.move(0, 1, 2)
			f.state.SetMoving(f.move(1, 1, 7).TopicPartition, false)
		}, nil},
	})
}

func TestWhyADeletionWaits(t *testing.T) {
	try(t, (*fixture).waits, []situation{
		{"brokers are absent", func(f *fixture) {
			f.led("t", 0, 1, 8, 7)
			f.unled("t", 1, 7)
			f.stallDeletion()
		}, rows("deletion of t waits: brokers 7 and 8 are not registered … start brokers 7 and 8 … run doctor … " +
			"!delete /brokers/topics/t … path=/admin/delete_topics/t topic=t … brokers=[7 8]")},
		{"no broker can have records", func(f *fixture) {
			f.unled("t", 0, 7)
			f.stallDeletion()
		}, rows("deletion of t waits: broker 7 … delete /brokers/topics/t itself")},
		{"a log directory has failed", func(f *fixture) {
			f.state.SetReplicaFailed(2, f.led("t", 0, 1, 2).TopicPartition, true)
			f.stallDeletion()
		}, rows("deletion of t waits: broker 2 is … without a log directory")},
		{"a broker shuts down", func(f *fixture) {
			f.led("t", 0, 1, 2)
			f.state.SetShuttingDown(2)
			f.stallDeletion()
		}, rows("deletion of t waits: broker 2 is … shutting down")},
		{"the absent broker is done", func(f *fixture) {
			f.led("t", 0, 1, 7).SetReplica(7, statemachine.ReplicaDeletionSuccessful)
			f.stallDeletion()
		}, rows("deletion of t waits: a broker has not deleted … brokers' logs … brokers=[]")},

		{"it is under way", func(f *fixture) {
			f.led("t", 0, 7)
			f.state.Queue("t")
		}, nil},
	})
}

// Each kind of wait begins and ends twice, with each kind of event that makes the Explainer check its topic.
func TestWaitIsReportedOnceAndEndsWithItsCause(t *testing.T) {
	tp := kafka.TopicPartition{Topic: "t"}
	for subject, c := range map[string]struct{ begin, end func(*fixture) }{
		"creation of t-0": {
			begin: func(f *fixture) { f.unled("t", 0, 7).ClearLeadership() },
			end:   func(f *fixture) { f.led("t", 0, 1) },
		},
		"reassignment of t-0": {
			begin: func(f *fixture) { f.move(0, 1, 7) },
			end:   func(f *fixture) { f.state.SetMoving(tp, false) },
		},
		"deletion of t": {
			begin: func(f *fixture) {
				f.led("t", 0, 7)
				f.stallDeletion()
			},
			end: func(f *fixture) { f.state.ClearIneligible("t") },
		},
	} {
		t.Run(subject, func(t *testing.T) {
			f := newFixture(t)
			review := func() {
				f.Review("t")
				f.Review("unknown")
				f.waits()
			}
			brokersChange := func() { f.Waits(explain.Facts{BrokersChanged: true}) }
			f.waits()
			for _, check := range []func(){review, brokersChange, review} {
				c.begin(f)
				f.waits() // other events do not pay for a pass over all topics
				f.expect()
				check()
				f.expect(subject + " waits")
				check()
				f.expect()
				c.end(f)
				check()
				f.expect(subject + " no longer waits")
			}

			c.begin(f)
			review()
			f.expect(subject + " waits")
			f.TopicGone("t")
			f.state.ForgetTopic("t")
			f.waits()
			f.expect(subject + " no longer waits")
		})
	}
}

func TestEachTopicAndEachKindHasItsOwnWait(t *testing.T) {
	f := newFixture(t)
	f.waits()
	f.unled("s", 0, 7)
	f.move(0, 1, 7)
	f.unled("t", 1, 7, 8)
	f.unled("u", 0, 7)
	for _, topic := range []string{"u", "t", "s"} {
		f.Review(topic)
	}
	f.waits()
	f.expect("creation of s-0 waits", "creation of t-1 waits", "reassignment of t-0 waits", "creation of u-0 waits")
	f.led("t", 1, 1)
	f.Review("t")
	f.waits()
	f.expect("creation of t-1 no longer waits")
}

func TestEndedReassignmentHasItsTopicCheckedOnlyIfItWaited(t *testing.T) {
	f := newFixture(t)
	p := f.move(0, 1, 7)
	f.unled("u", 0, 7)
	f.waits()
	f.expect("reassignment of t-0 waits", "creation of u-0 waits")

	f.state.SetMoving(p.TopicPartition, false)
	f.led("u", 0, 1)
	f.ReviewEndedMove("t")
	f.ReviewEndedMove("u")
	f.waits()
	f.expect("reassignment of t-0 no longer waits")
}
