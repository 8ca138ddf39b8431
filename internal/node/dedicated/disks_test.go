package dedicated

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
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
		answer                    diskQuestion
		lacksFolder, lacksRecords bool
	}{
		"a lost disk":                          {diskQuestion{dirs: dirs{{}}}, true, true},
		"an idle replica":                      {diskQuestion{dirs: dirs{with(0, false)}}, false, true},
		"records in the second directory":      {diskQuestion{dirs: dirs{{}, with(70, false)}}, false, false},
		"a failed directory may hold it":       {diskQuestion{dirs: dirs{{}, failed}}, true, false},
		"it is idle beside a failed directory": {diskQuestion{dirs: dirs{with(0, false), failed}}, false, true},
		"only a future log with records":       {diskQuestion{dirs: dirs{{}, with(70, true)}}, true, false},
		"an empty log and such a future log":   {diskQuestion{dirs: dirs{with(70, true), with(0, false)}}, false, false},
		"a refusal":                            {diskQuestion{refusal: "denies DescribeLogDirs"}, false, false},
	} {
		for kind, want := range map[diskcheck.DiskQuestion]bool{diskcheck.WhichLackFolders: c.lacksFolder, diskcheck.WhichLackRecords: c.lacksRecords} {
			c.answer.kind = kind
			if got := len(c.answer.lacking([]kafka.TopicPartition{{Topic: "t"}})) == 1; got != want {
				t.Errorf("%s: question %d finds it lacking: %t, want %t", name, kind, got, want)
			}
		}
	}
}
