package wire

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/zkcontroller/zkcontroller/internal/base/neterr"
)

const tlsRecord = 16 << 10

// stream is either end of a connection, with or without TLS.
type stream struct {
	// nc is the connection below TLS, for deadlines and Close. Closing a tls.Conn may wait
	// for a peer that does not read.
	nc net.Conn
	br *bufio.Reader
	// encrypted is nil without TLS. It keeps each piece of a frame from becoming a record.
	encrypted *bufio.Writer
}

func newStream(nc net.Conn) stream { return stream{nc: nc, br: bufio.NewReaderSize(nc, ioBuffer)} }

func (s *stream) useTLS(conn *tls.Conn) {
	s.br.Reset(conn)
	s.encrypted = bufio.NewWriterSize(conn, tlsRecord)
}

// send writes a frame that is in one piece.
func (s *stream) send(frame []byte) error {
	if s.encrypted != nil {
		return s.sendPieces(net.Buffers{frame})
	}
	_, err := s.nc.Write(frame)
	return err
}

func (s *stream) sendPieces(pieces net.Buffers) error {
	if s.encrypted == nil {
		_, err := pieces.WriteTo(s.nc)
		return err
	}
	for _, piece := range pieces {
		s.encrypted.Write(piece) // Flush returns the error
	}
	return s.encrypted.Flush()
}

// sendToken writes a SASL message without a header, as after SaslHandshake v0.
func (s *stream) sendToken(token []byte) error {
	return s.send(append(appendInt32(nil, int32(len(token))), token...))
}

var errFrameSize = errors.New("invalid receive size")

// readSized reads a size and that many bytes. It allocates only for bytes that have arrived.
func (s *stream) readSized(limit int) ([]byte, error) {
	b, err := s.br.Peek(4)
	if err != nil {
		return nil, err
	}
	size := int64(binary.BigEndian.Uint32(b))
	if size > int64(limit) {
		return nil, fmt.Errorf("%w: %d bytes exceed %d", errFrameSize, size, limit)
	}
	s.br.Discard(4)
	frame, err := io.ReadAll(io.LimitReader(s.br, size))
	if err == nil && int64(len(frame)) < size {
		err = io.ErrUnexpectedEOF
	}
	return frame, err
}

// disconnected reports whether the other side closed the connection.
func disconnected(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.ErrClosedPipe) ||
		neterr.Reset(err)
}
