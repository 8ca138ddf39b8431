package dedicated

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A broker is a witness (internal/controllerparts/witness) in one of three ways:
//
//   - It answers a request for which it has to read from ZooKeeper. One that is cut off does not answer.
//   - It stays registered for longer than its session could last without it (sessions.go).
//   - It gives any answer, and no other broker can be asked: the request is denied, or they lack it or the topic.
//     But a broker denies a request before it reads ZooKeeper. If the failed broker still answers, it has only lost
//     ZooKeeper, and so may all others. A denial then counts for nothing.
//
// A request that waits for ZooKeeper holds one of the broker's request threads even after its connection is closed,
// and a broker has only eight. So the question has no timeout, and is repeated only if the connection breaks.

const (
	// answerWait is how long the controller's loop waits for an answer. A later one comes as an event.
	answerWait = 200 * time.Millisecond
	// maxUnanswered is how many questions may hold a broker's request threads.
	maxUnanswered = 2
)

// question asks all brokers whether they reach ZooKeeper.
type question struct {
	about     []kafka.TopicPartition // of different topics
	posed     time.Time
	news      chan struct{} // has a token when a broker has answered, or an attempt has failed
	overdue   bool          // the loop waits no longer; belongs to the loop
	stopWatch func()        // ends watch; belongs to the loop
}

// testimony is a broker's answer to a question.
type testimony struct {
	to   *question
	kind evidence
}

// Ask implements the controller's witnesses.
func (q *Inquiries) Ask(about []kafka.TopicPartition) {
	q.replaceQuestion(&question{about: about, posed: time.Now(), news: make(chan struct{}, 1), stopWatch: func() {}})
}

// Withdraw implements the controller's witnesses.
func (q *Inquiries) Withdraw() {
	q.replaceQuestion(nil)
	q.awaited.Store(false)
	q.failedAnswered.Store(false)
}

func (q *Inquiries) replaceQuestion(next *question) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.question != nil {
		q.question.stopWatch()
	}
	if q.question = next; next != nil {
		for _, i := range q.current {
			signal(i.control.wake)
			signal(i.interBroker.wake)
		}
	}
}

func (q *Inquiries) openQuestion() *question {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.question
}

// Witnessed implements the controller's witnesses. The caller has just read that the brokers are registered.
func (q *Inquiries) Witnessed(by []kafka.Broker, absent []kafka.BrokerID) bool {
	if len(by) == 0 {
		return false
	}
	open := q.openQuestion()
	if !open.overdue && time.Since(open.posed) > answerWait { // the failure may be younger than the answers
		q.Ask(open.about)
		open = q.openQuestion()
	}
	open.stopWatch()
	limit := time.After(answerWait)
	for !q.isWitnessed(open, by, absent) {
		if open.overdue {
			ctx, cancel := context.WithCancel(q.ctx)
			open.stopWatch = cancel
			q.awaited.Store(true)
			q.tasks.Go(func() { q.watch(ctx, open, by) })
			return false
		}
		select {
		case <-open.news:
		case <-limit:
			open.overdue = true
		}
	}
	return true
}

// watch tells the controller when one of the brokers has become a witness.
func (q *Inquiries) watch(ctx context.Context, open *question, by []kafka.Broker) {
	for q.bestEvidence(open, by) == noEvidence {
		select {
		case <-ctx.Done():
			return
		case <-open.news:
		case <-time.After(silenceInterval):
		}
	}
	q.o.Witnessed()
}

// isWitnessed asks the absent brokers if only a denial speaks for their failure.
func (q *Inquiries) isWitnessed(open *question, by []kafka.Broker, absent []kafka.BrokerID) bool {
	best := q.bestEvidence(open, by)
	if best == denied && slices.Contains(q.running(absent), true) {
		q.failedAnswered.Store(true)
		return false
	}
	return best != noEvidence
}

// bestEvidence returns noEvidence unless one of the brokers is a witness.
func (q *Inquiries) bestEvidence(open *question, among []kafka.Broker) evidence {
	best, anyMayAnswer := noEvidence, false
	for _, b := range among {
		f, said := q.answerOf(b, open)
		if said == readZooKeeper || q.sessions.outlasted(f.settings, open.posed) {
			return readZooKeeper
		}
		best = max(best, said)
		anyMayAnswer = anyMayAnswer || said == noEvidence && f.contact <= role.Slow
	}
	if anyMayAnswer || best == denied && q.failedAnswered.Load() {
		return noEvidence
	}
	return best
}

