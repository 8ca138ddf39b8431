package wire

import (
	"context"
	"net"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/bufpool"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Request is one request as a Handler gets it: Control is set for LeaderAndIsr,
// UpdateMetadata and StopReplica, Kafka for every other.
type Request struct {
	Key      int16
	Version  int16
	ClientID string // "" also when null
	Remote   net.Addr
	Local    net.Addr
	// Principal is who the client has proven to be, such as "User:alice". It is empty for
	// a client that has proven nothing, whom Kafka calls User:ANONYMOUS.
	Principal string

	Kafka   kmsg.Request
	Control control.Request
	KRaft   bool // isKRaftController of a control request
	// Forwarded reports whether a broker sent the request in an Envelope. To refuse the Envelope
	// itself, reply with a *kmsg.EnvelopeResponse.
	Forwarded bool
	// Forwarder and ForwarderAddr are the principal and address of the Envelope's sender.
	// Principal and Remote are then the client's, as the sender claims them: they deserve
	// trust only if the sender has ClusterAction.
	Forwarder     string
	ForwarderAddr net.Addr
	// Bill counts the request against its client's quotas. It is nil if none can apply.
	Bill *throttling.Bill
	// Loan lends memory for the response, and with LendRecords holds the frame of a Produce. The
	// server returns it when the response has been sent.
	Loan *bufpool.Loan

	// Connection is nil for a request that no server has read.
	Connection *connection
	// Faults tells the handler of a Produce whose success its amendments hide, and whether it is the broker's last.
	// It is nil without faults.
	Faults interface {
		Withholds(kafka.TopicPartition) bool
		Kills() bool
	}

	body     []byte // what Kafka was decoded from
	answered atomic.Bool
	answer   chan answer // capacity 1

	amendments *amendment
}

// connection is what the requests of one connection share.
type connection struct {
	Context context.Context // ends with the connection
	Kept    any             // for the handler, while it runs on the connection's goroutine
}

// answer is a handler's result. At most one field is set; the zero value closes the connection.
type answer struct {
	kafka   kmsg.Response
	control *control.Response
	nothing bool
	tooLong bool // the response cannot be encoded
}

// Scattered is a response with bytes that are elsewhere already, such as
// records in a log: they are sent without being copied.
type Scattered interface {
	kmsg.Response
	// AppendScattered appends everything else to dst, and returns those bytes with their
	// offsets in dst, in ascending order.
	AppendScattered(dst []byte) ([]byte, []Insert)
}

// Insert is bytes that belong at offset At of what was appended.
type Insert struct {
	At    int
	Bytes [][]byte
}

func (r *Request) complete(a answer) {
	if r.answered.Swap(true) {
		panic("wire: a request was answered twice")
	}
	r.answer <- a
}

// Reply sends resp, after setting its version to the request's.
func (r *Request) Reply(resp kmsg.Response) {
	resp.SetVersion(r.Version)
	r.complete(answer{kafka: resp})
}

// ReplyControl answers a control request; Kind and, if missing, Request are
// filled in.
func (r *Request) ReplyControl(resp control.Response) {
	resp.Kind = r.Control.Kind()
	if resp.Request == nil {
		resp.Request = r.Control
	}
	r.complete(answer{control: &resp})
}

// Done completes the request without a response, as for a Produce with acks=0.
func (r *Request) Done() { r.complete(answer{nothing: true}) }

// Hangup closes the connection without an answer.
func (r *Request) Hangup() { r.complete(answer{}) }

// Encoded is a response that is already encoded at the request's version.
type Encoded struct {
	kmsg.Response // of the right kind, otherwise empty
	Body          []byte
}

// AppendTo appends the body as it is.
func (e Encoded) AppendTo(dst []byte) []byte { return append(dst, e.Body...) }
