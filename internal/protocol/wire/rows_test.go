package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
)

// fillRandomly sets every field of v, tagged ones included.
func fillRandomly(v reflect.Value, rnd *rand.Rand) {
	switch v.Kind() {
	case reflect.Struct:
		if tags, ok := v.Addr().Interface().(*kmsg.Tags); ok {
			tags.Set(77, []byte("unknown"))
			return
		}
		for _, field := range v.Fields() {
			fillRandomly(field, rnd)
		}
	case reflect.Slice:
		vary(v, rnd.IntN(3))
		for i := range v.Len() {
			fillRandomly(v.Index(i), rnd)
		}
	case reflect.Pointer:
		if rnd.IntN(3) > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			fillRandomly(v.Elem(), rnd)
		}
	default:
		vary(v, rnd.IntN(3))
	}
}

func TestLayoutsMatchTheEncoder(t *testing.T) {
	rnd := rand.New(rand.NewPCG(sampling.Seed(1), 2))
	for key := range int16(kmsg.MaxKey + 1) {
		for version := int16(0); version <= newest(key) && !isControl(key); version++ {
			for range 10 {
				req := kmsg.RequestForKey(key)
				fillRandomly(reflect.ValueOf(req).Elem(), rnd)
				req.SetVersion(version)
				r := reader{b: req.AppendTo(nil), flexible: req.IsFlexible()}
				r.skip(layoutOf(key, version), outerRows, 0)
				if err := r.done(); err != nil {
					t.Errorf("%s v%d: %v", kmsg.NameForKey(key), version, err)
					break
				}
			}
		}
	}
}

func TestCountRows(t *testing.T) {
	elect := func(topic string, n int) kmsg.Request {
		return &kmsg.ElectLeadersRequest{Version: 2, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: make([]int32, n)}}}
	}
	moves := slices.Repeat([]kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{1, 2, 3}}}, 1000)
	tagged := &kmsg.ApiVersionsRequest{Version: 3}
	tagged.UnknownTags.Set(9, make([]byte, maxRows))
	const refused = -1
	for name, c := range map[string]struct {
		req  kmsg.Request
		want int
	}{
		"most groups":         {&kmsg.DescribeGroupsRequest{Groups: make([]string, 300_000)}, maxRows},
		"one more group":      {&kmsg.DescribeGroupsRequest{Groups: make([]string, 300_001)}, refused},
		"most partitions":     {elect(strings.Repeat("t", 249), maxRows-outerRows), maxRows},
		"one more partition":  {elect("t", maxRows-outerRows+1), refused},
		"below a long name":   {elect(strings.Repeat("t", 32_000), 20_000), refused},
		"replicas are no row": {&kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{Partitions: moves}}}, 1004},
		"records are no rows": {&kmsg.ProduceRequest{Version: 9, Topics: []kmsg.ProduceRequestTopic{{Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, 3<<20)}}}}}, 5},
		"tagged fields":       {tagged, refused},
	} {
		got, err := countRows(c.req, c.req.AppendTo(nil))
		if errors.Is(err, errTooManyRows) {
			got, err = refused, nil
		}
		if got != c.want || err != nil {
			t.Errorf("%s: %d rows (%v), want %d", name, got, err, c.want)
		}
	}
}

func TestControlRequestsAreLimitedByRows(t *testing.T) {
	// StopReplica v1: the header, one topic, and its partitions.
	body := append(make([]byte, 17), 0, 0, 0, 1, 0, 1, 't')
	body = append(binary.BigEndian.AppendUint32(body, maxRows), make([]byte, 4*maxRows)...)
	if _, _, err := DecodeRequest(control.StopReplicaKey, 1, body); !errors.Is(err, errTooManyRows) {
		t.Errorf("got %v", err)
	}
}

func TestRepeatedRows(t *testing.T) {
	for name, build := range map[string]func(n int) kmsg.Request{
		"topic": func(n int) kmsg.Request {
			return &kmsg.DescribeConfigsRequest{Resources: slices.Repeat([]kmsg.DescribeConfigsRequestResource{{ResourceType: 2, ResourceName: "t"}}, n)}
		},
		"broker in many spellings": func(n int) kmsg.Request {
			req := &kmsg.DescribeConfigsRequest{}
			for i := range n {
				req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: 4, ResourceName: strings.Repeat("0", i) + "1"})
			}
			return req
		},
		"group": func(n int) kmsg.Request { return &kmsg.DescribeGroupsRequest{Groups: make([]string, n)} },
		"offsets": func(n int) kmsg.Request {
			return &kmsg.OffsetFetchRequest{Groups: make([]kmsg.OffsetFetchRequestGroup, n)}
		},
		"one offset": func(n int) kmsg.Request {
			return &kmsg.OffsetFetchRequest{Topics: []kmsg.OffsetFetchRequestTopic{{Partitions: make([]int32, n)}}}
		},
		"one offset of a repeated group": func(n int) kmsg.Request {
			one := []kmsg.OffsetFetchRequestGroupTopic{{Partitions: []int32{0}}}
			return &kmsg.OffsetFetchRequest{Groups: slices.Repeat([]kmsg.OffsetFetchRequestGroup{{Topics: one}}, n)}
		},
		"transaction": func(n int) kmsg.Request {
			return &kmsg.DescribeTransactionsRequest{TransactionalIDs: make([]string, n)}
		},
		"producers": func(n int) kmsg.Request {
			return &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Partitions: make([]int32, n)}}}
		},
	} {
		if within, beyond := checkRepeats(build(maxRepeats+1)), checkRepeats(build(maxRepeats+2)); within != nil || beyond == nil {
			t.Errorf("%s: %v at the limit, %v beyond it", name, within, beyond)
		}
	}
	distinct := &kmsg.DescribeGroupsRequest{}
	for i := range 10 * maxRepeats {
		distinct.Groups = append(distinct.Groups, strconv.Itoa(i))
	}
	if err := checkRepeats(distinct); err != nil {
		t.Error(err)
	}
}

func TestTooManyRowsAreLoggedWithTheRemedy(t *testing.T) {
	s, hook := serve(t, ServerOptions{Table: []APIVersion{offer(42, 0, 2)}}, func(_ context.Context, r *Request) { r.Reply(r.Kafka.ResponseKind()) })
	if _, err := dial(t, s).Request(t.Context(), &kmsg.DeleteGroupsRequest{Groups: make([]string, 300_001)}); err == nil {
		t.Fatal("the request was answered")
	}
	if e := hook.LastEntry(); e == nil || e.Message != "connection closed: the request is too large" || e.Data["error"] != errTooManyRows {
		t.Errorf("logged %+v", e)
	}
}

// Requests that are small in bytes must not all be decoded at once.
func TestRequestsWaitForRoomForTheirRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{o: ServerOptions{}.withDefaults()}
		first, second := &peer{s: s}, &peer{s: s}
		for _, p := range []*peer{first, second} {
			if err := p.reserve(t.Context(), 42, 1<<20); err != nil {
				t.Fatal(err)
			}
		}
		if err := first.reserveRows(t.Context(), maxRows); err != nil {
			t.Fatal(err)
		}
		admitted := make(chan error, 1)
		go func() { admitted <- second.reserveRows(t.Context(), maxRows/2) }()
		time.Sleep(time.Second)
		if len(admitted) > 0 {
			t.Fatal("the second request did not wait")
		}
		first.release()
		if err := <-admitted; err != nil {
			t.Fatal(err)
		}
		second.release()
		if used := s.o.Large.rows.Used(); used != 0 {
			t.Errorf("%d rows are still reserved", used)
		}
	})
}
