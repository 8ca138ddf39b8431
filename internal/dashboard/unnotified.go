package dashboard

import (
	"context"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// findUnnotified notes which settings were written without a notification. If ZooKeeper does not say, the last result stays.
func (s *Server) findUnnotified(ctx context.Context, c *zkmeta.Cluster, notifications *overview.Notifications) {
	_ = s.o.Source.Browse(ctx, 0, func(tree zkmeta.Source) { // a live source reports failures when it is read
		znodes, err := notifications.Unnotified(ctx, tree, c, s.knowledge.get().Unnotified, time.Now())
		if err == nil && s.knowledge.setUnnotified(znodes) {
			s.derived.raise()
		}
	})
}

// endSearch lets the requests go on that wait for the first search, even if it has failed or was not needed.
func (s *Server) endSearch() {
	if !s.knowledge.searched.Swap(true) {
		s.derived.raise()
	}
}

// forgetUnnotified is for when nobody looks. A notification may then come and be deleted unseen.
func (s *Server) forgetUnnotified() {
	s.knowledge.searched.Store(false)
	s.knowledge.setUnnotified(nil)
}

// unnotifiedView warns of settings whose minimum ISR may not be in force.
type unnotifiedView struct {
	links
	Znodes  []overview.Unnotified
	More    int
	connect []string
}

func (s *Server) unnotifiedView(q *request, all []overview.Unnotified) unnotifiedView {
	const listed = 3
	v := unnotifiedView{links: q.links, Znodes: all[:min(len(all), listed)], More: max(len(all)-listed, 0)}
	if len(all) > 0 && s.o.Connect != nil {
		v.connect = s.o.Connect()
	}
	return v
}

// Notify returns the command that has the brokers read a settings znode.
func (v unnotifiedView) Notify(znode string) string {
	change := zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: strings.TrimPrefix(znode, zkpaths.Config+"/")})
	return report.Command(append([]string{"zk", "create", "--sequential", zkpaths.ConfigChangePrefix, string(change)}, v.connect...)...)
}
