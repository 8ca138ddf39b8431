package explain_test

import (
	"errors"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var firstOfOrders = kafka.TopicPartition{Topic: "orders"}

func TestWhatARefusedEntryIsTold(t *testing.T) {
	refusal := &reassignment.Refusal{Code: kafka.UnknownTopicOrPartition, Reason: "it is wrong"}
	const refused = "reassignment of orders-0 refused: it is wrong"
	misspelled := func(f *fixture) { f.led("order", 0, 1) }

	try(t, func(f *fixture) { f.RefusedEntry(firstOfOrders, refusal, true) }, []situation{
		{"the topic exists", func(f *fixture) { f.led("orders", 0, 1) }, rows(refused + " … ask again … !nearest")},
		{"misspelled", misspelled, rows(refused + " … nearest topic is order;")},
		{"never led", func(f *fixture) { f.unled("orders", 0, 9) }, rows(refused + " … correct /brokers/topics/orders … !ask again")},
		{"the topic is being deleted", func(f *fixture) {
			f.led("orders", 0, 1)
			f.state.Queue("orders")
		}, rows(refused)},
		{"the deletion has ended its reassignment", func(f *fixture) {
			p := f.led("orders", 0, 1)
			p.Assignment = p.Assignment.ReassignTo([]kafka.BrokerID{2})
			f.state.Queue("orders")
		}, rows("reassignment of orders-0 refused: its topic is being deleted")},
	})

	try(t, func(f *fixture) { f.RefusedEntry(firstOfOrders, refusal, false) }, []situation{
		{"misspelled among many", misspelled, rows(refused + " … !nearest")},
	})
}

func TestAFailedEntryIsRefused(t *testing.T) {
	f := newFixture(t)
	f.FailedEntry(firstOfOrders, errors.New("no right"))
	f.expect("reassignment of orders-0 refused: no right … ask again … path=/admin/reassign_partitions")
}

func TestAStalledMoveWaitsUntilItIsTriedOrHasEnded(t *testing.T) {
	f := newFixture(t)
	f.led("orders", 0, 1)
	f.state.SetMoving(firstOfOrders, true)
	for _, end := range []func(){
		func() { f.MoveTried(firstOfOrders) },
		func() { f.state.SetMoving(firstOfOrders, false) },
	} {
		f.StalledMove(firstOfOrders, "could not continue", errors.New("no right"))
		f.expect("reassignment of orders-0 waits: no right … delete /controller")
		f.expect()
		end()
		f.expect("reassignment of orders-0 no longer waits")
	}
}
