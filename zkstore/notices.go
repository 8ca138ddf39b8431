package zkstore

import (
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// notices is the unbounded queue between the connections, whose callbacks must
// not block, and the one goroutine that calls notify.
type notices struct {
	mu    sync.Mutex
	queue []zkpaths.Notice
	wake  chan struct{}
	total int64
	paced pacing
}

func newNotices() *notices { return &notices{wake: make(chan struct{}, 1), paced: pacing{}} }

func (q *notices) put(n zkpaths.Notice) {
	q.mu.Lock()
	q.queue = append(q.queue, n)
	q.total++
	q.mu.Unlock()
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// listed accounts for a listing of so many children of dir.
func (q *notices) listed(dir string, names int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.paced.listed(dir, names, time.Now())
}

// take empties the queue. If its notices must wait, take instead returns a channel that says when to try again.
func (q *notices) take() (batch []zkpaths.Notice, due <-chan time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if wait := q.paced.wait(q.queue, time.Now()); wait > 0 {
		return nil, time.After(wait)
	}
	batch, q.queue = q.queue, nil
	return batch, nil
}

// deliver calls notify in order until over is closed.
func (q *notices) deliver(notify func(zkpaths.Notice), over <-chan struct{}) {
	for {
		batch, due := q.take()
		for _, n := range batch {
			select {
			case <-over:
				return
			default:
			}
			notify(n)
		}
		if len(batch) > 0 {
			continue
		}
		select {
		case <-q.wake:
		case <-due:
		case <-over:
			return
		}
	}
}
