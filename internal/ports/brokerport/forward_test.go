package brokerport_test

import (
	"context"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// leaderless is a quorum without a leader. It reports every attempt.
type leaderless chan struct{}

func (leaderless) Epoch() int64 { return 1 }

func (l leaderless) Ask(context.Context, kmsg.Request, int16, int16) (kmsg.Response, error) {
	select {
	case l <- struct{}{}:
	default:
	}
	return nil, kafka.NotController
}

func TestForwardedRequestWaitsAndSurvivesARollback(t *testing.T) {
	b, attempts := start(t, brokerOptions{id: 1}), make(leaderless)
	b.Post(brokers.MigrationChanged{Enabled: true, Epoch: 1})
	b.control(t, &control.UpdateMetadataRequest{Header: control.Header{ControllerID: 3000, BrokerEpoch: 1, KRaft: true}})
	port, err := brokerport.New(brokerport.Options{Node: b.Node, Store: sessionStore{b.store}, Quorum: attempts})
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer wire.Serve(ln, port.Listener(listener), wire.ServerOptions{Table: port.Table()}).Close()
	conn, err := wire.Dial(t.Context(), ln.Addr().String(), wire.DialOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	answered := make(chan kmsg.Response, 1)
	go func() {
		resp, _ := conn.Request(t.Context(), &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker}}})
		answered <- resp
	}()
	for range 2 {
		select {
		case <-attempts:
		case resp := <-answered:
			t.Fatalf("answered without a controller: %+v", resp)
		}
	}
	b.lead(t)
	if resp, ok := (<-answered).(*kmsg.AlterConfigsResponse); !ok || resp.Resources[0].ErrorCode != 0 {
		t.Errorf("after the rollback: %+v", resp)
	}
}
