package incidents

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// clientDialer returns connections on which the clients' user is logged in, if the script has SASL.
func (s script) clientDialer(dial dialer) dialer {
	if !s.SASL {
		return dial
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		deadline, _ := ctx.Deadline()
		_ = conn.SetDeadline(deadline) // if the connection is closed, the login fails
		if err := logIn(conn); err != nil {
			conn.Close()
			return nil, err
		}
		return conn, conn.SetDeadline(time.Time{})
	}
}

func logIn(conn net.Conn) error {
	for _, req := range []kmsg.Request{
		&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"},
		&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00" + clientUser + "\x00" + clientPassword)},
	} {
		if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 0)); err != nil {
			return err
		}
		var head struct { // both answers begin like this
			Size, CorrelationID int32
			Code                kafka.ErrorCode
		}
		if err := binary.Read(conn, binary.BigEndian, &head); err != nil {
			return err
		}
		if head.Code != kafka.NoError {
			return fmt.Errorf("log in: %w", head.Code)
		}
		if _, err := io.CopyN(io.Discard, conn, int64(head.Size)-6); err != nil {
			return err
		}
	}
	return nil
}
