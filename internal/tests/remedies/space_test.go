package remedies

import (
	"os"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestAllToolsSeeAFullDisk(t *testing.T) {
	onScene(t, kafka.V3_9IV0, "ab", func(s scene) {
		plan := zkpaths.EncodeReassignments([]zkpaths.Reassignment{{Partition: s.first(), Replicas: s.ids("ad")}})
		s.must(os.WriteFile("plan.json", plan, 0o600))
		const rehearse = "rehearse reassign plan.json"
		s.says(rehearse, 0, `^safe`)
		s.says(rehearse+" --probe=false", 0, `not checked: the free disk space of broker 14`)

		s.t.Setenv(testhook.DiskSpaceVariable, "1000000 40000")
		s.says("doctor --probe", 0, `warning disk-nearly-full .*broker 11.* free`)
		s.says(rehearse, 0, `^possible, with warnings.* may-fill-disk broker 14`)

		s.t.Setenv(testhook.DiskSpaceVariable, "1000000 10")
		s.says(rehearse, 1, `^not safe: broker 14: .* cannot fit`)
		const execute = "reassign execute plan.json"
		s.says(execute+" --dry-run=rehearse --force", 0, `^possible, with warnings.* would-fill-disk broker 14`)
		for _, route := range []string{"--bootstrap-server=broker-11:9092", "--zookeeper=" + zooKeeperAddress} {
			for _, c := range []struct {
				flags string
				code  int
				says  string
			}{
				{"", 4, "--force starts the plan anyway"},
				{"--dry-run", 4, "would-fill-disk"},
				{"--wait --throttle 1MB", 4, "broker 14: it would get"},
				{"--dry-run --force", 0, "warning: broker 14: it would get"},
			} {
				_, stderr, code := s.call(nil, strings.Fields(execute+" "+route+" "+c.flags)...)
				if code != c.code || !strings.Contains(stderr, c.says) {
					s.t.Errorf("%s %s: exit code %d, want %d and %q:\n%s", route, c.flags, code, c.code, c.says, stderr)
				}
			}
		}
		s.says(execute+" --force --wait", 0, `complete`)
	})
	onScene(t, kafka.V3_9IV0, "ab", func(s scene) { // a disk that only may fill is no reason to refuse
		plan := zkpaths.EncodeReassignments([]zkpaths.Reassignment{{Partition: s.first(), Replicas: s.ids("ad")}})
		s.must(os.WriteFile("plan.json", plan, 0o600))
		s.t.Setenv(testhook.DiskSpaceVariable, "1000000 40000")
		s.says("reassign execute plan.json --wait", 0, `complete`)
	})
	onScene(t, kafka.V2_8IV1, "ab", func(s scene) {
		s.says("doctor --probe", 0, `not checked: the free disk space of brokers 11, 12, 13 and 14`)
	})
}
