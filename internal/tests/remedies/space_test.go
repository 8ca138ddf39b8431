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
		for flag, want := range map[string]string{
			"--bootstrap-server=broker-11:9092": "warning: broker 14: it would get",
			"--zookeeper=" + zooKeeperAddress:   "not checked: the free disk space of broker 14",
		} {
			if _, stderr, _ := s.call(nil, "reassign", "execute", "plan.json", "--dry-run", flag); !strings.Contains(stderr, want) {
				s.t.Errorf("with %s, reassign does not say %q:\n%s", flag, want, stderr)
			}
		}
	})
	onScene(t, kafka.V2_8IV1, "ab", func(s scene) {
		s.says("doctor --probe", 0, `not checked: the free disk space of brokers 11, 12, 13 and 14`)
	})
}
