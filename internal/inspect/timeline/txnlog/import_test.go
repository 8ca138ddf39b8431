package txnlog

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

type (
	ids  = []kafka.BrokerID
	txns = []zkwire.TxnRecord
)

func create(path, data string) zkwire.TxnRecord {
	return &zkwire.TxnCreate{Op: zkwire.OpCreate, Path: "/kafka" + path, Data: []byte(data), ACL: zkserver.OpenACL(), ParentCreated: -1}
}

func state(version int32, leader, epoch int, isr string) zkwire.TxnRecord {
	return &zkwire.TxnSetData{Path: "/kafka/brokers/topics/t/partitions/0/state", Version: version,
		Data: fmt.Appendf(nil, `{"controller_epoch":1,"leader":%d,"version":1,"leader_epoch":%d,"isr":[%s]}`, leader, epoch, isr)}
}

func assign(replicas string) zkwire.TxnRecord {
	return &zkwire.TxnSetData{Path: "/kafka/brokers/topics/t", Version: 1, Data: []byte(`{"version":2,"partitions":{"0":` + replicas + `}}`)}
}

// later stands for a minute without transactions.
var later = create("/later", "")

// imported returns the record of transactions on a cluster below /kafka in which 2 leads t-0 on [1,2].
func imported(t *testing.T, records txns) *bytes.Buffer {
	b := treetest.Large(3, 0)
	b.Topic("t", ids{1, 2})
	b.State("t", 0, 2, 1, 2)
	tree, err := snapshot.ToServer(treetest.Below("/kafka", b.Tree))
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	m := &importer{Summary: Summary{Chroot: "/kafka"}, out: bufio.NewWriter(&out)}
	var idle int64
	for i, r := range append(txns{create("/brokers/ids/1", ""), create("/brokers/ids/2", ""), state(10, 2, 0, "1,2")}, records...) {
		if r == later {
			idle += 60_000
		}
		if err := errors.Join(m.transaction(tree, &zkwire.Txn{Zxid: 1e6 + int64(i), Time: 2e12 + idle + int64(i), Record: r}), m.out.Flush()); err != nil {
			t.Fatal(err)
		}
	}
	return &out
}

func TestInferredCauses(t *testing.T) {
	ends := func(id string) zkwire.TxnRecord {
		return &zkwire.TxnCloseSession{Known: true, Paths: []string{"/kafka/brokers/ids/" + id}}
	}
	const listed = `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1]}]}`
	back, failover, swap := create("/brokers/ids/2", ""), state(11, 1, 1, "1"), state(11, 1, 1, "1,2")
	for want, records := range map[string]txns{
		"BrokerChange offline broker 2 left: its registration ended with its session 2ms": {ends("2"), ends("3"), failover},
		"BrokerChange offline broker 2 left":                                              {ends("2"), back, failover},
		"BrokerChange replica-offline broker 1 left":                                      {ends("1"), state(11, 2, 1, "2")},
		"BrokerChange offline broker 2 registered":                                        {ends("2"), state(11, -1, 1, "2"), back, state(12, 2, 2, "2")},
		"ReplicaLeaderElection offline an unclean":                                        {ends("2"), state(11, -1, 1, "2"), state(12, 1, 2, "1")},
		"ControlledShutdown controlled-shutdown broker 2":                                 {failover},
		"LogDirEventNotification offline broker 2":                                        {create("/log_dir_event_notification/log_dir_event_0", `{"version":1,"broker":2,"event":1}`), failover},
		"IsrChange leader":                                 {ends("3"), state(11, 2, 0, "2")},
		"ReplicaLeaderElection preferred a request":        {swap},
		"ReplicaLeaderElection preferred /admin/preferred": {create(zkpaths.PreferredElection, listed), swap},
		"ZkPartitionReassignment reassign /admin/reassign": {create(zkpaths.ReassignPartitions, listed), swap},
		"ApiPartitionReassignment reassign":                {assign(`[1,2]},"removing_replicas":{"0":[2]`), swap},
		"ApiPartitionReassignment epoch-bump":              {assign(`[2,1]`), state(11, 2, 1, "1,2")},
		"TopicDeletion replica-offline":                    {create("/admin/delete_topics/t", ""), state(11, -1, 1, "1")},
		"Write unknown":                                    {state(11, 2, 1, "1,2")},
		"Write seen":                                       {state(9, 1, 1, "1")},
	} {
		wantCause(t, want, records)
	}
}

