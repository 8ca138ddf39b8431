package explain_test

import (
	"slices"
	"testing"
)

func TestWhichMarkersAreRefusedOrWait(t *testing.T) {
	const marker = "/admin/delete_topics/orders"
	exists := func(f *fixture) { f.led("orders", 0, 1) }
	unreadable := func(f *fixture) {
		f.damage.ReportUnusable("/brokers/topics/orders", "is empty", "")
		f.expect("/brokers/topics/orders ignored")
	}

	try(t, func(f *fixture) { f.Markers([]string{"orders"}, true, nil) }, []situation{
		{"the topic exists", exists, nil},
		{"no such topic", func(*fixture) {},
			rows("deletion of orders refused: there is no such topic … right name … !nearest … path=" + marker + " topic=orders")},
		{"misspelled", func(f *fixture) { f.led("order", 0, 1) }, rows("deletion of orders refused … nearest topic is order;")},
		{"unreadable topic", unreadable, rows(marker + " waits … cannot be read … repair the topic's znode")},
		{"unreadable topic whose replicas are known", func(f *fixture) {
			exists(f)
			unreadable(f)
		}, nil},
		{"the marker has waited, and the topic is gone", func(f *fixture) {
			unreadable(f)
			f.Markers([]string{"orders"}, true, nil)
			f.expect(marker + " waits")
			f.damage.Forget("/brokers/topics/orders")
			f.expect("/brokers/topics/orders is no longer ignored")
		}, nil},
	})

	try(t, func(f *fixture) { f.Markers([]string{"orders"}, false, nil) }, []situation{
		{"deletion is off", exists, rows("deletion of orders refused: delete.topic.enable is false … delete.topic.enable=true")},
		{"deletion is off, but has begun", func(f *fixture) {
			exists(f)
			f.state.Queue("orders")
		}, nil},
	})
}

// A suggestion costs a pass over all topics.
func TestManyMarkersGetNoSuggestions(t *testing.T) {
	for markers, want := range map[int]string{16: "nearest topic is orders", 17: "!nearest"} {
		f := newFixture(t)
		f.led("orders", 0, 1)
		f.Markers(slices.Repeat([]string{"order"}, markers), true, nil)
		f.expect(slices.Repeat(rows("deletion of order refused: there is no such topic … right name … "+want), markers)...)
	}
}

func TestRemovedMarkerIsReportedUntilItIsBackOrTheTopicIsGone(t *testing.T) {
	const removal = "removal of /admin/delete_topics/b"
	f := newFixture(t)
	for _, topic := range []string{"a", "b"} {
		f.led(topic, 0, 1)
		f.state.Queue(topic)
	}
	for _, end := range []func(){
		func() { f.Markers([]string{"a", "b"}, true, nil) },
		func() { f.state.ForgetTopic("b") },
	} {
		f.Markers([]string{"a"}, true, nil)
		f.expect(removal + " ignored … cannot be canceled … create the marker again … path=/admin/delete_topics/b topic=b")
		f.Markers([]string{"a"}, true, nil)
		f.expect()
		end()
		f.expect(removal + " is no longer ignored")
	}
}

func TestHeldMarkersWaitUntilTheyAreGoneOrReleased(t *testing.T) {
	f, held := newFixture(t), true
	hold := func(names ...string) { f.HeldMarkers(names, func() bool { return held }) }
	hold()
	f.expect()
	hold("a")
	f.expect("deletion of a waits … whether it allows deletions … start a broker … path=/admin/delete_topics ")
	hold("a", "b")
	f.expect("deletion of a, b waits")
	hold()
	f.expect("deletion of a, b no longer waits")
	hold("a")
	f.expect("deletion of a waits")
	held = false
	f.expect("deletion of a no longer waits")
}
