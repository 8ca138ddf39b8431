package zkwait

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// slowBroker ends each request with the next error in its channel.
type slowBroker struct {
	Limit
	results chan error
}

func (b *slowBroker) ask(name string, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	_, err := b.Do(ctx, name, func(ctx context.Context) (kmsg.Response, error) {
		select {
		case err := <-b.results:
			return nil, err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	})
	return err
}

func TestOnlyAnAnswerFreesABroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &slowBroker{results: make(chan error)}
		defer b.Close()
		want := func(name string, sent bool, when string) {
			t.Helper()
			if err := b.ask(name, time.Minute); errors.Is(err, ErrNotSent) == sent {
				t.Fatalf("%s: %v", when, err)
			}
		}
		end := func(err error) {
			b.results <- err
			synctest.Wait()
		}
		want("a", true, "at first")
		want("a", false, "after a timeout")
		end(io.EOF)
		want("a", true, "after one lost connection")
		end(nil)
		want("a", true, "after an answer")
		end(io.EOF)
		want("a", true, "after one lost connection since the answer")
		end(io.EOF)
		want("a", false, "after two lost connections")
		want("b", true, "another broker")
	})
}

func TestImpatientCallerDoesNotFailTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &slowBroker{results: make(chan error)}
		defer b.Close()
		if err := b.ask("a", time.Millisecond); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		var callers sync.WaitGroup
		for range 3 {
			callers.Go(func() {
				if err := b.ask("a", time.Minute); err != nil {
					t.Error(err)
				}
			})
		}
		for range 4 {
			time.Sleep(time.Second)
			b.results <- nil
		}
		callers.Wait()
	})
}
