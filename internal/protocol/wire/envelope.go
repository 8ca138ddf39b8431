package wire

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Envelope wraps the request of an anonymous client, so that a broker can forward it to the
// controller (KIP-590). A client without an IP address appears as 127.0.0.1. If the request has
// a string of more than 32767 bytes, the envelope is empty, and the controller refuses it.
func Envelope(req kmsg.Request, clientID string, client net.Addr) *kmsg.EnvelopeRequest {
	return EnvelopeAs("", req, clientID, client)
}

// EnvelopeAs is like Envelope for a client with the given Request.Principal.
func EnvelopeAs(principal string, req kmsg.Request, clientID string, client net.Addr) *kmsg.EnvelopeRequest {
	c := Conn{clientID: clientID}
	c.start(req.Key(), req.GetVersion(), req.IsFlexible())
	e := kmsg.NewPtrEnvelopeRequest()
	if frame := req.AppendTo(c.head); frame != nil {
		e.RequestData = frame[4:] // without its size
	}
	kind, name, _ := strings.Cut(cmp.Or(principal, anonymous), ":")
	e.RequestPrincipal = (&kmsg.DefaultPrincipalData{Type: kind, Name: name}).AppendTo(nil)
	e.ClientHostAddress = []byte{127, 0, 0, 1}
	if tcp, ok := client.(*net.TCPAddr); ok && tcp.IP != nil {
		e.ClientHostAddress = tcp.AddrPort().Addr().Unmap().AsSlice()
	}
	return e
}

const anonymous = "User:ANONYMOUS"

// forwardedPrincipal decodes the principal of an Envelope into a Request.Principal.
func forwardedPrincipal(data []byte) (principal string, ok bool) {
	d := &reader{b: data, flexible: true}
	version := d.int16()
	kind, _ := d.nullable()
	name, _ := d.nullable()
	d.int8() // whether the client used a delegation token
	d.tags()
	if principal = kind + ":" + name; principal == anonymous {
		principal = ""
	}
	return principal, d.err == nil && version == 0 && kind != "" && !strings.Contains(kind, ":")
}

// OpenEnvelope returns the response to req that e contains. An error of the envelope itself is
// returned as a kafka.ErrorCode.
func OpenEnvelope(e *kmsg.EnvelopeResponse, req kmsg.Request) (kmsg.Response, error) {
	if e.ErrorCode != 0 {
		return nil, kafka.ErrorCode(e.ErrorCode)
	}
	resp := req.ResponseKind()
	r := &reader{b: e.ResponseData, flexible: resp.IsFlexible()}
	r.int32() // correlation id
	r.tags()
	if err := errors.Join(r.err, readInto(resp, r.b)); err != nil {
		return nil, fmt.Errorf("the answer to a forwarded %s cannot be read: %w", kmsg.NameForKey(req.Key()), err)
	}
	return resp, nil
}

// Forwardable reports whether brokers send requests with this key to the controller in an
// Envelope. Requests for delegation tokens are left out: a PLAINTEXT listener refuses them first.
func Forwardable(key int16) bool {
	switch kmsg.Key(key) {
	case kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.CreateACLs, kmsg.DeleteACLs,
		kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs, kmsg.ElectLeaders, kmsg.AlterPartitionAssignments,
		kmsg.ListPartitionReassignments, kmsg.AlterClientQuotas, kmsg.AlterUserSCRAMCredentials, kmsg.UpdateFeatures:
		return true
	}
	return false
}

// unwrap replaces the Envelope in r by the request that it contains, and returns that one's header.
func (s *Server) unwrap(r *Request, admit func(rows int) error) (header, kafka.ErrorCode) {
	e := r.Kafka.(*kmsg.EnvelopeRequest)
	principal, ok := forwardedPrincipal(e.RequestPrincipal)
	if !ok {
		return header{}, apierror.PrincipalDeserializationFailure
	}
	if principal != "" && !s.o.EnvelopePrincipals {
		s.o.Log.WithField("remote", r.Remote.String()).
			Warn("refused a request that a broker forwarded for an authenticated client: there is no authorizer here; let a real broker be the controller")
		return header{}, kafka.ClusterAuthorizationFailed
	}
	if n := len(e.ClientHostAddress); n != net.IPv4len && n != net.IPv6len {
		return header{}, kafka.InvalidRequest
	}
	r.Forwarded, r.Forwarder, r.ForwarderAddr = true, r.Principal, r.Remote
	r.Principal, r.Remote = principal, &net.TCPAddr{IP: e.ClientHostAddress}
	frame := e.RequestData
	d := &reader{b: frame}
	key, version := d.int16(), d.int16()
	if d.err != nil || !Forwardable(key) {
		return header{}, kafka.InvalidRequest
	}
	if served, ok := s.table[key]; !ok || version < served.Min || version > served.Max {
		return header{}, kafka.UnsupportedVersion
	}
	h, err := s.parse(frame, r, admit)
	if err != nil {
		return header{}, kafka.InvalidRequest
	}
	return h, kafka.NoError
}

// wrap puts the response to a forwarded request into an Envelope.
func wrap(h header, resp kmsg.Response) answer {
	if refusal, ok := resp.(*kmsg.EnvelopeResponse); ok {
		return answer{kafka: &kmsg.EnvelopeResponse{ErrorCode: refusal.ErrorCode}}
	}
	data := resp.AppendTo(endStruct(appendInt32(nil, h.corr), resp.IsFlexible()))
	if data == nil {
		return answer{tooLong: true}
	}
	return answer{kafka: &kmsg.EnvelopeResponse{ResponseData: data}}
}
