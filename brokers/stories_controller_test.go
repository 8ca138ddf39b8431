package brokers_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// control sends a control request: lisr, umr or stop. Broker epochs are in
// words: own (the default), older, newer, none, and registered for that in ZooKeeper.
func (w *caseRun) control(d *datadriven.TestData) {
	a := w.actor(d)
	h := control.Header{ControllerID: 9, ControllerEpoch: 4, BrokerEpoch: a.b.Snapshot().BrokerEpoch}
	arg(d, w, "ce", &h.ControllerEpoch)
	arg(d, w, "controller", &h.ControllerID)
	var word string
	arg(d, w, "be", &word)
	switch word {
	case "older":
		h.BrokerEpoch--
	case "newer":
		h.BrokerEpoch++
	case "registered":
		nodes, err := a.store.Read(context.Background(), []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.BrokerPath(a.b.ID())}})
		w.must(err)
		h.BrokerEpoch = nodes[0].Stat.Czxid
	case "none":
		h.BrokerEpoch = kafka.NoBrokerEpoch
	}
	var r control.Request
	switch d.Cmd {
	case "lisr":
		r = &control.LeaderAndISRRequest{Header: h, Partitions: w.partitions(d)}
	case "umr":
		var live []kafka.BrokerID
		arg(d, w, "live", &live)
		m := &control.Metadata{}
		if d.HasArg("partition") {
			m.Partitions = w.partitions(d)
		}
		for _, id := range live {
			m.LiveBrokers = append(m.LiveBrokers, kafka.Broker{ID: id, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1}}})
		}
		r = &control.UpdateMetadataRequest{Header: h, Metadata: m}
	case "stop":
		s := control.StopPartition{LeaderEpoch: 5, Delete: d.HasArg("delete")}
		arg(d, w, "partition", &s.TopicPartition)
		arg(d, w, "le", &s.LeaderEpoch)
		r = &control.StopReplicaRequest{Header: h, Partitions: []control.StopPartition{s}}
	}
	a.step(brokers.Control{Request: r, Reply: func(resp control.Response) { w.printf("%s", answerText(resp)) }})
}

func answerText(resp control.Response) string {
	var rows []string
	for tp, code := range resp.Errors {
		rows = append(rows, fmt.Sprintf(" %s=%s", tp, code))
	}
	slices.Sort(rows)
	return resp.Error.String() + strings.Join(rows, "")
}

// partitions returns as many partitions of one topic as count= says.
func (w *caseRun) partitions(d *datadriven.TestData) []*control.PartitionState {
	s := control.PartitionState{IsNew: d.HasArg("new")}
	s.TopicPartition = kafka.TopicPartition{Topic: "t"}
	s.Leader, s.LeaderEpoch, s.ZKVersion, s.ControllerEpoch = 1, 5, 7, 4
	s.Replicas, s.ISR = []kafka.BrokerID{1, 2, 3}, []kafka.BrokerID{1, 2, 3}
	arg(d, w, "partition", &s.TopicPartition)
	arg(d, w, "leader", &s.Leader)
	arg(d, w, "le", &s.LeaderEpoch)
	arg(d, w, "pe", &s.ZKVersion)
	arg(d, w, "pce", &s.ControllerEpoch)
	arg(d, w, "replicas", &s.Replicas)
	arg(d, w, "adding", &s.Adding)
	arg(d, w, "isr", &s.ISR)
	var id int
	if arg(d, w, "topic-id", &id) {
		s.TopicID[15] = byte(id)
	}
	count := 1
	arg(d, w, "count", &count)
	var out []*control.PartitionState
	for i := range count {
		p := s
		p.Partition += int32(i)
		out = append(out, &p)
	}
	if d.HasArg("twice") {
		out = append(out, out[0])
	}
	return out
}

// answer returns the controller's answer to the oldest AlterPartition: error=, or
// rows "t-0 isr=1/2 leader-epoch=5 partition-epoch=8" or "t-0 error=CODE"; lost
// breaks the connection.
func (w *caseRun) answer(d *datadriven.TestData) {
	a := w.actor(d)
	if len(a.asked) == 0 {
		d.Fatalf(w.t, "nothing was asked")
	}
	e := a.asked[0].(brokers.AskAlterPartition)
	a.asked = a.asked[1:]
	client := &fixedController{}
	if d.HasArg("lost") {
		client.err = errors.New("connection reset")
	}
	var name string
	if arg(d, w, "error", &name) {
		client.answer.Error = codeNamed(w.t, name)
	}
	client.answer.Partitions = map[kafka.TopicPartition]brokers.AlterPartitionResult{}
	for line := range strings.Lines(d.Input) {
		f := strings.Fields(line)
		tp, err := kafka.ParseTopicPartition(f[0])
		w.must(err)
		var r brokers.AlterPartitionResult
		r.Leader = 1
		for _, kv := range f[1:] {
			k, v, _ := strings.Cut(kv, "=")
			n, _ := strconv.Atoi(v)
			switch k {
			case "error":
				r.Error = codeNamed(w.t, v)
			case "isr":
				r.ISR = w.ids(v)
			case "leader-epoch":
				r.LeaderEpoch = int32(n)
			case "partition-epoch":
				r.ZKVersion = int32(n)
			}
		}
		client.answer.Partitions[tp] = r
	}
	world := a.world
	world.Controller = client
	a.step(world.Perform(context.Background(), e))
}

// goodbye answers the oldest ControlledShutdown: [error=] [remaining=t-0] [lost].
func (w *caseRun) goodbye(d *datadriven.TestData) {
	a := w.actor(d)
	e := a.asked[0].(brokers.AskControlledShutdown)
	a.asked = a.asked[1:]
	client := &fixedController{}
	if d.HasArg("lost") {
		client.err = errors.New("connection reset")
	}
	var name string
	if arg(d, w, "error", &name) {
		client.code = codeNamed(w.t, name)
	}
	var tp kafka.TopicPartition
	if arg(d, w, "remaining", &tp) {
		client.remaining = []kafka.TopicPartition{tp}
	}
	world := a.world
	world.Controller = client
	a.step(world.Perform(context.Background(), e))
	if client.asked != nil {
		w.printf("asked %d at %s", client.asked.ID, zkpaths.FormatEndpoint(client.asked.Endpoints[0]))
	}
}

func codeNamed(t *testing.T, name string) kafka.ErrorCode {
	for c := kafka.UnknownServerError; c < 200; c++ {
		if c.String() == name {
			return c
		}
	}
	t.Fatalf("no error is named %s", name)
	return 0
}

// fixedController returns one answer.
type fixedController struct {
	answer    brokers.AlterPartitionAnswer
	code      kafka.ErrorCode
	remaining []kafka.TopicPartition
	err       error
	asked     *kafka.Broker
}

func (c *fixedController) AlterPartition(context.Context, kafka.Broker, *brokers.AlterPartitionRequest) (brokers.AlterPartitionAnswer, error) {
	return c.answer, c.err
}

func (c *fixedController) ControlledShutdown(_ context.Context, to kafka.Broker, _ kafka.BrokerID, _ int64) (kafka.ErrorCode, []kafka.TopicPartition, error) {
	c.asked = &to
	return c.code, c.remaining, c.err
}
