package brokermeta

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// drawnLog has a character for each offset: the digit of its leader epoch, a letter from "a" for that of a record that
// is compacted, "-" for one that is deleted, "v" for one without an epoch, or "?" for one that cannot be read.
// A "|" stands at the high watermark, which otherwise is 0.
type drawnLog string

func (l drawnLog) records() string { return strings.Replace(string(l), "|", "", 1) }

// drawnLogs are the logs of brokers 1, 2 and so on.
type drawnLogs struct {
	logs     []drawnLog
	oldKafka bool
}

func (d drawnLogs) BatchAt(id kafka.BrokerID, offset int64) (Batch, error) {
	records := d.logs[id-1].records()
	if offset >= int64(len(records)) || records[offset] == '-' { // a broker gives the same answer to both
		return Batch{}, ErrBeforeLogStart
	}
	offset += int64(strings.IndexAny(records[offset:], "0123456789v?"))
	b := Batch{Offset: offset, LeaderEpoch: int32(records[offset] - '0'), LogStart: int64(strings.Count(records, "-"))}
	b.HighWatermark = max(b.LogStart, int64(strings.Index(string(d.logs[id-1]), "|")))
	switch records[offset] {
	case '?':
		return Batch{}, kafka.KafkaStorageError
	case 'v':
		b.LeaderEpoch, b.checksum = -1, uint32(id)
	}
	return b, nil
}

func (d drawnLogs) HadEpochAt(id kafka.BrokerID, offset int64, epoch int32) (bool, error) {
	if d.oldKafka {
		return false, errors.New("too old")
	}
	if epoch < 0 { // a broker then skips its test
		return true, nil
	}
	return int32(d.logs[id-1].records()[offset]-'a') == epoch, nil
}

func (d drawnLogs) choose(emptyISR bool) string {
	l := Lengths{Exact: true}
	for i, log := range d.logs {
		l.Brokers, l.values = append(l.Brokers, kafka.BrokerID(i+1)), append(l.values, int64(len(log.records())))
	}
	choice, err := ChooseLog(kafka.TopicPartition{Topic: "t"}, l, emptyISR, d)
	if err != nil {
		return "refused: " + err.Error()
	}
	return fmt.Sprintf("broker %d cuts %v", choice.Leader, choice.Diverged)
}

func keep(id int) string {
	return fmt.Sprintf("; broker %d has the latest leader epoch, so keep its log unless it has once led empty or uncleanly; stop the broker", id)
}

func TestChooseALogThatContainsTheOthers(t *testing.T) {
	for name, c := range map[string]struct {
		logs []drawnLog
		want int
	}{
		"the longest":                      {[]drawnLog{"00", "0011", "001"}, 2},
		"the first of equal ones":          {[]drawnLog{"", "001", "001"}, 2},
		"all are empty":                    {[]drawnLog{"", ""}, 1},
		"DeleteRecords has emptied it":     {[]drawnLog{"00|0", "-----|"}, 2},
		"the other has deleted everything": {[]drawnLog{"---|", "00111"}, 2},
		"compacted within an epoch":        {[]drawnLog{"00|", "aaa0"}, 2},
	} {
		for _, emptyISR := range []bool{false, true} {
			if got, want := (drawnLogs{logs: c.logs}).choose(emptyISR), fmt.Sprintf("broker %d cuts []", c.want); got != want {
				t.Errorf("%s, empty ISR %v: %s, want %s", name, emptyISR, got, want)
			}
		}
	}
}

