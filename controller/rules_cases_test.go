package controller

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// TestRuleCases runs testdata/rules. Each file starts with the live brokers 1 to 4, of broker epoch 10.
// These lines describe partitions, which have leader epoch 5 and partition epoch 8:
//
//	partitions
//	T-0 replicas=1,2 [adding=] [removing=] [leader= isr=] [recovery=1] [deleting] [unreadable]
//
// Every other directive calls one rule; see run.
func TestRuleCases(t *testing.T) {
	datadriven.Walk(t, "../testdata/rules", func(t *testing.T, path string) {
		c := statemachine.NewContext(statemachine.Options{RecoveryState: true, Deletion: true})
		for id := range kafka.BrokerID(4) {
			c.SetBroker(kafka.Broker{ID: id + 1, Epoch: 10})
		}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			return cmp.Or(directive{d, t, c}.run(), "nothing")
		})
	})
}

type directive struct {
	*datadriven.TestData
	t *testing.T
	c *statemachine.Context
}

func (d directive) run() (out string) {
	switch d.Cmd {
	case "partitions":
		for line := range strings.SplitSeq(d.Input, "\n") {
			_, args, err := datadriven.ParseLine("partition " + line)
			d.check(err)
			directive{&datadriven.TestData{Pos: d.Pos, CmdArgs: args}, d.t, d.c}.addPartition()
		}
		return "ok"
	case "diff-brokers":
		return d.diffBrokers()
	case "alter-isr":
		next, code := alterISR(d.c, d.partition(), events.AlterPartition{Broker: kafka.BrokerID(d.number("from", 1)), Version: int16(d.number("version", 2))},
			events.AlterPartitionRow{ISR: d.ids("isr"), LeaderEpoch: d.number("leader-epoch", 5), ZKVersion: d.number("partition-epoch", 8), Recovery: int8(d.number("recovery", 0))})
		if next == nil {
			return code.String()
		}
		return fmt.Sprintf("write leader=%d leader-epoch=%d isr=%v if-version=%d", next.Leader, next.LeaderEpoch, next.ISR, next.ZKVersion)
	case "disjoint": // one request per argument
		var reqs []events.AlterPartition
		for _, a := range d.CmdArgs {
			reqs = append(reqs, events.AlterPartition{Partitions: []events.AlterPartitionRow{{Topic: a.Key}}})
		}
		return strconv.Itoa(disjointPrefix(reqs))
	case "elect":
		s := statemachine.PreferredElection
		if d.HasArg("unclean") {
			s = statemachine.OfflineUncleanElection
		}
		code, _ := statemachine.CheckElection(d.c, d.partition(), d.name(), s)
		return code.String()
	case "imbalances":
		for _, b := range statemachine.Imbalances(d.c, int(d.number("percent", 10))) {
			for _, p := range b.Electable {
				out += fmt.Sprintf("broker %d does not lead %d of %d: elect %s\n", b.Broker, b.NotLed, b.Preferred, p.TopicPartition)
			}
		}
	case "request":
		return formatMove(reassign.FromRequest(d.c, d.name(), d.ids("target"), d.HasArg("cancel")))
	case "znode":
		version := kafka.V2_4IV0
		if d.HasArg("before-2.4") {
			version = kafka.V2_3IV0
		}
		return formatMove(reassign.FromZnode(d.c, version, d.name(), d.ids("target")))
	case "abandon":
		return formatAssignment(reassignment.Abandon(d.partition().Assignment, d.ids("on")))
	case "resume":
		return cmp.Or(health.WhyNotResumable(d.partition()), formatAssignment(reassign.Resume(d.c, d.partition())))
	default:
		d.Fatalf(d.t, "unknown directive %s", d.Cmd)
	}
	return out
}

func (d directive) addPartition() {
	tp := d.name()
	p := d.c.SetAssignment(d.c.AddTopic(tp.Topic), tp.Partition, kafka.ReplicaAssignment{Replicas: d.ids("replicas"), Adding: d.ids("adding"), Removing: d.ids("removing")})
	p.Topic.Damaged = d.HasArg("unreadable")
	d.c.SetMoving(tp, p.Assignment.Reassigning())
	if d.HasArg("leader") {
		p.SetLeadership(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: d.ids("leader")[0], ISR: d.ids("isr"),
			LeaderEpoch: 5, ZKVersion: 8, Recovery: kafka.LeaderRecoveryState(d.number("recovery", 0))}})
	}
	if d.HasArg("deleting") {
		d.c.Queue(tp.Topic)
	}
}

func (d directive) diffBrokers() (out string) {
	var listed []kafka.Broker
	unreadable, epoch := map[kafka.BrokerID]int64{}, int64(d.number("epoch", 10))
	for _, id := range d.ids("listed") {
		listed = append(listed, kafka.Broker{ID: id, Epoch: epoch})
	}
	for _, id := range d.ids("unreadable") {
		unreadable[id] = epoch
	}
	list := func(what string, brokers []kafka.Broker) {
		for _, b := range brokers {
			out += fmt.Sprintln(what, b.ID)
		}
	}
	added, bounced, dead := diffBrokers(d.c, listed, unreadable)
	list("added", added)
	list("bounced", bounced)
	list("dead", dead)
	return out
}

func formatMove(m reassign.Move, err error) string {
	switch {
	case err != nil:
		return reassignment.RefusalOf(err).Code.String()
	case m.Partition == nil:
		return ""
	}
	return formatAssignment(m.Want)
}

func formatAssignment(a kafka.ReplicaAssignment) string {
	return fmt.Sprintf("replicas=%v adding=%v removing=%v", a.Replicas, a.Adding, a.Removing)
}

func (d directive) check(err error) {
	if err != nil {
		d.Fatalf(d.t, "%v", err)
	}
}

func (d directive) name() kafka.TopicPartition {
	tp, err := kafka.ParseTopicPartition(d.CmdArgs[0].Key)
	d.check(err)
	return tp
}

func (d directive) partition() *statemachine.Partition { return d.c.Partition(d.name()) }

func (d directive) ids(key string) (out []kafka.BrokerID) {
	arg, _ := d.Arg(key)
	for word := range strings.FieldsFuncSeq(strings.Join(arg.Vals, ","), func(r rune) bool { return r == ',' }) {
		n, err := strconv.Atoi(word)
		d.check(err)
		out = append(out, kafka.BrokerID(n))
	}
	return out
}

func (d directive) number(key string, n int) int32 {
	if d.HasArg(key) {
		d.ScanArgs(d.t, key, &n)
	}
	return int32(n)
}
