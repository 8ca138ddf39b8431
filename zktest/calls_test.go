package zktest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// The wrappers for Python and Java make the same calls, and must get the same results.
func TestTableOfCalls(t *testing.T) {
	t.Parallel()
	table, err := os.ReadFile("../internal/node/fixture/testdata/calls.txt")
	check(t, err)
	run := func(t *testing.T, options ...zktest.Option) {
		c := &caller{t: t, options: append(options, zktest.Fixture())}
		defer c.close()
		calls := 0
		for line := range strings.Lines(string(table)) {
			if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
				continue
			}
			calls++
			call, want, hasResult := strings.Cut(line, " =>")
			words := strings.Fields(call)
			got, err := c.call(words[0], words[1:])
			wantError, fails := strings.CutPrefix(want, " error: ")
			switch {
			case fails && (err == nil || !strings.Contains(err.Error(), wantError)), !fails && err != nil:
				t.Errorf("%s\nhas the error %v", line, err)
			case !fails && hasResult && fmt.Sprint(got) != strings.TrimSpace(want):
				t.Errorf("%s\nhas the result %v", line, got)
			}
		}
		if calls < 30 {
			t.Errorf("the table has only %d calls", calls)
		}
	}
	t.Run("TCP", func(t *testing.T) { run(t) })
	t.Run("in memory", func(t *testing.T) { synctest.Test(t, func(t *testing.T) { run(t, zktest.InMemory()) }) })
}

// caller makes the calls of the table.
type caller struct {
	t       *testing.T
	options []zktest.Option
	cluster *zktest.Cluster
}

func (c *caller) close() {
	if c.cluster != nil {
		check(c.t, c.cluster.Close())
	}
}

func (c *caller) number(text string) int {
	n, err := strconv.Atoi(text)
	check(c.t, err)
	return n
}

// pairs parses words of the form KEY=VALUE.
func pairs(words []string) map[string]string {
	all := map[string]string{}
	for _, word := range words {
		key, value, _ := strings.Cut(word, "=")
		all[key] = value
	}
	return all
}

func (c *caller) start(args []string) (err error) {
	c.close()
	options := slices.Clone(c.options)
	for _, arg := range args {
		if p := strings.Split(arg, ":"); len(p) > 1 && !strings.Contains(p[0], "=") {
			options = append(options, zktest.TopicWith(p[0], c.number(p[1]), c.number(p[2]), pairs(p[3:])))
		} else {
			key, value, _ := strings.Cut(arg, "=")
			options = append(options, zktest.Set(key, strings.ReplaceAll(value, "+", " ")))
		}
	}
	c.cluster, err = zktest.NewCluster(c.t.Context(), options...)
	return err
}

func (c *caller) faultRequest(op string, args []string) (r zktest.FaultRequest) {
	fields := map[string]any{"op": op}
	for key, value := range pairs(args) {
		fields[key] = value
		if n, err := strconv.Atoi(value); err == nil {
			fields[key] = n
		} else if key == "partitions" {
			fields[key] = strings.Split(value, ",")
		}
	}
	text, err := json.Marshal(fields)
	check(c.t, err)
	check(c.t, json.Unmarshal(text, &r))
	return r
}

func (c *caller) produce(topic, key, value string) error {
	nullable := func(text string) []byte {
		if text == "-" {
			return nil
		}
		return []byte(text)
	}
	client := c.cluster.Client(c.t, "", kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	defer client.Close()
	record := &kgo.Record{Topic: topic, Key: nullable(key), Value: nullable(value), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("x")}}}
	return client.ProduceSync(c.t.Context(), record).FirstErr()
}

func describeRecord(r zktest.Record) string {
	text := func(b []byte) string {
		if b == nil {
			return "-"
		}
		return string(b)
	}
	return fmt.Sprintf("%d/%d:%s=%s,%s=%s", r.Partition, r.Offset, text(r.Key), text(r.Value), r.Headers[0].Key, r.Headers[0].Value)
}

