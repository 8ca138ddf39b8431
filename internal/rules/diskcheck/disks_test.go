package diskcheck

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestWhatALogDirsAnswerLacks(t *testing.T) {
	type dirs = []kmsg.DescribeLogDirsResponseDir
	with := func(size int64, future bool) kmsg.DescribeLogDirsResponseDir {
		return kmsg.DescribeLogDirsResponseDir{Topics: []kmsg.DescribeLogDirsResponseDirTopic{{Topic: "t",
			Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: size, IsFuture: future}}}}}
	}
	of := func(described dirs) *Disks {
		disks, _ := DisksOf(described)
		return disks
	}
	noMountPoint := kmsg.DescribeLogDirsResponseDir{ErrorCode: int16(kafka.UnknownServerError)}
	failed := kmsg.DescribeLogDirsResponseDir{ErrorCode: int16(kafka.KafkaStorageError)}
	for name, c := range map[string]struct {
		disks                     *Disks
		lacksFolder, lacksRecords bool
	}{
		"a lost disk":                          {of(dirs{{}}), true, true},
		"an idle replica":                      {of(dirs{with(0, false)}), false, true},
		"records in the second directory":      {of(dirs{{}, with(70, false)}), false, false},
		"a failed directory may hold it":       {of(dirs{{}, failed}), true, false},
		"it is idle beside a failed directory": {of(dirs{with(0, false), failed}), false, true},
		"only a future log with records":       {of(dirs{{}, with(70, true)}), true, false},
		"an empty log and such a future log":   {of(dirs{with(70, true), with(0, false)}), false, false},
		"a directory with another error":       {of(dirs{{}, noMountPoint}), false, false},
		"such a one beside a failed one":       {of(dirs{failed, noMountPoint}), false, false},
		"a refusal":                            {of(nil), false, false},
	} {
		for kind, want := range map[DiskQuestion]bool{WhichLackFolders: c.lacksFolder, WhichLackRecords: c.lacksRecords} {
			if got := len(c.disks.Answer(1, kind, []kafka.TopicPartition{{Topic: "t"}}).Lacking) == 1; got != want {
				t.Errorf("%s: question %d finds it lacking: %t, want %t", name, kind, got, want)
			}
		}
	}
}