func TestChooseAmongDivergedLogs(t *testing.T) {
	const committed, all = "broker 1 would lose committed records", "broker 1 would lose all its records from offset "
	for name, c := range map[string]struct {
		logs []drawnLog
		want string // with an empty ISR
	}{
		"a crashed leader has a longer tail":       {[]drawnLog{"00|000", "001|"}, `^broker 2 cuts \[1\]`},
		"it has a shorter tail":                    {[]drawnLog{"00|0", "0011|"}, `^broker 2 cuts \[1\]`},
		"the logs are equally long":                {[]drawnLog{"00|0", "001|"}, `^broker 2 cuts \[1\]`},
		"one record is replicated":                 {[]drawnLog{"000", "01"}, `^broker 2 cuts \[1\]`},
		"the highest offset of the latest epoch":   {[]drawnLog{"00|0000", "001|", "0011|", ""}, `^broker 3 cuts \[1\]`},
		"two leaders have crashed":                 {[]drawnLog{"0|0000", "01|111", "012|"}, `^broker 3 cuts \[1 2\]`},
		"the successor has compacted the old ones": {[]drawnLog{"00|00", "aabbb1|"}, `^broker 2 cuts \[1\]`},
		"both have compacted":                      {[]drawnLog{"a|a000", "aa0b1|"}, `^broker 2 cuts \[1\]`},
		"retention has passed the watermark":       {[]drawnLog{"0|0000", "--01|"}, `^broker 2 cuts \[1\]`},
		"it has passed a third log":                {[]drawnLog{"000|000", "--01|", "00|"}, `^broker 2 cuts \[1\]`},

		"a leader came back empty":              {[]drawnLog{"0000|", "22|"}, committed + ".*" + keep(2)},
		"it has then written more":              {[]drawnLog{"00|", "2222|"}, committed + ".*" + keep(2)},
		"and compacted that":                    {[]drawnLog{"00|", "ccc2|"}, committed + ".*" + keep(2)},
		"and the other is compacted too":        {[]drawnLog{"aa|a0", "22|"}, committed + ".*" + keep(2)},
		"an unclean election":                   {[]drawnLog{"00000|", "0022|"}, committed + ".*" + keep(2)},
		"it has cut one committed record":       {[]drawnLog{"000|00", "0022|"}, committed + ".*" + keep(2)},
		"it has cut the only one":               {[]drawnLog{"0|00", "22|"}, committed + ".*" + keep(2)},
		"only the third log shows it":           {[]drawnLog{"000|", "0022|", "00|000"}, committed + ".*" + keep(2)},
		"an expired log comes before it":        {[]drawnLog{"00000|0", "---22|", "011|"}, committed + ".*" + keep(2)},
		"the committed records have no epoch":   {[]drawnLog{"vv|00", "cc2|"}, committed + ".*" + keep(2)},
		"the stored high watermark is still 0":  {[]drawnLog{"0000", "22|"}, all + "0.*" + keep(2)},
		"the same, and compacted":               {[]drawnLog{"0000", "c2|"}, all + "0.*" + keep(2)},
		"an expired partition's first writes":   {[]drawnLog{"--|000", "--1|"}, all + "2.*" + keep(2)},
		"retention has passed the parting":      {[]drawnLog{"0|0000", "--1|"}, all + "2.*" + keep(2)},
		"an empty leader has reused an epoch":   {[]drawnLog{"011|11", "1112|"}, all + "0.*" + keep(2)},
		"a third log is emptied":                {[]drawnLog{"0|0000", "01|", "---|"}, "unknown, because broker 3 has deleted all its records; stop"},
		"the records have no epochs":            {[]drawnLog{"vvv", "vv"}, "batches at offset 1 differ.* have no leader epochs; stop"},
		"the end of a shorter log is not read":  {[]drawnLog{"00|00", "00?"}, "may diverge, and offset 2 cannot be read from broker 2"},
		"the end of the longest is not read":    {[]drawnLog{"00|0?", "001"}, "offset 3 cannot be read from broker 1"},
		"a committed record is not read":        {[]drawnLog{"0?|00", "001"}, "offset 1 cannot be read from broker 1"},
		"it is not read from the latest log":    {[]drawnLog{"00|00", "0?1"}, "offset 1 cannot be read from broker 2"},
		"the first common record is not read":   {[]drawnLog{"00|00", "?01"}, "offset 0 cannot be read from broker 2"},
		"the end of a third is not in the best": {[]drawnLog{"0|00000", "00?01|", "0|00"}, "offset 2 cannot be read from broker 2"},
	} {
		t.Run(name, func(t *testing.T) {
			d := drawnLogs{logs: c.logs}
			if got := d.choose(true); !regexp.MustCompile(c.want).MatchString(got) {
				t.Errorf("with an empty ISR: %s\nwant %s", got, c.want)
			}
			if got := d.choose(false); !strings.HasPrefix(got, "refused") {
				t.Errorf("with an ISR that is not empty: %s", got)
			}
		})
	}
}

// After an unclean election, broker 1's high watermark may be from before it. The logs then look as after a crash.
func TestChooseNamesTheLatestEpochIfTheISRIsNotEmpty(t *testing.T) {
	if got := (drawnLogs{logs: []drawnLog{"00|000", "002|"}}).choose(false); !strings.Contains(got, "epoch 0 on broker 1"+keep(2)) {
		t.Error(got)
	}
}

func TestChooseRefusesACompactedLogWhoseEpochsAreUnknown(t *testing.T) {
	got := drawnLogs{logs: []drawnLog{"00|00", "aabbb1|"}, oldKafka: true}.choose(true)
	if !strings.Contains(got, "broker 2 has compacted offset 1, and does not tell its leader epoch: too old"+keep(2)) {
		t.Error(got)
	}
	if got := (drawnLogs{logs: []drawnLog{"00|00", "222|"}, oldKafka: true}).choose(true); !strings.Contains(got, "would lose committed records") {
		t.Errorf("without compaction: %s", got)
	}
	if got := (drawnLogs{logs: []drawnLog{"00|000", "aa01|"}, oldKafka: true}).choose(true); got != "broker 2 cuts [1]" {
		t.Errorf("with a later record of the same epoch: %s", got)
	}
}
