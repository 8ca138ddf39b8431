package zktest_test

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/memorycap"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// repeatedRows is a request whose body has an array of equal rows between other fields.
type repeatedRows struct {
	kmsg.Request
	before     string
	n          int
	row, after string
}

func (r repeatedRows) AppendTo(dst []byte) []byte {
	dst = append(dst, r.before...)
	if r.IsFlexible() {
		dst = binary.AppendUvarint(dst, uint64(r.n+1))
	} else {
		dst = binary.BigEndian.AppendUint32(dst, uint32(r.n))
	}
	return append(append(dst, slices.Repeat([]byte(r.row), r.n)...), r.after...)
}

func TestTooManyRowsAreRefusedUnderMemoryCap(t *testing.T) {
	memorycap.Run(t, 512<<20, func() { askWithTooManyRows(t) })
}

func askWithTooManyRows(t *testing.T) {
	c := zktest.StartCluster(t, zktest.Brokers(1), zktest.Release("3.9"), zktest.Topic("t", 1, 1), zktest.SessionTimeout(longSession))
	for _, address := range []string{c.Bootstrap()[0], c.Controller()} {
		ask := func(req kmsg.Request) error {
			conn, err := wire.Dial(t.Context(), address, wire.DialOptions{})
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			_, err = conn.Request(t.Context(), req)
			return err
		}
		for _, r := range []repeatedRows{
			{&kmsg.DescribeGroupsRequest{}, "", 8_000_000, "\x00\x00", ""},
			{&kmsg.DeleteGroupsRequest{Version: 2}, "", 8_000_000, "\x01", "\x00"},
			{&kmsg.FindCoordinatorRequest{Version: 4}, "\x00", 8_000_000, "\x01", "\x00"},
			{&kmsg.DeleteTopicsRequest{}, "", 4_000_000, "\x00\x00", "\x00\x00\x00\x00"},
			{&kmsg.OffsetFetchRequest{Version: 1}, "\x00\x01g\x00\x00\x00\x01\x00\x01t", 4_000_000, "\x00\x00\x00\x00", ""},
			{&kmsg.DescribeConfigsRequest{Version: 1}, "", 200_000, "\x02\x00\x01t\xff\xff\xff\xff", "\x01"},
		} {
			name := kmsg.NameForKey(r.Key())
			if ask(r) == nil {
				t.Errorf("%s answered %s with %d rows", address, name, r.n)
			}
			r.n = 2
			if err := ask(r); err != nil {
				t.Errorf("%s did not answer %s with two rows: %v", address, name, err)
			}
		}
	}
}
