package overview

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	logSettings = "/config/topics/log"
	allBrokers  = "/config/brokers/<default>"
)

// edited is a cluster whose settings a test writes. log-0 is led by broker 11, which is alone in its ISR.
type edited struct {
	*treetest.Builder
	t             *testing.T
	sent          int
	notifications Notifications
	known         Knowledge
}

func newEdited(t *testing.T) *edited {
	e := &edited{Builder: treetest.Healthy(), t: t}
	e.State("log", 0, 11, 11)
	return e
}

func (e *edited) setMinISR(znode, value string) {
	e.Set(znode, zkpaths.EncodeConfig(map[string]string{"min.insync.replicas": value}))
}

func (e *edited) notify(entity string) (path string) {
	e.sent++
	path = fmt.Sprintf("%s%010d", zkpaths.ConfigChangePrefix, e.sent)
	e.Set(path, zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: entity}))
	return path
}

// want checks log-0 and the marks, at some time after all writes.
func (e *edited) want(after time.Duration, minISR int, condition Condition, marks ...Unnotified) {
	e.t.Helper()
	c, err := zkmeta.Read(e.t.Context(), e.Tree)
	if err == nil {
		e.known.Unnotified, err = e.notifications.Unnotified(e.t.Context(), e.Tree, c, e.known.Unnotified, time.UnixMilli(treetest.Mtime).Add(after))
	}
	if err != nil {
		e.t.Fatal(err)
	}
	s := Summarize(c, &e.known)
	if row, _ := s.Row(c, kafka.TopicPartition{Topic: "log"}); row.MinISR != minISR || row.Condition != condition {
		e.t.Errorf("log-0 has the minimum %d and is %s, want %d and %s", row.MinISR, row.Condition, minISR, condition)
	}
	if diff := cmp.Diff(marks, s.Unnotified, cmpopts.EquateEmpty()); diff != "" {
		e.t.Error(diff)
	}
}

func TestMinISRIsUnknownUntilItsNotificationComes(t *testing.T) {
	e, mark := newEdited(t), Unnotified{logSettings, 2, 2, 0}
	earlier := e.notify("topics/log")
	e.setMinISR(logSettings, "2")
	e.want(time.Hour, 0, UnderReplicated, mark)
	e.notify("topics/pay")
	e.Delete(earlier)
	e.want(time.Hour, 0, UnderReplicated, mark)
	own := e.notify("topics/log")
	e.want(time.Hour, 2, UnderMinISR)
	e.Delete(own)
	e.want(time.Hour, 2, UnderMinISR)
}

func TestOldSettingsMayHaveLostTheirNotification(t *testing.T) {
	e := newEdited(t)
	e.setMinISR(logSettings, "2")
	e.want(15*time.Minute, 2, UnderMinISR)
	e.notifications = Notifications{} // another dashboard, which is opened earlier
	e.want(14*time.Minute, 0, UnderReplicated, Unnotified{logSettings, 2, 2, 0})
}

func TestRestartedLeaderHasReadItsSettings(t *testing.T) {
	e := newEdited(t)
	e.setMinISR(logSettings, "2")
	e.Delete(zkpaths.BrokerPath(11))
	e.Broker(11, "a")
	e.want(0, 2, UnderMinISR, Unnotified{logSettings, 1, 2, 0})
}

func TestNewSessionOfALeaderProvesNothing(t *testing.T) {
	e, mark := newEdited(t), Unnotified{logSettings, 2, 2, 0}
	e.setMinISR(logSettings, "2")
	e.want(0, 0, UnderReplicated, mark)
	e.Delete(zkpaths.BrokerPath(11))
	e.Broker(11, "a")
	e.want(0, 0, UnderReplicated, mark)
}

