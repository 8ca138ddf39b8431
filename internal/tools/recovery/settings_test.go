package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/retention"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// settingsOf parses words such as "retention.ms=5".
func settingsOf(words string) map[string]string {
	all := map[string]string{}
	for word := range strings.FieldsSeq(words) {
		key, value, _ := strings.Cut(word, "=")
		all[key] = value
	}
	return all
}

// savedSettings returns a backup with these settings by topic. DefaultEntity has the brokers' dynamic defaults.
func savedSettings(t *testing.T, topics map[string]string) *Backup {
	all := znodes{}
	for name, words := range topics {
		data := string(zkpaths.EncodeConfig(settingsOf(words)))
		if name == zkpaths.DefaultEntity {
			all[zkpaths.ConfigBrokers+"/"+name] = data
		} else {
			all[zkpaths.TopicPath(name)], all[zkpaths.TopicConfigPath(name)] = `{"version":1,"partitions":{"0":[1]}}`, data
		}
	}
	return all.backup(t)
}

func installed(t *testing.T, r *Result, topic string) map[string]string {
	config := must(zkmeta.Read(t.Context(), r.Tree)).Topic(topic).Config.Payload
	delete(config, uncleanElection)
	return config
}

// changedDisks is disksOf with a change to the first replica of one broker, whose other folders have no records.
func changedDisks(change func(*logscan.Replica), lines ...string) *Disks {
	scans := scansOf(lines...)
	change(&scans[0].Replicas[0])
	for i := range scans[0].SetAside {
		scans[0].SetAside[i].HasRecords = false
	}
	return must(combine(scans, nil))
}

const keepAll = " cleanup.policy=delete retention.ms=-1 retention.bytes=-1"

func TestRetentionIsDeferred(t *testing.T) {
	for _, test := range []struct{ topic, saved, want, later string }{
		{"t", "", keepAll, "t --unset cleanup.policy --unset retention.ms --unset retention.bytes"},
		{"t", "cleanup.policy=compact,delete retention.bytes=9 segment.ms=7", "segment.ms=7" + keepAll,
			"t --set cleanup.policy=compact,delete --unset retention.ms --set retention.bytes=9"},
		{"t", keepAll, keepAll, ""},
		{"-t", "cleanup.policy=delete retention.ms=5 retention.bytes=-1", keepAll, "--set retention.ms=5 -- -t"},
		{kafka.OffsetsTopic, "cleanup.policy=compact", "cleanup.policy=compact", ""},
		{kafka.OffsetsTopic, "cleanup.policy=delete", "cleanup.policy=compact", ""},
		{retention.RemoteMetadataTopic, "retention.ms=5", keepAll, ""},
	} {
		d, b := disksOf("1 "+test.topic+"-0 0..5 e0@0"), savedSettings(t, map[string]string{test.topic: test.saved})
		r, later := rebuilt(t, d, b), ""
		for _, c := range r.Deferred {
			later += strings.TrimPrefix(c.Command, "zkcontroller topics alter ")
		}
		if got := installed(t, r, test.topic); !maps.Equal(got, settingsOf(test.want)) || later != test.later {
			t.Errorf("%+v: got %v, and later %q", test, got, later)
		}
		r = must(Build(d, Options{Backup: b, Brokers: d.brokers, Settings: retention.Options{RestoreRetention: true}}))
		if got := installed(t, r, test.topic); !maps.Equal(got, settingsOf(test.saved)) || len(r.Deferred) > 0 {
			t.Errorf("%+v, restored at once: got %v, and later %v", test, got, r.Deferred)
		}
	}
}

func TestDeferredCommandsNameTheCluster(t *testing.T) {
	d := disksOf("1 t-0 0..0")
	r := must(Build(d, Options{Backup: savedSettings(t, map[string]string{"t": ""}), Settings: retention.Options{Connect: []string{"--zookeeper", "zk/a b"}}}))
	if got := r.Deferred[0].Command; !strings.HasSuffix(got, " --zookeeper 'zk/a b'") {
		t.Error(got)
	}
}

