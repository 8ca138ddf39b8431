package dedicated

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// A broker is a witness (controller/witness.go) in one of three ways:
//
//   - It answers a request for which it has to read from ZooKeeper. One that is cut off does not answer.
//   - It stays registered for longer than its session could last without it (sessions.go).
//   - It gives any answer, and no other broker can be asked: the request is denied, or they lack it or the topic.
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
	about     kafka.TopicPartition
	posed     time.Time
	news      chan struct{} // has a token when a broker has answered, or an attempt has failed
	overdue   bool          // the loop waits no longer; guarded by Inquiries.mu
	stopWatch func()        // ends watch; belongs to the loop
}

// testimony is a broker's answer to a question.
type testimony struct {
	to            *question
	readZooKeeper bool
}

// Ask implements the controller's witnesses.
func (q *Inquiries) Ask(about kafka.TopicPartition) {
	q.replaceQuestion(&question{about: about, posed: time.Now(), news: make(chan struct{}, 1), stopWatch: func() {}})
}

// Withdraw implements the controller's witnesses.
func (q *Inquiries) Withdraw() { q.replaceQuestion(nil) }

func (q *Inquiries) replaceQuestion(next *question) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.question != nil {
		q.question.stopWatch()
	}
	if q.question = next; next != nil {
		for _, i := range q.current {
			signal(i.wake)
		}
	}
}

func (q *Inquiries) openQuestion() (open *question, overdue bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.question, q.question != nil && q.question.overdue
}

// Witnessed implements the controller's witnesses. The caller has just read that the brokers are registered.
func (q *Inquiries) Witnessed(by []kafka.Broker) bool {
	if len(by) == 0 {
		return false
	}
	open, overdue := q.openQuestion()
	if !overdue && time.Since(open.posed) > answerWait { // the failure may be younger than the answers
		q.Ask(open.about)
		open, _ = q.openQuestion()
	}
	open.stopWatch()
	limit := time.After(answerWait)
	for !q.anyWitness(open, by) {
		if overdue {
			ctx, cancel := context.WithCancel(q.ctx)
			open.stopWatch = cancel
			q.mu.Lock()
			open.overdue = true
			q.mu.Unlock()
			q.tasks.Go(func() { q.watch(ctx, open, by) })
			return false
		}
		select {
		case <-open.news:
		case <-limit:
			overdue = true
		}
	}
	return true
}

// watch tells the controller when one of the brokers has become a witness.
func (q *Inquiries) watch(ctx context.Context, open *question, by []kafka.Broker) {
	for !q.anyWitness(open, by) {
		select {
		case <-ctx.Done():
			return
		case <-open.news:
		case <-time.After(silenceInterval):
		}
	}
	q.o.Witnessed()
}

func (q *Inquiries) anyWitness(open *question, among []kafka.Broker) bool {
	anyAnswered, anyMayAnswer := false, false
	for _, b := range among {
		f := q.factsOf(b)
		answered := f.testimony.to == open
		if answered && f.testimony.readZooKeeper || q.sessions.outlasted(f.settings, open.posed) {
			return true
		}
		anyAnswered = anyAnswered || answered
		anyMayAnswer = anyMayAnswer || !answered && f.contact <= role.Slow
	}
	return anyAnswered && !anyMayAnswer
}

// testify puts the open question to a broker, unless it has answered it.
func (q *Inquiries) testify(ctx context.Context, i *inquiry, l *link, b *brokerFacts) error {
	open, _ := q.openQuestion()
	if open == nil || b.testimony.to == open {
		return nil
	}
	if l.unanswered >= maxUnanswered && !q.sessions.outlasted(b.settings, l.lastAsked) {
		return nil
	}
	l.unanswered, l.lastAsked = l.unanswered%maxUnanswered+1, time.Now()
	b.askedAt = l.lastAsked
	q.publish(i, *b)
	read, err := l.readsZooKeeper(ctx, open.about)
	b.askedAt = time.Time{}
	if err != nil {
		l.close()
		return err
	}
	l.unanswered, b.testimony = 0, testimony{open, read}
	q.publish(i, *b)
	return nil
}

// readsZooKeeper sends the best request that the broker serves, and reports whether the answer came from ZooKeeper.
func (l *link) readsZooKeeper(ctx context.Context, tp kafka.TopicPartition) (bool, error) {
	_, fetches := l.offered[int16(kmsg.OffsetFetch)]
	switch describes, ok := l.offered[int16(kmsg.DescribeConfigs)]; {
	case ok:
		_, err := describe(ctx, l.conn, min(describes.Max, 2), kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: tp.Topic, ConfigNames: []string{"cleanup.policy"}})
		if _, refused := errors.AsType[kafka.ErrorCode](err); refused {
			return false, nil
		}
		return err == nil, err
	case fetches || l.offered == nil: // version 0 reads the offset from a znode
		resp, err := l.conn.Request(ctx, &kmsg.OffsetFetchRequest{Group: "zkcontroller",
			Topics: []kmsg.OffsetFetchRequestTopic{{Topic: tp.Topic, Partitions: []int32{tp.Partition}}}})
		if err != nil {
			return false, err
		}
		topics := resp.(*kmsg.OffsetFetchResponse).Topics
		return len(topics) == 1 && slices.ContainsFunc(topics[0].Partitions, func(p kmsg.OffsetFetchResponseTopicPartition) bool {
			code := kafka.ErrorCode(p.ErrorCode)
			return code == kafka.NoError || code == kafka.UnknownTopicOrPartition // the latter also means that there is no offset
		}), nil
	}
	_, err := l.conn.APIVersions(ctx)
	return false, err
}

// AnyRunning implements the controller's witnesses. It knows only brokers that it has seen registered.
func (q *Inquiries) AnyRunning(ids []kafka.BrokerID) bool {
	ctx, cancel := context.WithTimeout(q.ctx, answerWait)
	defer cancel()
	var asking sync.WaitGroup
	answers := make(chan struct{}, 1)
	for _, id := range ids {
		q.mu.Lock()
		i := q.last[id]
		q.mu.Unlock()
		if i == nil {
			continue
		}
		asking.Go(func() {
			e, err := q.endpoint(q.snapshot(i).Broker)
			if err != nil {
				return
			}
			conn, err := wire.Dial(ctx, address(e), q.o.Dial)
			if err != nil {
				return
			}
			defer conn.Close()
			if _, err := conn.APIVersions(ctx); err == nil {
				signal(answers)
				cancel()
			}
		})
	}
	asking.Wait()
	return len(answers) > 0
}
