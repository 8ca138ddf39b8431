package doctor

import (
	"cmp"
	"context"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
)

// CheckLoaded applies the rules once to a cluster that has been read already. It does no I/O, so it
// leaves out what Check learns from further reads: ACLs, other chroots, whether a migration is
// alive, the age of markers, unquoted quotas, and repairs derived from raw payloads. It ignores o.Wait and o.Ask,
// and thus also reports what a controller is about to put right.
//
// The findings are sorted worst first. The cluster is not changed, and the report shares no
// mutable memory with it.
func CheckLoaded(ctx context.Context, cluster *zkmeta.Cluster, o Options) *Report {
	o.FailOn = cmp.Or(o.FailOn, report.Error)
	c := newCheck(nil, o)
	c.noReads = true
	r := c.applyRules(ctx, cluster, nil)
	r.conclude(o.FailOn)
	return r
}
