package faults

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// A client carries out a command, and returns its answer.
type client func(ctx context.Context, command string) string

// startProgram runs one of our programs in place of the one that testenv has for a library.
func startProgram(t *testing.T, library, program string) client {
	argv := testenv.ClientProgram(t, library)
	argv[len(argv)-1] = program
	cmd := exec.Command(argv[0], argv[1:]...)
	stdin, err := cmd.StdinPipe()
	check(t, err)
	stdout, err := cmd.StdoutPipe()
	check(t, err)
	process, answers := testenv.Start(t, library, cmd), bufio.NewScanner(stdout)
	return func(ctx context.Context, command string) string {
		defer context.AfterFunc(ctx, process.Kill)()
		if _, err := fmt.Fprintln(stdin, command); err != nil || !answers.Scan() {
			return "the program has ended"
		}
		return answers.Text()
	}
}

// franz is the client for franz-go.
type franz struct {
	*kgo.Client
	mu      sync.Mutex
	events  []string
	refusal error // why a batch was last retried
}

func (f *franz) run(ctx context.Context, command string) string {
	var err error
	switch words := strings.Fields(command); words[0] {
	case "producer":
		err = f.startProducer(ctx, words[1], words[2], words[3])
	case "send":
		first, _ := strconv.Atoi(words[2])
		count, _ := strconv.Atoi(words[3])
		return f.send(ctx, words[1], first, count)
	case "begin":
		err = f.BeginTransaction()
	case "commit":
		err = f.EndTransaction(ctx, kgo.TryCommit)
	case "consumer":
		err = f.startConsumer(words[1], words[2])
	case "await":
		return f.await(ctx, words[1])
	case "close":
		if f.Client != nil {
			f.Close()
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.Client, f.events, f.refusal = nil, nil, nil
	}
	return nameOf(err)
}

func nameOf(err error) string {
	if known, ok := errors.AsType[*kerr.Error](err); ok {
		return known.Message
	} else if err != nil {
		return err.Error()
	}
	return "ok"
}

func (f *franz) connect(servers string, options ...kgo.Opt) (err error) {
	f.Client, err = kgo.NewClient(append(options, kgo.WithLogger(f), kgo.SeedBrokers(strings.Split(servers, ",")...), kgo.MetadataMinAge(100*time.Millisecond))...)
	return err
}

// retried finds the error of a batch in the log.
var retried = regexp.MustCompile(`retrying@[-\d,]+\((\w+)`)

func (f *franz) Level() kgo.LogLevel { return kgo.LogLevelDebug }

func (f *franz) Log(_ kgo.LogLevel, _ string, values ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, v := range values {
		text, _ := v.(string)
		if match := retried.FindStringSubmatch(text); match != nil {
			f.refusal = errors.New(match[1])
		}
	}
}

func (f *franz) startProducer(ctx context.Context, servers, mode, id string) error {
	err := f.connect(servers, map[string][]kgo.Opt{
		"once":          {kgo.DisableIdempotentWrite(), kgo.RecordRetries(0)},
		"twice":         {kgo.DisableIdempotentWrite(), kgo.RecordRetries(1), kgo.ProduceRequestTimeout(time.Second)},
		"idempotent":    {kgo.ProducerBatchMaxBytes(16 << 10)},
		"transactional": {kgo.TransactionalID(id)},
	}[mode]...)
	if err == nil && mode == "transactional" {
		_, _, err = f.ProducerID(ctx)
	}
	return err
}

func (f *franz) send(ctx context.Context, topic string, first, count int) string {
	var records []*kgo.Record
	for n := range count {
		records = append(records, &kgo.Record{Topic: topic, Key: []byte(strconv.Itoa(first + n)), Value: make([]byte, 1000)})
	}
	results := map[string]bool{}
	for _, result := range f.ProduceSync(ctx, records...) {
		if errors.Is(result.Err, kgo.ErrRecordRetries) { // it does not say why
			f.mu.Lock()
			result.Err = f.refusal
			f.mu.Unlock()
		}
		results[nameOf(result.Err)] = true
	}
	return strings.Join(slices.Sorted(maps.Keys(results)), " ")
}

func (f *franz) startConsumer(servers, topic string) error {
	note := func(event string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(context.Context, *kgo.Client, map[string][]int32) { f.note(event) }
	}
	return f.connect(servers, kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic), kgo.Balancers(kgo.RangeBalancer()), kgo.DisableAutoCommit(),
		kgo.HeartbeatInterval(200*time.Millisecond), kgo.WithHooks(f),
		kgo.OnPartitionsAssigned(note("assigned")), kgo.OnPartitionsRevoked(note("revoked")), kgo.OnPartitionsLost(note("lost")))
}

// OnGroupManageError notes the error in its order among the callbacks. A poll returns it later.
func (f *franz) OnGroupManageError(err error) { f.note(nameOf(err)) }

func (f *franz) note(event string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.events = append(f.events, event)
}

func (f *franz) await(ctx context.Context, event string) string {
	for ctx.Err() == nil {
		//lint:ignore SA1012 nil means not to wait
		fetches := f.PollFetches(nil)
		fetches.EachRecord(func(r *kgo.Record) { f.note("read-" + string(r.Key)) })
		fetches.EachError(func(_ string, _ int32, err error) {
			if _, noted := errors.AsType[*kgo.ErrGroupSession](err); !noted {
				f.note(nameOf(err))
			}
		})
		f.mu.Lock()
		end := slices.Index(f.events, event) + 1
		seen := f.events[:end]
		f.events = f.events[end:]
		f.mu.Unlock()
		if end > 0 {
			return strings.Join(seen, " ")
		}
		time.Sleep(20 * time.Millisecond)
	}
	return ctx.Err().Error()
}
