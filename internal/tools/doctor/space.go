package doctor

import (
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
)

func findDiskNearlyFull(c *check) {
	for _, b := range c.asked() {
		name := humanize.Broker(b.ID)
		full := slicesx.Filter(b.LogDirs.Value, func(d brokermeta.LogDir) bool { return d.NearlyFull(0) })
		if full != nil && c.holds(name, 0) {
			c.add(name, "%s; a full disk takes all its replicas offline", humanize.List(slicesx.Map(full, brokermeta.LogDir.Space))).
				remedy("", "make room: enlarge the volume, or remove files that are not in a log directory")
		}
	}
}
