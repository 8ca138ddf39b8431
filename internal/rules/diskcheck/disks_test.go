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
	failed := kmsg.DescribeLogDirsResponseDir{ErrorCode: int16(kafka.KafkaStorageError)}
	for name, c := range map[string]struct {
		disks                     *Disks
		lacksFolder, lacksRecords bool
	}{
		"a lost disk":                          {DisksOf(dirs{{}}), true, true},
		"an idle replica":                      {DisksOf(dirs{with(0, false)}), false, true},
		"records in the second directory":      {DisksOf(dirs{{}, with(70, false)}), false, false},
		"a failed directory may hold it":       {DisksOf(dirs{{}, failed}), true, false},
		"it is idle beside a failed directory": {DisksOf(dirs{with(0, false), failed}), false, true},
		"only a future log with records":       {DisksOf(dirs{{}, with(70, true)}), true, false},
		"an empty log and such a future log":   {DisksOf(dirs{with(70, true), with(0, false)}), false, false},
		"a refusal":                            {nil, false, false},
	} {
		for kind, want := range map[DiskQuestion]bool{WhichLackFolders: c.lacksFolder, WhichLackRecords: c.lacksRecords} {
			if got := len(c.disks.Answer(1, kind, []kafka.TopicPartition{{Topic: "t"}}).Lacking) == 1; got != want {
				t.Errorf("%s: question %d finds it lacking: %t, want %t", name, kind, got, want)
			}
		}
	}
}