func TestLaterWriteDoesNotInheritAMark(t *testing.T) {
	e := newEdited(t)
	e.setMinISR(logSettings, "3")
	e.want(0, 0, UnderReplicated, Unnotified{logSettings, 2, 3, 0})
	e.setMinISR(logSettings, "2")
	e.Delete(e.notify("topics/log"))
	e.want(time.Hour, 2, UnderMinISR)
}

func TestBrokersDefaultCountsWhereNothingOverridesIt(t *testing.T) {
	e := newEdited(t)
	e.setMinISR(allBrokers, "2")
	e.want(0, 0, UnderReplicated, Unnotified{allBrokers, 4, 2, 0})
	e.setMinISR("/config/brokers/11", "1")
	e.want(0, 0, UnderReplicated, Unnotified{"/config/brokers/11", 2, 1, 0}, Unnotified{allBrokers, 2, 2, 0})
	e.notify("brokers/11")
	e.want(0, 1, UnderReplicated, Unnotified{allBrokers, 2, 2, 0})
	e.setMinISR(logSettings, "2")
	e.notify("topics/log")
	e.want(0, 2, UnderMinISR, Unnotified{allBrokers, 1, 2, 0})
}

func TestEmulatedBrokersSayWhatIsInForce(t *testing.T) {
	e := newEdited(t)
	e.known.Applied = Applied{11: {"log": 2}, 13: {"log": 1}}
	e.setMinISR(logSettings, "1")
	e.want(0, 2, UnderMinISR, Unnotified{logSettings, 1, 1, 2})
}

func TestUnreadableNotificationProvesNothing(t *testing.T) {
	e := newEdited(t)
	e.setMinISR(logSettings, "2")
	e.Put(zkmeta.Znode{Path: e.notify("topics/log"), Code: zkpaths.NoAuth})
	c, err := zkmeta.Read(t.Context(), e.Tree)
	if err != nil {
		t.Fatal(err)
	}
	if znodes, err := e.notifications.Unnotified(t.Context(), e.Tree, c, nil, time.UnixMilli(treetest.Mtime)); err == nil {
		t.Errorf("got %v and no error", znodes)
	}
}

func TestOnlyLedPartitionsOfLastingTopicsAreMarked(t *testing.T) {
	e := newEdited(t)
	e.State("log", 0, kafka.NoLeader, 11)
	e.setMinISR(logSettings, "2")
	e.setMinISR("/config/topics/pay", "2")
	e.Set(zkpaths.DeleteTopicPath("pay"), nil)
	e.want(0, 2, Leaderless, Unnotified{logSettings, 1, 2, 0})

	c, err := zkmeta.Read(t.Context(), e.Tree)
	if err != nil {
		t.Fatal(err)
	}
	s := Summarize(c, &e.known)
	for number, want := range []int{0, 1} {
		if got := s.UnnotifiedOf(c, c.Topic("log"), int32(number)); len(got) != want {
			t.Errorf("log-%d has the marks %v, want %d", number, got, want)
		}
	}
	const want = "1 partition has no leader; 1 partition has an unknown min ISR; 2 partitions are being deleted"
	if got := s.Health(nil).Says; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWriteThatKeepsTheMinISRNeedsNoNotification(t *testing.T) {
	e := newEdited(t)
	e.setMinISR(logSettings, "2")
	e.notify("topics/log")
	e.want(0, 2, UnderMinISR)
	e.Set(logSettings, zkpaths.EncodeConfig(map[string]string{"min.insync.replicas": "2", "retention.ms": "1"}))
	e.Set("/config/topics/pay", zkpaths.EncodeConfig(map[string]string{"retention.ms": "1"}))
	e.want(0, 2, UnderMinISR)

	e.Set(logSettings, zkpaths.EncodeConfig(nil))
	e.want(0, 0, UnderReplicated, Unnotified{logSettings, 2, 0, 0})
	e.setMinISR(logSettings, "2") // a broker may have read the value in between
	e.want(0, 0, UnderReplicated, Unnotified{logSettings, 2, 2, 0})
}
