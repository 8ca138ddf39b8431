package explain_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestWhichNewPartitionsLookLikeAMistake(t *testing.T) {
	created := func(f *fixture) {
		topic := f.state.Topics()[0]
		f.NewPartitions(topic, topic.Partitions())
	}
	try(t, created, []situation{
		{"invalid name", func(f *fixture) { f.led("a b", 0, 1) },
			rows("topic a b ignored … withheld from brokers … under another name … path=/brokers/topics/a b topic=a b")},
		{"numbers from 1", func(f *fixture) { f.led("t", 1, 1) }, rows("topic t accepted … lacks partition 0,")},
		{"gap", func(f *fixture) {
			f.led("t", 0, 1)
			f.led("t", 1, 1)
			f.led("t", 4, 1)
		}, rows("topic t accepted … lacks partition 2, … add the missing partitions")},
		{"a broker twice", func(f *fixture) {
			f.led("t", 0, 1, 1, 2)
			f.led("t", 1, 1, 2)
			f.led("t", 2, 2, 1, 2)
		}, rows("t-0, t-2 accepted … [1,1,2] names a broker twice … /admin/reassign_partitions … partitions=[0 2]")},
		{"absent brokers", func(f *fixture) {
			f.led("t", 0, 1, 8)
			f.led("t", 1, 1, 2)
			f.led("t", 2, 1, 7, 8)
		}, rows("t-0, t-2 accepted, although brokers 7 and 8 are not registered … start brokers 7 and 8 … brokers=[7 8]")},
		{"two mistakes", func(f *fixture) { f.led("t", 0, 1, 1, 7) }, rows("t-0 accepted … twice", "t-0 accepted … broker 7 is not")},

		{"no mistake", func(f *fixture) {
			f.led("t", 0, 1, 2)
			f.led("t", 1, 2, 1)
		}, nil},
		{"a broker shuts down", func(f *fixture) {
			f.led("t", 0, 1, 2)
			f.state.SetShuttingDown(2)
		}, nil},
		{"no partitions", func(f *fixture) { f.state.AddTopic("a b") }, nil},
	})
}

func TestOnlyTheNewPartitionsAreCheckedAndThoseWithoutALeaderWait(t *testing.T) {
	f := newFixture(t)
	f.waits()
	f.led("t", 0, 1, 1, 8)
	topic := f.unled("t", 1, 7, 7).Topic
	f.NewPartitions(topic, topic.Partitions()[1:])
	f.waits()
	f.expect("creation of t-1 waits")
}

func padded(text string, size int) string { return text + strings.Repeat(" ", size-len(text)) }

func TestWhichPartsOfJSONHaveNoEffect(t *testing.T) {
	const ignored = "a part of /config/topics/t ignored … path=/config/topics/t topic=t … "
	twice := rows(ignored + `"a" comes twice`)
	for data, want := range map[string][]string{
		`{"a":1,"b":2,"a":3}`:              twice,
		`{"b":[1,{"a":1,"a":2}]}`:          twice,
		`{"a":{"b":[]},"a":2}`:             twice,
		padded(`{"a":1,"a":2}`, 4096):      twice,
		"\ufeff" + `{"a":1,"a":2}`:         twice,
		"\ufeff" + `{"a":1}`:               nil,
		`{"a":1}}`:                         rows(ignored + `ends before "}" … brackets`),
		`{"a":{}} ,"b":2}`:                 rows(ignored + `ends before ",\"b\":2}"`),
		`{}` + strings.Repeat("x", 41):     rows(ignored + `"` + strings.Repeat("x", 40) + `"`),
		`{"a":1,"b":"a"}` + "\n":           nil,
		`{"a":{"a":1},"b":[{"a":1},{}]}`:   nil,
		`["a","a","a","a"]`:                nil,
		``:                                 nil,
		padded(`{"a":1,"a":2}`, 4096+1):    nil, // a tool has written it
		`{"b":[{"a":1},{"a":1}],"c":null}`: nil,
	} {
		f := newFixture(t)
		f.JSON("/config/topics/t", []byte(data))
		f.expect(want...)
	}
}

func TestSearchOfBrokenJSONEnds(t *testing.T) {
	f := newFixture(t)
	f.JSON("/a", []byte(`[1,x]`))
	f.expect("a part of /a ignored … the JSON ends before")
}

