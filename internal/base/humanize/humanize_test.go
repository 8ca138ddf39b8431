package humanize

import (
	"testing"
	"time"
)

func TestFormats(t *testing.T) {
	type id int32
	for _, c := range []struct{ got, want string }{
		{Counted(0, "replica"), "0 replicas"},
		{Counted(1, "replica"), "1 replica"},
		{Plural(2, "child", "children"), "2 children"},
		{List([]string(nil)), ""},
		{List([]time.Month{1, 2}), "January, February"},
		{List([]id{1, 2, 3, 4, 5, 6, 7, 8}), "1, 2, 3, 4, 5, 6, 7, 8"},
		{List([]id{1, 2, 3, 4, 5, 6, 7, 8, 9}), "1, 2, 3, 4, 5, 6, 7, 8 and 1 more"},
		{Series(nil), ""},
		{Series([]string{"a"}), "a"},
		{Broker(id(-1)), "broker -1"},
		{Brokers([]id(nil)), "no broker"},
		{Brokers([]id{3}), "broker 3"},
		{Brokers([]id{1, 2}), "brokers 1 and 2"},
		{Brokers([]id{1, 2, 3}), "brokers 1, 2 and 3"},
		{BrokerList([]id(nil)), "[]"},
		{BrokerList([]id{3}), "[3]"},
		{BrokerList([]id{9, 8, 7, 6, 5, 4, 3, 2, 1}), "[9,8,7,6,5,4,3,2,1]"},
		{BrokerIDs([]id(nil)), ""},
		{BrokerIDs([]id{9, 8, 7, 6, 5, 4, 3, 2, 1}), "9,8,7,6,5,4,3,2,1"},
		{Bytes(1023), "1023 B"},
		{Bytes(1536), "1.5 KiB"},
		{Bytes(1 << 50), "1024 TiB"},
		{Seconds(0.1), "1 s"},
		{Seconds(120), "2 min"},
		{Seconds(7200), "2.0 h"},
		{Seconds(60 * 3600), "2.5 days"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
