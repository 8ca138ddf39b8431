package wire

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// One producer has the room and three wait for it, each with a second request behind the first.
// Whichever of them are cut, the others are served one at a time, in turn and in their own order,
// and all of the room is given back.
func TestCutWhileProducersWaitForRoom(t *testing.T) {
	const producers = 4
	const smallest = 8 << 10 // more than a connection buffers; the size also numbers a request
	for cuts := range 1 << producers {
		synctest.Test(t, func(t *testing.T) {
			isCut := func(producer int) bool { return cuts>>producer&1 == 1 }
			room := NewRoom(smallest * 3 / 2)
			arrived := make(chan *Request, 2*producers)
			ln := newPipes()
			s := Serve(ln, HandlerFunc(func(_ context.Context, r *Request) { arrived <- r }),
				ServerOptions{Table: []APIVersion{offer(0, 3, 9)}, Room: room})
			defer s.Close()
			var conns []net.Conn
			var answers []chan []int
			for p := range producers {
				nc, ids := ln.dial(), make(chan []int, 1)
				defer nc.Close()
				conns, answers = append(conns, nc), append(answers, ids)
				go func() {
					for _, n := range []int{p, p + producers} {
						f := produceFrame(smallest + n)
						binary.BigEndian.PutUint32(f[8:], uint32(n))
						_, _ = nc.Write(f) // it fails if the producer is cut
					}
				}()
				go func() { ids <- correlationIDs(nc) }()
				synctest.Wait()
			}
			for p, nc := range conns {
				if isCut(p) {
					nc.Close()
				}
			}

			var got, want []int
			for synctest.Wait(); len(arrived) > 0; synctest.Wait() {
				if len(arrived) > 1 {
					t.Fatalf("cuts %04b: %d requests at once where there is room for one", cuts, len(arrived))
				}
				r := <-arrived
				if n := len(r.Kafka.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records) - smallest; !isCut(n % producers) {
					got = append(got, n)
				}
				time.Sleep(time.Second)
				r.Reply(r.Kafka.ResponseKind())
			}
			for n := range 2 * producers {
				if !isCut(n % producers) {
					want = append(want, n)
				}
			}
			if !slices.Equal(got, want) || room.Used() != 0 {
				t.Errorf("cuts %04b: served %v, want %v; %d bytes are still used", cuts, got, want, room.Used())
			}
			for p, nc := range conns {
				nc.Close()
				if ids := <-answers[p]; !isCut(p) && !slices.Equal(ids, []int{p, p + producers}) {
					t.Errorf("cuts %04b: producer %d got the answers %v", cuts, p, ids)
				}
			}
		})
	}
}

// correlationIDs reads responses until the connection ends.
func correlationIDs(nc net.Conn) (ids []int) {
	rest, _ := io.ReadAll(nc) // it ends when the test closes the connection
	for len(rest) >= 8 {
		ids = append(ids, int(binary.BigEndian.Uint32(rest[4:])))
		rest = rest[4+binary.BigEndian.Uint32(rest):]
	}
	return ids
}
