package wire

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
)

// maxMute is Kafka's connections.max.idle.ms, which also ends a connection that is muted for longer.
const maxMute = 10 * time.Minute

var errMutedTooLong = errors.New("the connection was muted for too long")

// fromBroker reports whether r is of a kind that only brokers send. No quota delays those.
func (r *Request) fromBroker() bool {
	switch req := r.Kafka.(type) {
	case nil, *kmsg.ControlledShutdownRequest, *kmsg.AlterPartitionRequest, *kmsg.WriteTxnMarkersRequest:
		return true
	case *kmsg.FetchRequest:
		return req.Version < 15 && req.ReplicaID >= 0 || req.Version >= 15 && req.ReplicaState.ID >= 0
	}
	return false
}

// ChargeTo counts r against m instead of the server's Quotas. A handler calls it before it returns
// or passes r on.
func (r *Request) ChargeTo(m *throttling.Meters) {
	r.Bill = m.Open()
	r.addressBill()
}

// addressBill makes the Bill out to r's client, or drops it if r is exempt.
func (r *Request) addressBill() {
	if r.Bill == nil {
		return
	}
	if r.fromBroker() {
		r.Bill = nil
	}
	r.Bill.To(r.Principal, r.ClientID)
}

// charged settles the Bill of a request of size bytes, and returns a with the delay in it.
func (r *Request) charged(a answer, size int) answer {
	if r.Bill == nil {
		return a
	}
	var delay time.Duration
	switch _, scattered := a.kafka.(Scattered); {
	case r.Key == keyProduce:
		delay = r.Bill.ChargeProduce(size, a.kafka != nil)
	case a.kafka == nil || scattered: // the latter is a fetch, which is charged when its size is known
		return a
	default:
		delay = r.Bill.Charge(throttleOf(a.kafka))
	}
	if delay == 0 || a.kafka == nil || a.kafka.Key() != r.Key {
		return a
	}
	if a = r.plain(a); a.kafka != nil {
		if resp, ok := a.kafka.(kmsg.SetThrottleResponse); ok {
			resp.SetThrottle(int32(delay.Milliseconds()))
		}
	}
	return a
}

// throttleOf returns the delay that the node to which a request was forwarded has asked for.
func throttleOf(resp kmsg.Response) time.Duration {
	throttled, ok := resp.(kmsg.ThrottleResponse)
	if !ok {
		return 0
	}
	millis, _ := throttled.Throttle()
	return time.Duration(millis) * time.Millisecond
}

// respond sends a, and has the connection muted for the delay that r has earned. The sender of an
// Envelope is not muted: it passes the delay on to its own client.
func (p *peer) respond(ctx context.Context, h header, r *Request, a answer) error {
	if r.Bill == nil {
		return p.write(h, a)
	}
	bufs, err := p.encode(h, a)
	if until := r.Bill.Close(); !r.Forwarded {
		p.mutedUntil = until
	}
	if err == nil && r.Bill.HoldsResponse() {
		p.release()
		err = p.mute(ctx)
	}
	if err != nil {
		return err
	}
	return p.sendAnswer(bufs)
}

// mute reads no request until the client's delay has passed. It returns early, with an error, if
// the client disconnects without having sent one.
func (p *peer) mute(ctx context.Context) error {
	if p.mutedUntil.IsZero() {
		return nil
	}
	delay := time.Until(p.mutedUntil)
	p.mutedUntil = time.Time{}
	if p.watch == nil {
		p.watchClient()
	}
	over := time.NewTimer(min(delay, maxMute))
	defer over.Stop()
	for {
		select {
		case <-over.C:
			if delay > maxMute {
				return errMutedTooLong
			}
			return nil
		case err := <-p.watch:
			if p.watch = nil; err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