func TestDeferredCommandsHaveAllTopics(t *testing.T) {
	var lines, want, got []string
	saved := map[string]string{}
	for i := range 3000 {
		name := fmt.Sprintf("topic%04d", i)
		lines, want, saved[name] = append(lines, "1 "+name+"-0 0..0"), append(want, name), fmt.Sprint("retention.ms=", i%2)
	}
	all := rebuilt(t, disksOf(lines...), savedSettings(t, saved)).Deferred
	for _, c := range all {
		if len(c.Command) > 4000 || !strings.Contains(c.Command, strings.Join(c.Topics, " ")) ||
			slices.ContainsFunc(c.Topics, func(name string) bool { return !strings.Contains(c.Command, saved[name]) }) {
			t.Fatalf("wrong command for %v: %s", c.Topics, c.Command)
		}
		got = append(got, c.Topics...)
	}
	if slices.Sort(got); !slices.Equal(got, want) || len(all) > 20 {
		t.Errorf("%d commands have %d topics", len(all), len(got))
	}
}

func TestEffectsAndDoubts(t *testing.T) {
	days := func(first, last int) string {
		return fmt.Sprintf(" time=%d..%d", time.Now().AddDate(0, 0, -first).UnixMilli(), time.Now().AddDate(0, 0, -last).UnixMilli())
	}
	const fiveDays, compact = "cleanup.policy=delete retention.bytes=-1 retention.ms=432000000", "cleanup.policy=compact"
	for _, test := range []struct{ log, saved, defaults, effect, doubt string }{
		{"0..9" + days(1, 0), fiveDays, "", "records older than 5 days.$", ""},
		{"0..9", fiveDays, "", "5 days.$", ""},
		{"0..9" + days(8, 0), fiveDays, "", "Some records of t-0 are that old", ""},
		{"0..9" + days(30, 0), fiveDays, "", "Some records of t-0", "older than the backup's retention of 5 days"},
		{"2..9" + days(7, 6), fiveDays, "", "ALL records of t-0 (up to 7)", "older than the backup's retention"},
		{"0..9" + days(30, 30), "", "", "7 days, unless the brokers have their own default for cleanup.policy or retention.ms", "retention of 7 days"},
		{"0..9" + days(30, 30), "", "log.retention.ms=-1", "deletes nothing", ""},
		{"0..9" + days(4, 4), "", "log.retention.ms=259200000", "ALL records", "retention of 3 days"},
		{"0..9 compacted", fiveDays, "", "5 days", "it has been compacted"},
		{"0..9 compacted" + days(30, 0), "", "log.cleanup.policy=compact", "all but the last record of each key.$", ""},
		{"0..9", compact, "", "each key", ""},
		{"0..9", compact + " segment.bytes=512", "", "each key", "no sign of compaction"},
		{"3..9", compact, "", "each key", "its oldest records have been deleted"},
		{"0..9", "retention.bytes=1024", "", "The excess in t-0 is 3 KiB", ""},
		{"0..9", "retention.bytes=1024 segment.bytes=512", "", "3 KiB", "larger than the backup's limit of 1 KiB"},
	} {
		d := changedDisks(func(r *logscan.Replica) { r.Bytes = 4096 }, "1 t-0 "+test.log+" untimed")
		b := savedSettings(t, map[string]string{"t": test.saved, zkpaths.DefaultEntity: test.defaults})
		c, problems := rebuilt(t, d, b).Deferred[0], fmt.Sprint(must(Check(d, b)).Problems)
		if !strings.Contains(c.Effect+"$", test.effect) || !strings.Contains(fmt.Sprint(c.Doubts), test.doubt) || (len(c.Doubts) > 0) != (test.doubt != "") {
			t.Errorf("%+v: got %+v", test, c)
		}
		if !strings.Contains(problems, test.doubt) || strings.Contains(problems, "settings of topic t") != (test.doubt != "") {
			t.Errorf("%+v: check says %s", test, problems)
		}
		r := must(Build(d, Options{Backup: b, Brokers: d.brokers, Settings: retention.Options{RestoreRetention: true}}))
		if strings.Contains(fmt.Sprint(r.Warnings), "CONTRADICT THESE SETTINGS for topic t") != (test.doubt != "") {
			t.Errorf("%+v, restored at once: the warnings are %q", test, r.Warnings)
		}
	}
}

