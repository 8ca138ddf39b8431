package rehearsal

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/views"
)

// askBrokers gets the brokers' answers, and reports what stays unknown.
func (r *rehearsal) askBrokers(change Change) {
	parts := brokermeta.Settings | brokermeta.LogDirs | brokermeta.Topics | brokermeta.LeaderlessLogs
	if _, wipes := change.(Wipe); wipes {
		parts |= brokermeta.ControllerListeners
	}
	if r.opts.ReadAgain != nil {
		parts |= views.Parts
	}
	if r.opts.Ask != nil {
		r.answers = r.opts.Ask(r.ctx, r.cluster, parts)
	}
	if r.answers == nil {
		r.notChecked("the brokers' static settings and failed log directories", "run rehearse on the live cluster with --probe or --bootstrap-server")
		return
	}
	r.report.NotChecked = append(r.report.NotChecked, r.answers.Gaps(parts)...)
	origins := r.opts.Settings.Origins
	if r.dedicated() && origins[uncleanKey] == "" && origins[deleteKey] == "" {
		r.notChecked(fmt.Sprintf("the static settings of controller %d, which is not a broker", r.controllerID()), "give its file with --config")
	}
}

func (r *rehearsal) notChecked(what, how string) {
	r.report.NotChecked = append(r.report.NotChecked, report.Gap{What: what, How: how})
}

func (r *rehearsal) askedBrokers() []brokermeta.Broker {
	if r.answers == nil {
		return nil
	}
	return r.answers.Brokers
}

// knowsLogDirs reports whether every broker has described its log directories.
func (r *rehearsal) knowsLogDirs() bool {
	return r.answers != nil && len(r.answers.Gaps(brokermeta.LogDirs)) == 0
}
