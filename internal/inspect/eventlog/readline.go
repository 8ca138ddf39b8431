package eventlog

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
)

const (
	// maxReadLine allows for form 1, which puts a whole failover on one line.
	maxReadLine = 512 << 20
	// maxOtherLine applies to a line that does not begin like an event.
	maxOtherLine = 4 * maxRecordLine
)

var (
	byteOrderMark  = []byte("\ufeff")
	gzipMagic      = []byte("\x1f\x8b")
	beginsEvent    = []byte(`{"seq":`)
	beginsSnapshot = []byte(`{"snapshot":`)
)

// readLine returns the next line, which is valid until the next call. Of a line that is too
// long to be of use it returns only the beginning, so that the lines after it can be read.
func (r *Reader) readLine() ([]byte, error) {
	if r.err != nil {
		return nil, r.err
	}
	var pieces [][]byte
	for size := 0; ; {
		piece, err := r.in.ReadSlice('\n')
		size += len(piece)
		if size > maxReadLine {
			r.err = fmt.Errorf("line %d is longer than %d MiB; give a file written with --event-log", r.line+1, maxReadLine>>20)
			return nil, r.err
		}
		if err != bufio.ErrBufferFull {
			r.err = err
			if size == 0 {
				return nil, err
			}
			if pieces == nil {
				return piece, nil
			}
		}
		if size <= maxOtherLine || bytes.HasPrefix(bytes.TrimPrefix(pieces[0], byteOrderMark), beginsEvent) {
			pieces = append(pieces, bytes.Clone(piece))
		}
		if err != bufio.ErrBufferFull {
			return bytes.Join(pieces, nil), nil
		}
	}
}

// checkFirstLine recognizes the files that are given by mistake.
func checkFirstLine(line []byte) error {
	switch {
	case bytes.HasPrefix(line, gzipMagic):
		return errors.New("the file is compressed; unpack it with gunzip")
	case bytes.HasPrefix(line, beginsSnapshot):
		return errors.New("this is a snapshot, not an event log; give it to --snapshot, or give a file written by --event-log or by timeline import")
	}
	return nil
}
