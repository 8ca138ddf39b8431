package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkStartup reports the settings below /config over which one of the brokers
// would exit at its next start, and returns the brokers of which that is certain.
func (r *rehearsal) checkStartup(ids []kafka.BrokerID) (failing []kafka.BrokerID) {
	const name = "would-not-start"
	remedy := "correct the znode first; " + r.askDoctor()
	others, _ := r.cluster.ReadOtherUnquoted(r.ctx, r.tree) // fails only if interrupted
	for _, s := range slices.Concat(r.cluster.FatalSettings(), r.answers.FatalSettings(r.cluster), others) {
		for _, id := range ids {
			certain, possible := r.cluster.SurelyStops(s), true
			if b := r.answers.Broker(id); b != nil && b.Release != (kafka.ProtocolVersion{}) {
				certain = s.Stops(b.Release)
				possible = b.Release.Less(s.Since) // the restart may be an upgrade
			}
			switch {
			case !s.Affects(id):
			case certain:
				r.fail(name, s.Path, "a stopped broker would not start again: "+s.String(), remedy)
				if !slices.Contains(failing, id) {
					failing = append(failing, id)
				}
			case possible:
				r.warn(name, s.Path, "a stopped broker may not start again: "+s.String(), remedy)
			}
		}
	}
	return failing
}

// askDoctor says where the repair of a fatal setting is to be found.
func (r *rehearsal) askDoctor() string {
	return report.Command(append([]string{"doctor"}, r.opts.Connect...)...) + " says how"
}
