package rehearsal

import (
	"fmt"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/views"
)

// askedParts returns what a rehearsal of change needs of the brokers.
func askedParts(change Change, opts Options) brokermeta.Parts {
	parts := brokermeta.Settings | brokermeta.LogDirs | brokermeta.Topics | brokermeta.LeaderlessLogs | brokermeta.Addresses
	if _, wipes := change.(Wipe); wipes {
		parts |= brokermeta.ControllerListeners | brokermeta.OlderRecords
	}
	if opts.ReadAgain != nil {
		parts |= views.Parts
	}
	return parts
}

// reportAnswers reports what the brokers' answers leave unknown.
func (r *rehearsal) reportAnswers(parts brokermeta.Parts) {
	if r.answers == nil {
		r.notChecked("the brokers' static settings and failed log directories", "run rehearse on the live cluster, without --probe=false")
		return
	}
	if r.noneAnswered() {
		r.report.NotChecked = append(r.report.NotChecked, *r.answers.NoneAnswered())
		return
	}
	r.report.NotChecked = append(r.report.NotChecked, r.answers.Gaps(parts)...)
	r.reportConnections()
	origins := r.opts.Settings.Origins
	if r.dedicated() && origins[uncleanKey] == "" && origins[deleteKey] == "" {
		r.notChecked(fmt.Sprintf("the static settings of controller %d, which is not a broker", r.controllerID()), "give its file with --config")
	}
}

// reportConnections warns of brokers that clients may not reach, since any change can make them leaders.
func (r *rehearsal) reportConnections() {
	for _, a := range r.answers.SuspectAddresses() {
		if a.Runs { // otherwise it is broker-not-compared
			r.warn("address-unreachable", humanize.Broker(a.Broker), a.String(), "if the address is wrong, first "+a.Advice())
		}
	}
	for _, e := range r.answers.Expiring(time.Now()) {
		r.warn("certificate-expiring", humanize.Broker(e.Broker), e.String(), e.Advice())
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