func (c *caller) call(name string, args []string) (any, error) {
	ctx, k := c.t.Context(), c.cluster
	if strings.HasPrefix(name, "wait-") {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, time.Duration(c.number(args[len(args)-1]))*time.Millisecond)
		defer cancel()
	}
	id := func(text string) kafka.BrokerID { return kafka.BrokerID(c.number(text)) }
	partition := func(i int) int32 { return int32(c.number(args[i])) }
	onBroker := map[string]func(context.Context, kafka.BrokerID) error{"kill": k.Kill, "stop": k.Stop, "start": k.Start, "restart": k.Restart,
		"pause": k.Pause, "resume": k.Resume, "freeze": k.Freeze, "thaw": k.Thaw, "cut-zookeeper": k.CutZooKeeper, "mend": k.Mend}
	if method, ok := onBroker[name]; ok {
		return nil, method(ctx, id(args[0]))
	}
	switch name {
	case "new":
		return nil, c.start(args)
	case "listener":
		servers, err := k.BootstrapServersOn(args[0])
		kind := map[bool]string{true: "bootstrap", false: "other"}[servers == k.BootstrapServers()]
		return fmt.Sprint(strings.Count(servers, ",")+1, " ", kind), err
	case "controller":
		return k.ActiveController(ctx)
	case "leader":
		return k.AwaitLeader(ctx, args[0], partition(1))
	case "isr":
		p, _ := k.Partition(args[0], partition(1))
		return strings.Trim(fmt.Sprint(slices.Sorted(slices.Values(p.ISR))), "[]"), nil
	case "replicas":
		replicas, err := k.Replicas(args[0], partition(1))
		return strings.Trim(fmt.Sprint(replicas), "[]"), err
	case "wait-other-leader":
		return k.AwaitLeader(ctx, args[0], partition(1), id(args[2]))
	case "wait-isr":
		return nil, k.AwaitISR(ctx, args[0], partition(1), slicesx.Map(strings.Split(args[2], ","), id)...)
	case "coordinator":
		return k.Coordinator(ctx, args[0])
	case "wait-group":
		return nil, k.AwaitGroup(ctx, args[0], c.number(args[1]))
	case "wait-reading":
		return nil, k.AwaitReading(ctx, args[0], c.number(args[1]))
	case "wait-committed":
		return nil, k.AwaitCommitted(ctx, args[0], args[1])
	case "wait-commit":
		return nil, k.AwaitCommit(ctx, args[0], args[1], partition(2), int64(c.number(args[3])))
	case "fault":
		return k.Fault(ctx, c.faultRequest(args[0], args[1:]))
	case "faults":
		active, err := k.Faults(ctx)
		return strings.Join(slicesx.Map(active, func(r zktest.FaultRequest) string { return fmt.Sprint(r.Op, ":", r.Broker) }), " "), err
	case "heal":
		return nil, k.Heal(ctx)
	case "reset":
		return nil, k.Reset(ctx)
	case "fail":
		return nil, k.FailRequests(zktest.Requests{API: args[0]}, args[1])
	case "fail-topic":
		return nil, k.FailRequests(zktest.Requests{API: args[0], Topic: args[2]}, args[1])
	case "lose-answer":
		return nil, k.LoseAnswers(zktest.Requests{API: args[0]})
	case "kill-at":
		return nil, k.KillAt(zktest.Requests{API: args[0], Topic: args[1]})
	case "aim":
		return nil, k.FailRequests(zktest.Requests{API: args[0], Partition: args[2], Group: args[3], TransactionalID: args[4], ClientID: args[5],
			Skip: c.number(args[6]), Name: args[7]}, args[1])
	case "hits":
		return k.Hits(args[0])
	case "wait-hits":
		return nil, k.AwaitHits(ctx, args[0], c.number(args[1]))
	case "last-missed":
		missed := k.MissedFaults()
		return missed[len(missed)-1], nil
	case "clear-requests":
		k.ClearRequestFaults()
		return nil, nil
	case "last-fault":
		lines := slicesx.Filter(k.Timeline(), func(line string) bool { return strings.Contains(line, "  all brokers: ") })
		_, message, _ := strings.Cut(lines[len(lines)-1], "  ")
		return message, nil
	case "create-topic":
		return nil, k.CreateTopicWith(ctx, args[0], c.number(args[1]), c.number(args[2]), pairs(args[3:]))
	case "delete-topic":
		return nil, k.DeleteTopic(ctx, args[0])
	case "add-broker":
		return k.AddBroker(ctx, strings.Join(args, ""))
	case "move-leader":
		return nil, k.MoveLeader(ctx, args[0], partition(1), id(args[2]))
	case "reassign":
		return nil, k.Reassign(ctx, args[0], partition(1), slicesx.Map(args[2:], id)...)
	case "wait-reassignment":
		return nil, k.AwaitReassignment(ctx, args[0], partition(1))
	case "produce":
		return nil, c.produce(args[0], args[1], args[2])
	case "records":
		records, err := k.Records(ctx, args[0])
		return strings.Join(slicesx.Map(records, describeRecord), " "), err
	case "lost":
		losses, err := k.LostRecords(ctx)
		return strings.Join(slicesx.Map(losses, func(l zktest.Loss) string {
			return fmt.Sprintf("%s-%d:%d-%d", l.Topic, l.Partition, l.FirstOffset, l.LastOffset)
		}), " "), err
	case "change-address":
		return k.ChangeAddress(ctx, id(args[0]))
	}
	c.t.Fatalf("the table has the unknown call %s", name)
	return nil, nil
}
