package views

import (
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/ensemble"
)

// NoEnsemble is what a report says first if ZooKeeper's servers differ.
const NoEnsemble = "ZooKeeper's servers do not form one ensemble"

func compareServers(answers *brokermeta.Cluster) []Difference {
	if answers == nil || answers.Ensemble.Differences == nil {
		return nil
	}
	return slicesx.Map(answers.Ensemble.Differences, func(d ensemble.Difference) Difference {
		return Difference{Kind: Servers, About: d.Path, Says: d.Says}
	})
}

// BetweenServers returns the differences between ZooKeeper's servers. If there are any, the
// others mean little, since they depend on the server that was read.
func BetweenServers(all []Difference) []Difference {
	return slicesx.Filter(all, func(d Difference) bool { return d.Kind == Servers })
}
