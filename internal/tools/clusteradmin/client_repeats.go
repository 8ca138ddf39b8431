package clusteradmin

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// traffic is a hook of the library, which does not say whether it has repeated a request.
type traffic struct {
	answered atomic.Bool // a broker has answered a request that it would refuse without a login

	mu   sync.Mutex
	lost map[int16]int // answers, by the request's key
}

func (t *traffic) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e kgo.BrokerE2E) {
	switch kmsg.Key(key) {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate:
		return
	}
	if e.Err() == nil {
		t.answered.Store(true)
	}
	if e.WriteErr == nil && e.ReadErr != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.lost[key]++
	}
}

func (t *traffic) lostAnswers(req kmsg.Request) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lost[req.Key()]
}

// repeatError is a refusal that an earlier copy of the same request may have caused.
// It wraps the refusal, so that a caller who accepts that, as --if-not-exists does, still can.
type repeatError struct{ error }

func (e repeatError) Error() string {
	return "the request was repeated, and then refused: " + e.error.Error()
}

func (e repeatError) Unwrap() error { return e.error }

// askToChange is ask for a request that fails once it has been carried out. The library repeats a request
// whose answer is lost, so the caller must pass the error of each row through doubt. A client must send
// such requests one at a time.
func askToChange[R kmsg.Response](ctx context.Context, a ByRequest, req kmsg.Request) (resp R, doubt func(error) error, err error) {
	before := a.Client.traffic.lostAnswers(req)
	resp, err = ask[R](ctx, a.Client, req)
	repeated := a.Client.traffic.lostAnswers(req) > before
	return resp, func(refusal error) error {
		if repeated && !a.validateOnly && saysDoneAlready(req, refusal) {
			return repeatError{refusal}
		}
		return refusal
	}, err
}

// saysDoneAlready reports whether refusal is what req gets after it has been carried out.
func saysDoneAlready(req kmsg.Request, refusal error) bool {
	switch req.(type) {
	case *kmsg.CreateTopicsRequest:
		return errors.Is(refusal, ErrTopicExists) && !errors.Is(refusal, errTopicDeleting)
	case *kmsg.DeleteTopicsRequest:
		return errors.Is(refusal, ErrTopicMissing)
	case *kmsg.CreatePartitionsRequest: // the code is the same if the topic has more than was asked for
		return errors.Is(refusal, kafka.InvalidPartitions) && strings.Contains(refusal.Error(), "already has")
	case *kmsg.AlterPartitionAssignmentsRequest:
		return errors.Is(refusal, kafka.NoReassignmentInProgress)
	}
	return false
}