// All registrations are read again whenever a broker comes or goes.
func TestOddRegistrationIsReportedOnceWhileItLasts(t *testing.T) {
	odd, plain := []byte(`{"port":1,"port":2}`), []byte(`{"port":1}`)
	f := newFixture(t)
	f.state.SetShuttingDown(1) // it is still registered
	for _, end := range []func(){
		func() { f.Registration(1, plain) },
		func() { f.state.RemoveBroker(1) },
	} {
		f.Registration(1, odd)
		f.expect(`a part of /brokers/ids/1 ignored … "port" comes twice … brokers=[1]`)
		f.Registration(1, odd)
		f.Registration(2, plain)
		f.expect()
		end()
		f.expect("a part of /brokers/ids/1 is no longer ignored")
	}
}

func TestPartitionThatAPlanRepeatsIsReportedOnce(t *testing.T) {
	const t0, t1, u0 = `{"topic":"t","partition":0}`, `{"topic":"t","partition":1}`, `{"topic":"u","partition":0}`
	plan := func(entries ...string) string { return `{"partitions":[` + strings.Join(entries, ",") + `]}` }
	repeated := rows("reassignment of t-1 accepted … only the last entry counts")
	for data, want := range map[string][]string{
		plan(t0, t1, u0):                nil,
		plan(t1, t0, t1):                repeated,
		"\ufeff" + plan(t1, t1):         repeated,
		plan(t1, t1, t1):                repeated,
		padded(plan(t1, t1), 4096):      repeated,
		padded(plan(t1, t1), 4096+1):    nil,
		plan(`{"topic":1}`, `{}`, `{}`): nil, // whoever decodes it reports that
		plan(t0) + "}":                  rows("a part of /admin/reassign_partitions ignored"),
	} {
		f := newFixture(t)
		f.Plan([]byte(data))
		f.expect(want...)
	}
}

func TestSuggestionIsTheNearestTopicWithinTwoEdits(t *testing.T) {
	f := newFixture(t)
	for _, name := range []string{"ab", "orders", "orders-a", "orders-b"} {
		f.state.AddTopic(name)
	}
	for name, want := range map[string]string{
		"order":     "orders",
		"orde":      "orders",
		"ord":       "",
		"orders-bb": "orders-b",
		"orders-c":  "orders-a", // the first of equals
		"orders":    "",         // it exists
		"ax":        "ab",
		"xy":        "", // nothing of it would remain
	} {
		got := f.SuggestTopic(name)
		if (got == "") != (want == "") || (want != "" && !strings.HasSuffix(got, " "+want)) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestWhichNotificationsNameLessThanTheySeemTo(t *testing.T) {
	f := newFixture(t)
	all := []isrnotify.Announcement{
		{Path: "/unreadable", Data: []byte(`{}}`)},
		{Path: "/plain", Data: []byte(`{}`)},
		{Path: "/odd", Data: []byte(`{}}`)},
	}
	f.damage.ReportUnusable("/unreadable", "is not JSON", "")
	f.expect("/unreadable ignored")
	f.Announcements(all, 1)
	f.expect("a part of /odd ignored")
	f.Announcements(all, 0)
	f.expect("/plain ignored: it lists no partitions", "/odd ignored: it lists no partitions")
}

func TestNotificationForATopicThatWasJustDeletedIsNoMistake(t *testing.T) {
	f := newFixture(t)
	announce := func(topic string) { f.UnknownAnnounced(kafka.TopicPartition{Topic: topic, Partition: 3}) }
	announce("t")
	f.expect("ISR change of t-3 ignored: there is no such partition … path=/isr_change_notification topic=t partitions=[3]")

	f.TopicGone("t")
	for i := range 10_000 - 1 {
		f.TopicGone(strconv.Itoa(i))
	}
	announce("t")
	f.expect()

	f.TopicGone("latest") // the memory for names is bounded
	announce("latest")
	announce("t")
	f.expect("ISR change of t-3 ignored")
}

func TestRackIsReportedIfNothingElseHasChanged(t *testing.T) {
	known := kafka.Broker{ID: 1, Rack: "a"}
	written := func(b kafka.Broker) func(*fixture) {
		return func(f *fixture) { f.ChangedRack(known, b) }
	}
	try(t, func(*fixture) {}, []situation{
		{"rack", written(kafka.Broker{ID: 1, Rack: "b"}),
			rows("new rack of broker 1 ignored … restart the broker … path=/brokers/ids/1 … brokers=[1]")},
		{"nothing", written(known), nil},
		{"rack and listeners", written(kafka.Broker{ID: 1, Rack: "b", Endpoints: []kafka.Endpoint{{Port: 1}}}), nil},
		{"rack and features", written(kafka.Broker{ID: 1, Rack: "b", Features: map[string]kafka.VersionRange{"f": {}}}), nil},
	})
}