// answerOf returns what is known about one registration of a broker, and its answer to a question.
func (q *Inquiries) answerOf(b kafka.Broker, open *question) (brokerFacts, evidence) {
	i := q.inquiryOf(b)
	if i == nil {
		return brokerFacts{contact: role.Asking}, noEvidence
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if i.testimony.to != open {
		return i.facts, noEvidence
	}
	return i.facts, i.testimony.kind
}

// testify puts the open question to a broker, unless it has answered it.
func (q *Inquiries) testify(ctx context.Context, i *inquiry, l *link) error {
	q.mu.Lock()
	open, last, settings := q.question, i.testimony.to, i.facts.settings
	q.mu.Unlock()
	if open == nil || open == last {
		return nil
	}
	if l.unanswered >= maxUnanswered && !q.sessions.outlasted(settings, l.lastAsked) {
		return nil
	}
	l.unanswered, l.lastAsked = l.unanswered%maxUnanswered+1, time.Now()
	q.mu.Lock()
	l.silentSince = l.lastAsked
	q.mu.Unlock()

	asking, answered := context.WithCancel(ctx)
	if l == &i.control && l.offered != nil {
		q.tasks.Go(func() { q.probeBesideQuestion(asking, i) })
	}
	said, err := l.askForEvidence(ctx, open.about)
	answered()

	q.mu.Lock()
	l.silentSince = time.Time{}
	if said != noEvidence && q.question == open {
		i.testimony = testimony{open, said}
		signal(open.news)
	}
	q.mu.Unlock()
	if err != nil {
		l.close()
		return err
	}
	l.unanswered = 0
	if said == denied {
		q.warnOfDenial(i, l)
	}
	return nil
}

// probeBesideQuestion takes the place of the inquiry's probes while a question blocks its connection. A broker that
// only lacks ZooKeeper must not count as silent, or the controller would give up a role that no broker can take.
func (q *Inquiries) probeBesideQuestion(ctx context.Context, i *inquiry) {
	for ctxtime.Sleep(ctx, probeInterval/2) == nil {
		pinging, cancel := context.WithTimeout(ctx, inquiryTimeout)
		err := q.o.Control.ping(pinging, q.snapshot(i).Broker)
		cancel()
		q.mu.Lock()
		if err == nil && ctx.Err() == nil {
			i.control.silentSince = time.Now()
		}
		q.mu.Unlock()
	}
}

// warnOfDenial names the ACL with which the question on l would be answered.
func (q *Inquiries) warnOfDenial(i *inquiry, l *link) {
	principal := q.o.Control.Principal
	if l == &i.interBroker {
		principal = q.o.InterBroker.Principal
	}
	right := "--operation DescribeConfigs --topic '*'"
	if _, ok := l.offered[int16(kmsg.DescribeConfigs)]; !ok {
		right = "--operation Describe --topic '*' --group " + witnessGroup
	}
	q.warnedOfDenial.Do(func() {
		q.o.Log.WithFields(logrus.Fields{"broker": q.snapshot(i).ID,
			"remedy": fmt.Sprintf("run kafka-acls.sh --bootstrap-server HOST:PORT --command-config FILE --add --allow-principal %s %s, or add that user to super.users", report.Quote(principal), right)}).
			Warn("a broker denies the request that shows whether it reaches ZooKeeper; if a broker loses ZooKeeper, its failover may wait for a long time or lose acks=1 records")
	})
}

// AllRunning implements the controller's witnesses. It knows only brokers that it has seen registered.
func (q *Inquiries) AllRunning(ids []kafka.BrokerID) bool {
	return !slices.Contains(q.running(ids), false)
}

// running reports for each broker whether it answers at its last address. It waits only briefly.
func (q *Inquiries) running(ids []kafka.BrokerID) []bool {
	ctx, cancel := context.WithTimeout(q.ctx, answerWait)
	defer cancel()
	answers := make([]bool, len(ids))
	var asking sync.WaitGroup
	for n, id := range ids {
		q.mu.Lock()
		i := q.last[id]
		q.mu.Unlock()
		if i != nil {
			asking.Go(func() { answers[n] = q.o.Control.ping(ctx, q.snapshot(i).Broker) == nil })
		}
	}
	asking.Wait()
	return answers
}
