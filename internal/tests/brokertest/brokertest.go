// Package brokertest serves a port that answers Kafka's requests from a function, for states and
// sizes that the emulated brokers do not offer.
package brokertest

import (
	"context"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apiversions"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Serve offers the requests of a release until the test ends. answer fills in the response, and is
// called concurrently. If it returns false, the connection is closed without one.
func Serve(t testing.TB, release kafka.ProtocolVersion, answer func(kmsg.Request, kmsg.Response) bool) kafka.Endpoint {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var o wire.ServerOptions
	apiversions.Of(release).EachMaxKeyVersion(func(key, version int16) {
		if key == kmsg.OffsetFetch.Int16() && release == kafka.V0_10_2IV0 {
			version = 2 // as in the real release; the library has it from 0.11
		}
		o.Table = append(o.Table, wire.APIVersion{Key: key, VersionRange: kafka.VersionRange{Max: version}})
	})
	s := wire.Serve(ln, wire.HandlerFunc(func(_ context.Context, r *wire.Request) {
		if resp := r.Kafka.ResponseKind(); answer(r.Kafka, resp) {
			r.Reply(resp)
		} else {
			r.Hangup()
		}
	}), o)
	t.Cleanup(s.Close)
	return kafka.Endpoint{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: int32(ln.Addr().(*net.TCPAddr).Port)}
}
