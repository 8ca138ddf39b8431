package brokerport_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/ports/requestfault"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// eachAimed calls test with the lowest and the highest version of each request whose faults can be
// limited as r is, and returns the number of those requests.
func (f *faulted) eachAimed(t *testing.T, r requestfault.Request, test func(r requestfault.Request, key kmsg.Key, version int16)) (n int) {
	for _, served := range f.table {
		key := kmsg.Key(served.Key)
		r.Op, r.API, r.Error, r.Times = requestfault.OpFail, key.Name(), injected.String(), new(1)
		if err := r.Check(); errorPlaces[key] == nil || err != nil {
			if errorPlaces[key] != nil && !strings.Contains(err.Error(), "cannot be limited") {
				t.Errorf("%s: %v", key.Name(), err)
			}
			continue
		}
		if key == kmsg.AddPartitionsToTxn {
			served.Max = 3
		} else if key == kmsg.Produce && r.TransactionalID != "" {
			served.Min = 3
		}
		n++
		test(r, key, served.Min)
		test(r, key, served.Max)
	}
	return n
}

// eachRow calls f for each struct in v that has a field.
func eachRow(v reflect.Value, field string, f func(row reflect.Value)) {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Slice:
		for _, item := range v.Seq2() {
			eachRow(item, field, f)
		}
	case reflect.Struct:
		if v.FieldByName(field).IsValid() {
			f(v)
		}
		for _, value := range v.Fields() {
			eachRow(value, field, f)
		}
	}
}

func TestFaultForOnePartitionSparesTheOthers(t *testing.T) {
	f := newFaulted(t)
	client := f.as(t, "admin")
	codes := func(resp kmsg.Response) map[int64]kafka.ErrorCode {
		all, topics := map[int64]kafka.ErrorCode{}, 0
		eachRow(reflect.ValueOf(resp), "Partitions", func(topic reflect.Value) {
			topics++
			for _, p := range topic.FieldByName("Partitions").Seq2() {
				all[p.FieldByName("Partition").Int()] = kafka.ErrorCode(p.FieldByName("ErrorCode").Int())
			}
		})
		if topics != 1 {
			t.Errorf("%T has %d rows for one topic", resp, topics)
		}
		return all
	}
	n := f.eachAimed(t, requestfault.Request{Partitions: []string{"orders-7"}}, func(r requestfault.Request, key kmsg.Key, version int16) {
		if key == kmsg.Metadata { // it names no partitions
			return
		}
		if key == kmsg.OffsetDelete { // a group without offsets ceases to exist
			client.expect(sample(kmsg.OffsetCommit, 7, "secret"), "secret")
		}
		check(t, f.apply(r))
		req := f.request(key, version, "orders")
		want := codes(client.ask(req))
		if len(want) != 1 || !f.Any() {
			t.Errorf("%s v%d for another partition: %v; left are %v", key.Name(), version, want, f.List())
		}
		if key == kmsg.AddPartitionsToTxn {
			want[0] = kafka.OperationNotAttempted
		}
		want[7] = injected
		eachRow(reflect.ValueOf(req), "Partitions", func(topic reflect.Value) {
			rows := topic.FieldByName("Partitions")
			rows.Set(reflect.Append(rows, rows.Index(0)))
			number := rows.Index(0)
			if number.Kind() == reflect.Struct {
				number = number.FieldByName("Partition")
			}
			number.SetInt(7)
		})
		if got := codes(client.ask(req)); !reflect.DeepEqual(got, want) || f.Any() {
			t.Errorf("%s v%d: got %v, want %v; left are %v", key.Name(), version, got, want, f.List())
		}
	})
	if n != 14 {
		t.Errorf("%d requests can be limited to a partition", n)
	}
}

func TestFaultsForOneGroupOrTransactionalID(t *testing.T) {
	f := newFaulted(t)
	client := f.as(t, "admin")
	for _, tc := range []struct {
		own, other requestfault.Request
		count      int
	}{
		{requestfault.Request{Group: "g"}, requestfault.Request{Group: "tx"}, 14},
		{requestfault.Request{TransactionalID: "tx"}, requestfault.Request{TransactionalID: "g"}, 8},
		{requestfault.Request{ClientID: "admin"}, requestfault.Request{ClientID: "g"}, len(errorPlaces)},
	} {
		for i, aim := range []requestfault.Request{tc.own, tc.other} {
			n := f.eachAimed(t, aim, func(r requestfault.Request, key kmsg.Key, version int16) {
				if r.ClientID != "" && key != kmsg.ListOffsets { // the client id is in every header
					return
				}
				req := f.request(key, version, "orders")
				if find, ok := req.(*kmsg.FindCoordinatorRequest); ok && r.TransactionalID != "" {
					if version == 0 {
						return
					}
					find.CoordinatorType, find.CoordinatorKey, find.CoordinatorKeys = 1, "tx", []string{"tx"}
				} else if produce, ok := req.(*kmsg.ProduceRequest); ok {
					produce.TransactionID = new("tx")
				} else if init, ok := req.(*kmsg.InitProducerIDRequest); ok {
					init.TransactionalID = new("tx")
				}
				check(t, f.apply(r))
				if hit := slices.Contains(codesIn(reflect.ValueOf(client.ask(req))), injected); hit != (i == 0) || f.Any() == hit {
					t.Errorf("v%d was hit: %v, by %v; left are %v", version, hit, r, f.List())
				}
				check(t, f.apply(requestfault.Request{Op: requestfault.OpClear}))
			})
			if n != tc.count {
				t.Errorf("%d requests can be limited like %+v, want %d", n, aim, tc.count)
			}
		}
	}
}

func TestFaultForOneGroupSparesTheOthersInItsRequest(t *testing.T) {
	f := newFaulted(t)
	ids := []string{"a", "b"}
	for _, req := range []kmsg.Request{
		&kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: ids},
		&kmsg.DescribeGroupsRequest{Groups: ids},
		&kmsg.DeleteGroupsRequest{Groups: ids},
		&kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "a"}, {Group: "b"}}},
	} {
		check(t, f.apply(requestfault.Request{Op: requestfault.OpFail, API: kmsg.NameForKey(req.Key()), Group: "b", Error: injected.String(), Times: new(1)}))
		resp, hit := f.as(t, "admin").ask(req), map[string]bool{}
		for _, field := range []string{"Group", "Key"} {
			eachRow(reflect.ValueOf(resp), field, func(row reflect.Value) {
				hit[row.FieldByName(field).String()] = row.FieldByName("ErrorCode").Int() == int64(injected)
			})
		}
		if !reflect.DeepEqual(hit, map[string]bool{"a": false, "b": true}) {
			t.Errorf("%T: hit are %v", req, hit)
		}
	}
}
