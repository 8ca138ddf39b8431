package transactions

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// unkindRig returns a rig with zkc.unkind, in which producer 5 has an open transaction.
func unkindRig(t *testing.T) *rig {
	r := newRig(t, record(ongoing, 0, tp(0)))
	r.unkind = true
	return r
}

func TestUnkindRefusesUntilTheTransactionIsComplete(t *testing.T) {
	r := unkindRig(t)
	refusesAll := func() {
		t.Helper()
		r.want(*r.send(add(5, 0, 1)), "t-1 CONCURRENT_TRANSACTIONS")
		r.want(*r.send(addOffsets(5, 0)), "CONCURRENT_TRANSACTIONS")
		r.want(*r.send(end(5, 0, true)), "CONCURRENT_TRANSACTIONS")
		r.want(*r.send(initOf("id", none, none)), "CONCURRENT_TRANSACTIONS -1/-1")
	}
	ended := r.send(end(5, 0, true))
	refusesAll()
	r.finish()
	r.want(*ended, "NONE")
	r.wantMarks()
	refusesAll()
	r.pass(firstRetry)
	r.answer(kafka.NoError)
	refusesAll()
	r.finish()
	r.wantState("CompleteCommit 5/0 []")
	r.want(r.ask(add(5, 0, 1)), "t-1 NONE")
	r.want(r.ask(add(5, 0, 2)), "t-2 NONE")
}

func TestUnkindMakesAFencingProducerAskAgain(t *testing.T) {
	r := unkindRig(t)
	r.want(r.ask(initOf("id", none, none)), "CONCURRENT_TRANSACTIONS -1/-1")
	r.pass(firstRetry)
	r.finish()
	r.wantState("CompleteAbort 5/1 []")
	r.want(r.ask(initOf("id", none, none)), "NONE 5/2")
}
