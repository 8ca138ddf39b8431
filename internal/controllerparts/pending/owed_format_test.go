package pending

import (
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var topicID = kafka.TopicID{15: 1}

const (
	version1 = `{"version":1,"topic_czxid":7,"leader_epochs":{"3":{"0":5}}}`
	version2 = `{"version":2,"topic_czxid":7,"zxid":14,"leaders":{"0":1},"leader_epochs":{"3":{"0":5}}}`
	withID   = `{"version":2,"topic_czxid":7,"topic_id":"AAAAAAAAAAAAAAAAAAAAAQ","zxid":14,"leaders":{"0":1},"leader_epochs":{"3":{"0":5}}}`
)

// store leaves a note of topic t for the next controller. Its znode is as old as the newest registration.
func (f *fixture) store(payload string) {
	f.zk[dir] = zkpaths.Node{}
	f.zk[dir+"/t"] = zkpaths.Node{Data: []byte(payload), Stat: zkpaths.Stat{Czxid: f.zxid, Mzxid: f.zxid + 100}}
}

// Other releases read these notes (spec/controller.md §7.9).
func TestThePayloadOfANote(t *testing.T) {
	t.Parallel()
	f := newFixture(quiet)
	want := func(payload string) {
		t.Helper()
		if got := string(f.zk[dir+"/t"].Data); got != payload {
			t.Errorf("got  %s\nwant %s", got, payload)
		}
	}
	f.note(deletionOf(f.p, 3))
	want(version2)

	f.state.SetTopicID(f.p.Topic, topicID)
	f.note(deletionOf(f.p, 3))
	want(withID)

	f.state.SetTopicID(f.p.Topic, kafka.TopicID{})
	f.register(0) // the newest registration need not have the highest id
	other := f.addPartition("t", 1)
	other.Leader, other.LeaderEpoch = 2, 8
	f.note(deletionOf(other, 3), deletionOf(other, 4))
	want(`{"version":2,"topic_czxid":7,"zxid":15,"leaders":{"0":1,"1":2},"leader_epochs":{"3":{"0":5,"1":8},"4":{"1":8}}}`)
}

func TestANoteOfVersion1NeedsTheSameLeaderEpochAndNoRegistrationSinceItsCreation(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name     string
		change   func(*fixture)
		repeated bool
	}{
		{"nothing has changed", func(*fixture) {}, true},
		{"a later leader epoch", func(f *fixture) { f.elect(1) }, false},
		{"broker 0 leads", func(f *fixture) { f.elect(0) }, false},
		{"a restart before the last write of the note", func(f *fixture) { f.register(2) }, false},
	} {
		f := newFixture(quiet)
		f.store(version1)
		tc.change(f)
		if got := f.failover().Repeat; (len(got) == 1) != tc.repeated {
			t.Errorf("%s: the successor repeats %v", tc.name, got)
		}
	}
}

func TestANoteOfVersion1GetsItsLeaderWhenItIsRewritten(t *testing.T) {
	t.Parallel()
	f := newFixture(quiet)
	old, added := deletionOf(f.p, 3), deletionOf(f.addPartition("t", 1), 3)
	f.store(version1)
	f.failover()
	f.note(added)
	f.elect(1)
	wantDeletions(t, f.failover().Repeat, old, added)
}

func TestANoteServesOnlyTheTopicForWhichItWasWritten(t *testing.T) {
	t.Parallel()
	setID := func(id kafka.TopicID) func(*fixture) {
		return func(f *fixture) { f.state.SetTopicID(f.p.Topic, id) }
	}
	for _, tc := range []struct {
		name, payload string
		change        func(*fixture)
		fits          bool
	}{
		{"the same id", withID, setID(topicID), true},
		{"the topic has got its id later", version2, setID(topicID), true},
		{"another id", withID, setID(kafka.TopicID{2}), false},
		{"the topic has no id", withID, setID(kafka.TopicID{}), false},
		{"created again", version2, func(f *fixture) { f.p.Topic.Czxid++ }, false},
		{"a copy of the znode", withID, func(f *fixture) { f.p.Topic.ID, f.p.Topic.Czxid = topicID, 3 }, false},
		{"deleted", version2, func(f *fixture) { f.state.ForgetTopic("t") }, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := withLog()
			d := deletionOf(f.p, 3)
			f.store(tc.payload)
			tc.change(f)
			if repeats := f.failover().Repeat; tc.fits {
				wantDeletions(t, repeats, d)
				f.wantWarnings(t)
			} else {
				wantDeletions(t, repeats)
				f.wantWarnings(t, "does not fit the topic")
			}
			f.wantNote(t, tc.fits)
		})
	}
}

var badPayloads = []struct{ payload, reason string }{
	{``, "unexpected end"},
	{`null`, "neither 1 nor 2"},
	{`{"version":3,"topic_czxid":7,"leader_epochs":{"3":{"0":5}}}`, "neither 1 nor 2"},
	{`{"topic_czxid":7,"leader_epochs":{"3":{"0":5}}}`, "neither 1 nor 2"},
	{`{"version":2,"topic_czxid":7,"leader_epochs":{"3":{"0":5},"x":{}}}`, "cannot unmarshal"},
	{`{"version":2,"topic_czxid":7,"topic_id":"?","leader_epochs":{"3":{"0":5}}}`, "cannot be used"},
	{`{"version":2,"topic_czxid":7,"leader_epochs":{"3":{"0":-1}}}`, "negative leader epoch"},
	{`{"version":2,"topic_czxid":7,"leader_epochs":{"3":{"0":5},"4":{"0":-2}}}`, "negative leader epoch"},
}

func TestABadNoteDeletesNothingAndIsRemoved(t *testing.T) {
	t.Parallel()
	for i, tc := range badPayloads {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			for range 10 { // the order of a map decides whether a good entry is read before a bad one
				f := withLog()
				f.store(tc.payload)
				wantDeletions(t, f.failover().Repeat)
				f.wantWarnings(t, tc.reason)
				f.wantNote(t, false)
			}
		})
	}
}

// Whatever a note says, no assigned replica is deleted, and none with an epoch that brokers would not check.
func FuzzLoad(f *testing.F) {
	f.Add(version1)
	f.Add(version2)
	f.Add(`{"version":2,"topic_czxid":7,"leader_epochs":{"1":{"0":5},"3":{"0":0,"1":5}}}`)
	for _, tc := range badPayloads {
		f.Add(tc.payload)
	}
	f.Fuzz(func(t *testing.T, payload string) {
		c := newFixture(quiet)
		c.store(payload)
		repeats := c.failover().Repeat
		for _, d := range repeats {
			removed := d.TopicPartition == c.p.TopicPartition && (d.Broker == 3 || d.Broker == 4)
			if !removed || d.LeaderEpoch < 0 || d.LeaderEpoch > c.p.LeaderEpoch {
				t.Errorf("the successor deletes %v with leader epoch %d", d.PartitionReplica, d.LeaderEpoch)
			}
		}
		c.wantNote(t, len(repeats) > 0)
	})
}
