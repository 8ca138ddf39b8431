package dedicated

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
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
	overdue   bool          // the loop waits no longer; belongs to the loop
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
func (q *Inquiries) Withdraw() {
	q.replaceQuestion(nil)
	q.awaited.Store(false)
}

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

func (q *Inquiries) openQuestion() *question {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.question
}

// Witnessed implements the controller's witnesses. The caller has just read that the brokers are registered.
func (q *Inquiries) Witnessed(by []kafka.Broker) bool {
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
	for !q.anyWitness(open, by) {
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
	open := q.openQuestion()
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
	code, answered := errors.AsType[kafka.ErrorCode](err)
	if err != nil && !answered {
		l.close()
		return err
	}
	// Any other error may be the broker's own trouble with ZooKeeper, such as a failed login.
	if err == nil || slices.Contains(cannotBeAsked, code) {
		b.testimony = testimony{open, read}
	}
	l.unanswered = 0
	q.publish(i, *b)
	return nil
}

// cannotBeAsked are the errors of a broker that does not get as far as reading from ZooKeeper.
var cannotBeAsked = []kafka.ErrorCode{kafka.TopicAuthorizationFailed, kafka.ClusterAuthorizationFailed, apierror.GroupAuthorizationFailed,
	kafka.UnknownTopicOrPartition, kafka.InvalidTopicException, kafka.InvalidRequest, kafka.UnsupportedVersion}

// readsZooKeeper sends the best request that the broker serves, and reports whether the answer came from ZooKeeper.
// An error in the answer is returned as a kafka.ErrorCode.
func (l *link) readsZooKeeper(ctx context.Context, tp kafka.TopicPartition) (bool, error) {
	_, fetches := l.offered[int16(kmsg.OffsetFetch)]
	switch describes, ok := l.offered[int16(kmsg.DescribeConfigs)]; {
	case ok:
		_, err := describe(ctx, l.conn, min(describes.Max, 2), kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: tp.Topic, ConfigNames: []string{"cleanup.policy"}})
		return err == nil, err
	case fetches || l.offered == nil: // version 0 reads the offset from a znode
		resp, err := l.conn.Request(ctx, &kmsg.OffsetFetchRequest{Group: "zkcontroller",
			Topics: []kmsg.OffsetFetchRequestTopic{{Topic: tp.Topic, Partitions: []int32{tp.Partition}}}})
		if err != nil {
			return false, err
		}
		topics := resp.(*kmsg.OffsetFetchResponse).Topics
		if len(topics) != 1 || len(topics[0].Partitions) != 1 {
			return false, nil
		}
		// An unknown partition is also the answer if the group has no offset.
		if code := kafka.ErrorCode(topics[0].Partitions[0].ErrorCode); code != kafka.NoError && code != kafka.UnknownTopicOrPartition {
			return false, code
		}
		return true, nil
	}
	_, err := l.conn.APIVersions(ctx)
	return false, err
}

// AllRunning implements the controller's witnesses. It knows only brokers that it has seen registered.
func (q *Inquiries) AllRunning(ids []kafka.BrokerID) bool {
	ctx, cancel := context.WithTimeout(q.ctx, answerWait)
	defer cancel()
	asking, ctx := errgroup.WithContext(ctx)
	for _, id := range ids {
		asking.Go(func() error { return q.ping(ctx, id) })
	}
	return asking.Wait() == nil
}

// ping asks a broker at its last address, on a new connection.
func (q *Inquiries) ping(ctx context.Context, id kafka.BrokerID) error {
	q.mu.Lock()
	i := q.last[id]
	q.mu.Unlock()
	if i == nil {
		return errNoAnswerYet
	}
	e, err := q.endpoint(q.snapshot(i).Broker)
	if err != nil {
		return err
	}
	conn, err := wire.Dial(ctx, address(e), q.o.Dial)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.APIVersions(ctx)
	return err
}
