package rehearsal

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestWipe(t *testing.T) {
	solo0, down := kafka.TopicPartition{Topic: "solo"}, without("/brokers/ids/12")
	elected := run(t, given(offline...), Elect{Unclean: true}, Options{After: true}).After
	for name, c := range map[string]struct {
		tree           *zkmeta.Tree
		wiped          ids
		want, destroys string
	}{
		"in sync elsewhere":    {given(), ids{12}, "", "{}"},
		"last in sync, down":   {given(offline...), ids{12}, "error would-erase-records log-0: truncate their logs", "{log-0:erased}"},
		"after an election":    {elected, ids{12}, "", "{}"},
		"last in sync, up":     {given(state(log0, 12, 12)), ids{12}, "warning would-lose-leader broker 12|error would-erase-records log-0: no other", "{log-0:erased}"},
		"only replica, down":   {given(append(offline, state(log0, 11, 11), solo(12), state(solo0, -1, 12))...), ids{12}, "error would-erase-records solo-0", "{solo-0:erased}"},
		"all replicas":         {given(), ids{11, 12}, "warning would-lose-leader broker 11,broker 12|error would-erase-records log-0", "{log-0:erased}"},
		"controller is behind": {given(down), ids{12}, "warning controller-behind pay-1|error would-erase-records pay-1", "{pay-1:erased}"},
		"elected uncleanly": {given(append(offline, solo(19), configured("topics/solo", uncleanKey, "true"), state(log0, 11, 11),
			set("/brokers/topics/solo", `{"version":1,"partitions":{"0":[19,12]}}`), state(solo0, -1, 19))...),
			ids{12}, "error would-erase-records solo-0: truncate|error unclean-election solo-0", "{solo-0:erased}"},
		"leads after a move": {given(without("/brokers/ids/14"), set("/brokers/topics/log",
			`{"version":2,"partitions":{"0":[14,11,12],"1":[13,11]},"adding_replicas":{"0":[14]},"removing_replicas":{"0":[11,12]}}`)), ids{14}, "", "{}"},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, c.tree, Wipe{c.wiped}, Options{})
			found(t, r, strings.FieldsFunc(c.want, func(r rune) bool { return r == '|' })...)
			equal(t, c.destroys, r.Destroys)
		})
	}
}

// After an outage of all brokers, the first to start becomes controller and leader.
func TestWipeFirstBrokerOfDarkCluster(t *testing.T) {
	r := run(t, given(without(zkpaths.Controller), without("/brokers/ids/11"), without("/brokers/ids/12"), without("/brokers/ids/13"), without("/brokers/ids/14")), Wipe{ids{12}}, Options{})
	equal(t, "{log-0:erased,pay-0:erased,pay-1:erased},false", r.Destroys, r.Accepted)
}

func TestDestructiveIsNeverSafe(t *testing.T) {
	alter := func(key, value string) Alter { return Alter{Topics: pay, SetConfig: map[string]string{key: value}} }
	had := func(key, value string) []edit { return []edit{configured("topics/pay", key, value)} }
	const expired = "{pay-0:expired,pay-1:expired}"
	for name, c := range map[string]struct {
		given    []edit
		change   Change
		destroys string
	}{
		"deletion":           {nil, Delete{Topics: pay}, "{pay-0:deleted,pay-1:deleted}"},
		"marker at failover": {[]edit{set("/admin/delete_topics/pay", "")}, Failover{}, "{pay-0:deleted,pay-1:deleted}"},
		"unclean election":   {offline, Elect{Unclean: true}, "{log-0:truncated}"},
		"shorter retention":  {had("retention.ms", "2000"), alter("retention.ms", "1000"), expired},
		"earlier compaction": {had("min.compaction.lag.ms", "2000"), alter("min.compaction.lag.ms", "1000"), expired},
		"longer retention":   {had("retention.ms", "2000"), alter("retention.ms", "3000"), "{}"},
		"a first limit":      {had("retention.bytes", "-1"), alter("retention.bytes", "1000"), expired},
		"no limit":           {nil, alter("retention.ms", "-1"), "{}"},
		"to the default":     {had("retention.ms", "-1"), Alter{Topics: pay, DeleteConfig: []string{"retention.ms"}}, expired},
		"another policy":     {had("cleanup.policy", "compact"), alter("cleanup.policy", "delete"), expired},
		"one policy fewer":   {had("cleanup.policy", "compact,delete"), alter("cleanup.policy", "compact"), "{}"},
		"another setting":    {had("retention.ms", "2000"), alter("segment.ms", "1000"), "{}"},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, given(c.given...), c.change, Options{})
			equal(t, c.destroys+",true,ok", r.Destroys, r.Accepted, r.Exit)
			if strings.HasPrefix(r.Says, "destructive") != (len(r.Destroys) > 0) {
				t.Error(r.Says)
			}
		})
	}
}
