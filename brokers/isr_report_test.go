package brokers_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/rules/isrreport"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// reports is the observer of a stepper's broker.
type reports struct {
	*stepper
	ends    []isrreport.End
	overdue []isrreport.End
	batches []isrreport.Batch
}

func (*reports) StartEnded()                                                             {}
func (*reports) FaultSet(brokers.FaultRequest)                                           {}
func (*reports) GroupChanged(groups.Transition)                                          {}
func (*reports) NoSessionUntil(<-chan struct{})                                          {}
func (*reports) ReplacedLeaderTruncated(kafka.TopicPartition, int64, int64)              {}
func (*reports) FrozenUntil(<-chan struct{})                                             {}
func (*reports) ISRProposed(kafka.TopicPartition, kafka.LeaderAndISR, brokers.ISRChange) {}
func (*reports) ISRConfirmed(kafka.TopicPartition, kafka.LeaderAndISR)                   {}
func (*reports) CommittedRecordsDropped(kafka.TopicPartition, int64, int64)              {}
func (r *reports) ISRProposalEnded(e isrreport.End) {
	if e.Waits {
		r.overdue = append(r.overdue, e)
	} else {
		r.ends = append(r.ends, e)
	}
}
func (r *reports) ISRChangesAnnounced(_ int, _ isrnotify.Rule, b isrreport.Batch) {
	r.batches = append(r.batches, b)
}

// observe starts a broker that leads t-0 on [1,2,3], alone in the ISR. Its effects of type E are held.
func observe[E brokers.Effect](t *testing.T, v kafka.ProtocolVersion) *reports {
	return observeWith[E](t, brokers.Options{Version: v, ReplicaLagTimeMax: 100 * time.Hour})
}

func observeWith[E brokers.Effect](t *testing.T, o brokers.Options) *reports {
	r := observeStepper(newStepper[E](t, o))
	r.lead(1, 2, 3)
	return r
}

func observeStepper(s *stepper) *reports {
	r := &reports{stepper: s}
	var w brokers.World
	w.Observer = r
	brokers.NewNode(r.b, w)
	return r
}

// want compares the beginnings of all reports so far.
func (r *reports) want(lines ...string) {
	r.t.Helper()
	var got []string
	for _, e := range r.ends {
		got = append(got, fmt.Sprintf("%v %s clocks=%t %s", e.To, e.Via, e.Clocks != nil, e.Result))
	}
	if !slices.EqualFunc(got, lines, strings.HasPrefix) {
		r.t.Fatalf("reported %q, want %q", got, lines)
	}
}

// elect sends the LeaderAndIsr for the next epoch of t-0.
func (r *reports) elect(leader kafka.BrokerID) {
	state := &control.PartitionState{TopicPartition: t0, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1, 2, 3}}}
	state.LeaderAndISR = kafka.LeaderAndISR{Leader: leader, LeaderEpoch: 1, ISR: []kafka.BrokerID{1, 2}, ZKVersion: 2}
	request := &control.LeaderAndISRRequest{Header: fromController, Partitions: []*control.PartitionState{state}}
	r.step(brokers.Control{Request: request, Reply: func(control.Response) {}})
}

// refuser is a controller that answers each proposal with an error.
type refuser struct {
	*stepper
	code kafka.ErrorCode
}

func (c refuser) AlterPartition(context.Context, kafka.Broker, *brokers.AlterPartitionRequest) (brokers.AlterPartitionAnswer, error) {
	return brokers.AlterPartitionAnswer{Partitions: map[kafka.TopicPartition]brokers.AlterPartitionResult{t0: {Error: c.code}}}, nil
}

func (r *reports) refuse(code kafka.ErrorCode) { r.answerWith(refuser{r.stepper, code}) }

func (r *reports) answerWith(controller brokers.ControllerClient) {
	asked := r.held[0]
	r.held = r.held[1:]
	r.step(brokers.World{Controller: controller}.Perform(r.t.Context(), asked))
}

func TestConfirmedChangeAndItsBatchAreReported(t *testing.T) {
	r := observe[brokers.WriteISRs](t, kafka.V2_6IV0)
	started := r.now
	r.pass(time.Second + 7)
	began := r.now
	r.step(firstFetch(2))
	r.pass(time.Millisecond)
	r.step(r.performHeld())
	r.want("[1 2] znode clocks=true")
	clocks := isrreport.Clocks{LastChange: r.now, LastAnnouncement: started, Linger: 5 * time.Second, MaxDelay: time.Minute, CheckPeriod: 2500 * time.Millisecond}
	if e := r.ends[0]; e.Result != "" || !e.Began.Equal(began) || !e.Time.Equal(r.now) || *e.Clocks != clocks {
		t.Errorf("%+v with %+v", e, e.Clocks)
	}
	r.step(firstFetch(3))
	r.step(r.performHeld())
	if e := r.ends[1]; e.Version != 1 {
		t.Errorf("the second change is based on version %d", e.Version)
	}
	r.pass(10 * time.Second)
	znodes := []string{zkpaths.ISRNotificationPrefix + "0000000000"}
	if b := r.batches; len(b) != 1 || !slices.Equal(b[0].Znodes, znodes) || !slices.Equal(b[0].Partitions, []kafka.TopicPartition{t0}) || b[0].Clocks != clocks {
		t.Errorf("announced %+v", b)
	}
}