func TestTieredStorage(t *testing.T) {
	const cache, metadata, remote, local = "1 remote-log-index-cache foreign", "1 __remote_log_metadata-0 0..3 e0@0", "170..200 e0@0", "170..200 e0@170"
	for _, test := range []struct {
		name, log, beside string
		checkpoint, saved bool
		want              string
	}{
		{"remote records", remote, cache, true, false, "on"},
		{"without the cache", remote, metadata, true, false, "on"},
		{"nothing is remote yet", "0..9 e0@0", cache, true, false, "on"},
		{"the backup agrees with the epochs", remote, cache, false, true, "on"},
		{"an ordinary topic", local, cache, false, false, "off"},
		{"an outdated start after a crash", local, cache, true, false, "off"},
		{"outdated epochs in an ordinary cluster", remote, "", false, false, "off"},
		{"only the epochs, as in an old scan", remote, cache, false, false, "ask"},
		{"no epochs", "170..200", cache, true, false, "ask"},
		{"no trace in the cluster", remote, "", true, false, "ask"},
		{"only the backup", local, "", false, true, "ask"},
	} {
		d := changedDisks(func(r *logscan.Replica) { r.StartNotRaised = test.checkpoint }, "1 t-0 "+test.log, "1 u-0 0..5 e0@0", cmp.Or(test.beside, "1"))
		b := savedSettings(t, map[string]string{"t": fmt.Sprint(kafka.RemoteStorage, "=", test.saved)})
		outcome := func(flag *bool) string {
			r, err := Build(d, Options{Backup: b, Brokers: d.brokers, Settings: retention.Options{Tiered: flag}})
			if u, ok := errors.AsType[Undecided](err); ok && slices.Contains(u[0].Choices[0].Flags, "--tiered-storage") {
				return "ask"
			}
			config := installed(t, must(r, err), "t")
			if retention.Tiered(installed(t, r, "u")) || retention.Tiered(config) != (config[retention.LocalTime] == "-1") || strings.Contains(fmt.Sprint(r.Lost), remoteIndexCache) {
				t.Errorf("%s: got %v and\n%s", test.name, config, r)
			}
			return map[bool]string{true: "on", false: "off"}[retention.Tiered(config)]
		}
		if got := outcome(nil); got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
		if test.want != "off" && (outcome(new(true)) != "on" || outcome(new(false)) != "off") {
			t.Errorf("%s: the flag does not decide", test.name)
		}
		if problems := fmt.Sprint(must(Check(d, b)).Problems); strings.Contains(problems, "tiered") != (test.want != "off" && !test.saved) {
			t.Errorf("%s: check says %s", test.name, problems)
		}
	}
}

func TestOutdatedMessageFormat(t *testing.T) {
	for _, test := range []struct{ log, saved, want string }{
		{"0..5 e0@0", "0.10.2", "0.11.0"}, {"0..5", "0.10.2", "0.10.2"}, {"0..5 e0@0", "2.4", "2.4"},
	} {
		d, b := disksOf("1 t-0 "+test.log), savedSettings(t, map[string]string{"t": messageFormat + "=" + test.saved})
		got, problems := installed(t, rebuilt(t, d, b), "t")[messageFormat], fmt.Sprint(must(Check(d, b)).Problems)
		if got != test.want || strings.Contains(problems, messageFormat) != (test.saved != test.want) {
			t.Errorf("%+v: got %s, and check says %s", test, got, problems)
		}
	}
}

func TestMinISROfTransactions(t *testing.T) {
	for brokers, want := range map[string]string{"1": "1", "1,2": "1", "1,2,3": "2", "1,2,3,4": "2"} {
		r := rebuilt(t, disksOf(brokers+" __transaction_state-0 0..0"), nil)
		if got := installed(t, r, kafka.TransactionTopic)[minISR]; got != want || !strings.Contains(fmt.Sprint(r.Guessed), minISR+"="+want) {
			t.Errorf("on brokers %s: got %q and %q", brokers, got, r.Guessed)
		}
	}
}
