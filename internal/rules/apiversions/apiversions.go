package apiversions

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// last is built once: kversion derives it from all earlier releases, and every broker asks several times.
var last = kversion.FromString("v3.9")

// Of returns the requests of a release, or none if it is unknown. Releases after
// 3.9, the last one with ZooKeeper, count as 3.9. The result must not be changed.
func Of(release kafka.ProtocolVersion) *kversion.Versions {
	name := fmt.Sprintf("v%d.%d", release.Major, release.Minor)
	switch {
	case release.AtLeast(kafka.V3_9IV0):
		return last
	case release.Minor >= 1000: // 1002 stands for 0.10.2
		name = fmt.Sprintf("v0.%d.%d", release.Minor/100, release.Minor%100)
	case release.Major == 0:
		name += ".0"
	}
	return cmp.Or(kversion.FromString(name), &kversion.Versions{})
}
