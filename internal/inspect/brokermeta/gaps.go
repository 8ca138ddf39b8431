package brokermeta

import (
	"errors"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (p Parts) String() string {
	var names []string
	for i, name := range []string{"static settings", "log directories", "leaders", "topics"} {
		if p&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	if p&Views != 0 && p&Settings == 0 { // of a broker that has answered other requests
		names = append(names, "metadata", "replicas")
	}
	return humanize.Series(names)
}

// AskByDefault is the advice if no broker was asked. It names no flag, since the dashboard and snapshots never ask.
const AskByDefault = "let doctor ask the brokers, as it does by default"

// Gaps lists which of the given parts could not be learned, and how to learn them. Brokers that
// lack the same parts for the same reason share an entry.
func (c *Cluster) Gaps(parts Parts) (gaps []report.Gap) {
	if c == nil {
		return []report.Gap{{What: "the brokers' " + parts.String(), How: AskByDefault}}
	}
	switch {
	case c.BootstrapErr != nil && c.informant() == nil:
		return []report.Gap{{What: fmt.Sprintf("the brokers' %v (%v)", parts, c.BootstrapErr), How: "give --bootstrap-server a broker that answers"}}
	case len(c.Brokers) == 0:
		return []report.Gap{{What: fmt.Sprintf("the brokers' %v (no broker is registered)", parts), How: "give --bootstrap-server if one is running"}}
	}
	var groups []gap
	for _, b := range c.Brokers {
		for _, g := range b.gaps(parts &^ Topics) {
			i := slices.IndexFunc(groups, func(h gap) bool { return h.parts == g.parts && h.err.Error() == g.err.Error() })
			if i < 0 {
				i, groups = len(groups), append(groups, g)
			}
			groups[i].brokers = append(groups[i].brokers, b.ID)
		}
	}
	for _, g := range groups {
		gaps = append(gaps, report.Gap{What: fmt.Sprintf("the %v of %s (%v)", g.parts, humanize.Brokers(g.brokers), g.err), How: howToLearn(g.parts, g.err)})
	}
	if c.needsTopics(parts) && !c.Topics.Known && (c.Topics.Err != nil || len(gaps) == 0) {
		err := orNotAsked(c.Topics.Err)
		gaps = append(gaps, report.Gap{What: fmt.Sprintf("the brokers' topics (%v)", err), How: howToLearn(Topics, err)})
	}
	if parts&Addresses != 0 {
		gaps = append(gaps, c.addressGaps()...)
	}
	return gaps
}

// NoneAnswered returns the gap that stands for all others if there are brokers to ask, and none has
// answered. It returns nil otherwise.
func (c *Cluster) NoneAnswered() *report.Gap {
	if c == nil || slices.ContainsFunc(c.Brokers, func(b Broker) bool { return b.Err == nil }) {
		return nil
	}
	i := slices.IndexFunc(c.Brokers, func(b Broker) bool { return b.Silent() })
	if i < 0 {
		return nil
	}
	why := fmt.Sprintf("broker %d: %v", c.Brokers[i].ID, c.Brokers[i].Err)
	if c.BootstrapErr != nil {
		why = c.BootstrapErr.Error()
	}
	how := "if they are running, give --command-config for TLS or a login, or --probe=false to rely on ZooKeeper alone"
	// A registered endpoint names its protocol, so there a missing login does not look like a hang. At a bootstrap server it can.
	otherCause := func(b Broker) bool { return !errors.Is(b.Err, ErrNoAnswer) && !errors.Is(b.Err, ErrByHand) }
	if c.BootstrapErr == nil && !slices.ContainsFunc(c.Brokers, otherCause) {
		how = "run this again when they answer, with a longer --timeout, or with --probe=false to rely on ZooKeeper alone"
	}
	return &report.Gap{What: "the brokers, since none could be asked (" + why + ")", How: how}
}

type gap struct {
	parts   Parts
	err     error
	brokers []kafka.BrokerID
}

func orNotAsked(err error) error {
	if err == nil {
		return errors.New("not asked")
	}
	return err
}

// gaps returns one entry for each reason why some of the parts are missing.
func (b *Broker) gaps(parts Parts) (gaps []gap) {
	add := func(part Parts, missing bool, err error) {
		if parts&part == 0 || !missing {
			return
		}
		if err = orNotAsked(err); b.Err != nil {
			err = b.Err
		}
		if i := slices.IndexFunc(gaps, func(g gap) bool { return g.err.Error() == err.Error() }); i >= 0 {
			gaps[i].parts |= part
		} else {
			gaps = append(gaps, gap{parts: part, err: err})
		}
	}
	add(Settings, !b.Settings.Known, b.Settings.Err)
	add(LogDirs, !b.LogDirs.Known, b.LogDirs.Err)
	add(Leaders, !b.Leaders.Known, b.Leaders.Err)
	add(Views, b.View.Err != nil, b.View.Err) // if it gave no answer at all, the other parts say so
	for _, code := range b.Leaders.Value {
		if code == kafka.TopicAuthorizationFailed {
			add(Leaders, true, fmt.Errorf("%w: the client lacks Describe on some topics", ErrNotAuthorized))
			break
		}
	}
	return gaps
}

func howToLearn(parts Parts, err error) string {
	switch {
	case errors.Is(err, ErrNoListener), errors.Is(err, ErrLogin):
		return "give --command-config with the security settings of a listener"
	case errors.Is(err, ErrNotAuthorized):
		return "give --command-config with a principal that has this right"
	case errors.Is(err, ErrByHand):
		return ""
	case errors.Is(err, ErrNotListed):
		return "leave out --probe=false"
	case errors.Is(err, ErrTooOld) && parts&Settings != 0:
		return "give --config server.properties for the settings, and read the broker's log"
	case errors.Is(err, ErrTooOld), errors.Is(err, ErrUndescribedDir):
		return "read the broker's log"
	}
	return "run this again when the broker answers, or with a longer --timeout"
}