// wantCause checks how the explanation of the last transaction begins.
func wantCause(t *testing.T, want string, records txns) {
	t.Helper()
	var e *eventlog.Event
	for r := eventlog.NewReader(imported(t, records)); ; {
		entry, err := r.Next()
		if err != nil {
			break
		}
		e = entry.Event
	}
	if got := e.Event + " " + e.Decisions[0].Cause + " " + e.Txn.Because; !strings.HasPrefix(got, want) {
		t.Errorf("want %q, got %q", want, got)
	}
}

func TestAnOldEventIsNotBlamed(t *testing.T) {
	const enabled, other = `{"version":1,"config":{"unclean.leader.election.enable":"true"}}`, `{"version":1,"config":{"retention.ms":"1"}}`
	const allowed = " offline an unclean election was allowed or requested, and "
	elected := create(zkpaths.Controller, `{"version":1,"brokerid":3,"timestamp":"1"}`)
	// Broker 2 has died as the last in-sync replica, and broker 1 has come back.
	offline := txns{&zkwire.TxnCloseSession{Known: true, Paths: []string{"/kafka/brokers/ids/2"}}, state(11, -1, 1, "2"), create("/brokers/ids/1", "")}
	for want, records := range map[string]txns{
		"BrokerChange" + allowed + "broker 1 registered 1ms":                      {},
		"ConfigChange" + allowed + "the configuration of all brokers changed 2ms": {later, create("/config/brokers/<default>", enabled), create("/config/topics/t", other)},
		"ConfigChange" + allowed + "the configuration of broker 3 changed 2ms":    {elected, later, create("/config/brokers/3", enabled), create("/config/brokers/1", enabled)},
		"ConfigChange" + allowed + "the configuration of t changed 1ms":           {create("/config/topics/t", enabled)},
		"ControllerChange" + allowed + "controller 3 took over 1ms":               {create("/config/topics/t", enabled), later, elected},
		"ReplicaLeaderElection offline an unclean election was requested or en":   {later},
	} {
		wantCause(t, want, slices.Concat(offline, records, txns{state(12, 1, 2, "1")}))
	}

	failed := create("/log_dir_event_notification/log_dir_event_0", `{"version":1,"broker":2,"event":1}`)
	lost, tried := state(11, -1, 1, "2"), state(12, 2, 2, "2") // a new controller tries broker 2 again
	for want, records := range map[string]txns{
		"ControllerChange offline controller 3 took over 1ms":                                                                          {failed, lost, later, elected, tried},
		"LogDirEventNotification replica-offline broker 2 reported a failed log directory":                                             {failed, lost, later, elected, tried, state(13, -1, 3, "2")},
		"ControlledShutdown controlled-shutdown broker 2 was still registered, so it probably asked for a controlled shutdown, unless": {failed, later, state(11, 1, 1, "1")},
		"ControlledShutdown controlled-shutdown":                                                                                       {failed, create("/brokers/ids/2", ""), state(11, 1, 1, "1")},
	} {
		wantCause(t, want, records)
	}
}

func TestImportLeavesOutSecretsAndOtherClusters(t *testing.T) {
	got := imported(t, txns{create("/config/users/ann", "hidden"), create("/delegation_token/tokens/hidden", "hidden"), create("2/brokers/ids/9", "hidden"),
		create("/config/shop", `{"password":"hidden"}`),
		create("/config/brokers/1", `{"version":1,"config":{"ssl.key.password":"hidden","datadog.apikey":"hidden","log.retention.ms":"4711"}}`)}).String()
	if strings.Contains(got, "hidden") || !strings.Contains(got, "4711") {
		t.Error(got)
	}
}