func TestUnconfirmedWritesAreReportedOnce(t *testing.T) {
	for _, v := range []kafka.ProtocolVersion{{Major: 2, Minor: 3}, kafka.V2_6IV0} {
		t.Run(v.String()+" written but overtaken", func(t *testing.T) {
			r := observe[brokers.WriteISRs](t, v)
			r.step(firstFetch(2))
			r.elect(2)
			r.want()
			r.step(r.performHeld())
			r.want("[1 2] znode clocks=true a LeaderAndIsr came")
		})
		t.Run(v.String()+" refused", func(t *testing.T) {
			r := observe[brokers.Announce](t, v)
			r.zk.Write(r.admin, zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.PartitionStatePath(t0), Version: -1})
			for range 50 {
				r.step(firstFetch(2))
				r.step(firstFetch(3))
			}
			r.elect(1)
			want := []string{"[1 2] znode clocks=false ZooKeeper refused"}
			if brokers.ProfileOf(v) == brokers.ProfileA { // which goes on proposing
				want = append(want, "[1 3] znode clocks=false ZooKeeper refused")
			}
			r.want(want...)
		})
	}
}

func TestWriteOfADeletedReplicaIsReported(t *testing.T) {
	r := observe[brokers.WriteISRs](t, kafka.V2_6IV0)
	r.step(firstFetch(2), deletion(new(0))) // in one step, so the write is never sent
	r.want("[1 2] znode clocks=false a StopReplica")
}

// The second refusal of a round is not counted, since Kafka would not have made that write. It still ends a proposal.
func TestEachRefusedShrinkIsReported(t *testing.T) {
	c := batchCase{release: kafka.V2_6IV0, shrinks: true}
	l := newBatchLeader(t, c, brokers.Options{Version: c.release}, batchPartitions[:2])
	r := observeStepper(l.stepper)
	for _, tp := range l.led {
		l.refuseWrite(tp)
	}
	l.trigger()
	l.step(l.performHeld())
	const refused = "[1] znode clocks=false the write to ZooKeeper failed"
	r.want(refused, refused)
}

func TestUnconfirmedRequestsAreReportedOnce(t *testing.T) {
	const prefix = "[1 2] alter-partition clocks=false "
	for result, happens := range map[string]func(*reports){
		"the controller answered NEW_LEADER_ELECTED": func(r *reports) {
			r.refuse(kafka.NewLeaderElected)
			r.elect(2)
		},
		"the controller answered INELIGIBLE_REPLICA": func(r *reports) {
			for range 50 {
				r.refuse(kafka.IneligibleReplica)
				r.step(firstFetch(2))
			}
		},
		"a LeaderAndIsr came": func(r *reports) {
			r.lost = true
			for range 50 {
				r.step(r.performHeld())
				r.pass(time.Minute)
			}
			r.refuse(kafka.UnknownServerError) // it is asked again
			r.want()
			r.elect(1)
			r.refuse(kafka.FencedLeaderEpoch)
		},
		"a StopReplica": func(r *reports) { r.step(deletion(new(0))) },
		"the broker stopped": func(r *reports) {
			r.step(brokers.Fault{Request: brokers.FaultRequest{Op: "crash"}, Reply: func(brokers.FaultResponse) {}})
		},
	} {
		t.Run(result, func(t *testing.T) {
			r := observe[brokers.AskAlterPartition](t, kafka.V3_9IV0)
			r.step(firstFetch(2))
			happens(r)
			r.want(prefix + result)
		})
	}
}

func TestProposalWithoutAnAnswerIsReportedOnceBeforeItEnds(t *testing.T) {
	r := observe[brokers.WriteISRs](t, kafka.V2_6IV0)
	r.step(firstFetch(2))
	r.step(r.performHeld())
	r.step(firstFetch(3))
	r.pass(999 * time.Millisecond)
	early := len(r.overdue)
	if at, _ := r.b.Deadline(); at.Sub(r.now) > time.Millisecond {
		t.Errorf("the broker sleeps for %v", at.Sub(r.now))
	}
	r.pass(time.Millisecond)
	r.pass(time.Minute)
	if early > 0 || len(r.overdue) != 1 || len(r.overdue[0].To) != 3 {
		t.Errorf("%d reports came early, and then %+v", early, r.overdue)
	}
	r.step(r.performHeld())
	r.want("[1 2] znode clocks=true", "[1 2 3] znode clocks=true")
}

// leaver is a controller that leaves broker 2 out, and answers with the stored state.
type leaver struct{ *stepper }

func (leaver) AlterPartition(_ context.Context, _ kafka.Broker, r *brokers.AlterPartitionRequest) (brokers.AlterPartitionAnswer, error) {
	row := r.Partitions[0]
	stored := kafka.LeaderAndISR{Leader: 1, LeaderEpoch: row.LeaderEpoch, ISR: []kafka.BrokerID{1}, ZKVersion: row.PartitionEpoch}
	return brokers.AlterPartitionAnswer{Partitions: map[kafka.TopicPartition]brokers.AlterPartitionResult{t0: {LeaderAndISR: stored}}}, nil
}

// The leader proposes the follower again at each fetch. None of these answers is a change of the ISR.
func TestFollowerThatIsLeftOutIsReportedOnce(t *testing.T) {
	changes := 0
	r := observeWith[brokers.AskAlterPartition](t, brokers.Options{Version: kafka.V2_8IV1, Release: kafka.V2_8IV1, ReplicaLagTimeMax: 100 * time.Hour,
		ISRChanged: func(kafka.TopicPartition, brokers.ISRChange) { changes++ }})
	for range 50 {
		r.step(firstFetch(2))
		r.answerWith(leaver{r.stepper})
	}
	r.step(firstFetch(2))
	r.step(r.performHeld())
	r.want("[1 2] alter-partition clocks=false the controller left out broker 2", "[1 2] alter-partition clocks=false")
	if changes != 1 || r.ends[1].Result != "" {
		t.Errorf("%d changes, and the last proposal ended with %q", changes, r.ends[1].Result)
	}
}
