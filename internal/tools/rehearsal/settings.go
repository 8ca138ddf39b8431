package rehearsal

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/releases"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Settings are the brokers' static settings, which ZooKeeper does not show.
// Overrides below /config take precedence.
type Settings struct {
	Version         kafka.ProtocolVersion
	UncleanElection bool
	MinISR          int
	DeleteTopics    bool

	// Origins says where each value was set, by Kafka's key. The report calls
	// the others defaults.
	Origins map[string]string
}

const (
	versionKey = releases.VersionKey
	uncleanKey = releases.UncleanKey
	minISRKey  = releases.MinISRKey
	deleteKey  = releases.DeleteKey
)

// DefaultSettings returns the defaults of Kafka 3.9.
func DefaultSettings() Settings {
	return Settings{Version: kafka.V3_9IV0, MinISR: 1, DeleteTopics: true}
}

// learnSettings completes the caller's settings from the brokers' answers and the tree.
func (r *rehearsal) learnSettings(change Change) {
	s := &r.opts.Settings
	given := s.Origins
	s.Origins = map[string]string{} // the caller's map stays as it is
	maps.Copy(s.Origins, given)
	takeAnswers(r, releases.Version, &s.Version, kafka.ProtocolVersion.Less)
	r.inferVeto(change)
	r.takeSwitch(releases.Unclean, &s.UncleanElection)
	takeAnswers(r, releases.MinISR, &s.MinISR, func(a, b int) bool { return a > b })
	r.takeSwitch(releases.Delete, &s.DeleteTopics)
	if r.opts.InferRelease {
		r.inferRelease()
	}
}

// takeSwitch is takeAnswers for a switch that only the controller applies. One that is no broker keeps the value
// that it was given, and otherwise adopts the most cautious one.
func (r *rehearsal) takeSwitch(k releases.Key[bool], value *bool) {
	if !r.dedicated() {
		takeAnswers(r, k, value, func(a, b bool) bool { return a && !b })
		return
	}
	key, origins := k.Name, r.opts.Settings.Origins
	// The rehearsal's controller has one file for all brokers, so a file that a dynamic value hides must not count.
	groups := k.Static(slicesx.Filter(r.askedBrokers(), func(b brokermeta.Broker) bool {
		return key != uncleanKey || inforce.Settings{Cluster: r.cluster}.Of(nil, b.ID, key).From != setting.Broker
	}))
	files := slicesx.Map(groups, func(g releases.Group[bool]) string { return strconv.FormatBool(g.Value) })
	if i := setting.Adopted(key, files); i >= 0 && origins[key] == "" {
		*value, origins[key] = groups[i].Value, humanize.Brokers(groups[i].Brokers)
	}
	for _, others := range groups {
		if others.Value != *value {
			r.warn("settings-differ", key, fmt.Sprintf("it is %v (%s) or %v; controller %d applies %[1]v, and the result may change if broker %[5]d becomes the controller",
				*value, origins[key], others, r.controllerID(), others.Brokers[0]), "")
		}
	}
}

// takeAnswers sets a value to the one that the brokers have. Any broker can become controller
// or leader, so where they differ, also from a value that was given, it takes the riskiest.
func takeAnswers[T comparable](r *rehearsal, k releases.Key[T], value *T, riskier func(a, b T) bool) {
	key, origins := k.Name, r.opts.Settings.Origins
	groups := k.Static(r.askedBrokers())
	var voices []string
	if origins[key] != "" && !slices.ContainsFunc(groups, func(g releases.Group[T]) bool { return g.Value == *value }) {
		voices = append(voices, fmt.Sprintf("%v (%s)", *value, origins[key]))
	}
	for _, g := range groups {
		voices = append(voices, g.String())
		if origins[key] == "" || g.Value == *value || riskier(g.Value, *value) {
			*value, origins[key] = g.Value, humanize.Brokers(g.Brokers)
		}
	}
	if len(voices) > 1 {
		r.warn("settings-differ", key, fmt.Sprintf("it is %s; the rehearsal assumes the riskiest, %v", strings.Join(voices, " or "), *value), "")
	}
}

// reportProtocols reports a botched upgrade, which the simulated brokers do not suffer from.
// It is no reason against the restart that repairs it.
func (r *rehearsal) reportProtocols(change Change) {
	mismatches := releases.TooNew(r.cluster, r.askedBrokers())
	var tooNew []kafka.BrokerID
	for _, m := range mismatches {
		tooNew = append(tooNew, m.Protocol.Brokers...)
	}
	severity := report.Error
	if restarted := restartedBy(change); restarted != nil && len(kafka.Without(restarted, tooNew)) == 0 {
		severity = report.Warning
	}
	for _, m := range mismatches {
		f := report.NewFinding("protocol-too-new", severity, m.String(), slicesx.Map(m.Protocol.Brokers, humanize.Broker)...)
		f.Remedy = []report.Remedy{{Do: doctor.PinProtocol(m)}}
		r.report.Findings = append(r.report.Findings, f)
	}
}

// restartedBy returns the brokers that a change restarts, or stops as the first half of a restart.
func restartedBy(change Change) []kafka.BrokerID {
	switch c := change.(type) {
	case Restart:
		return c.Brokers
	case Stop:
		return c.Brokers
	}
	return nil
}

// inferRelease fills in the settings without an origin from the release that the cluster runs.
// If that is uncertain, they get the default under which more records are lost.
func (r *rehearsal) inferRelease() {
	s := &r.opts.Settings
	newest, why := r.newestRelease()
	oldest := newest
	switch answered := r.answers.Release(); {
	case answered != kafka.ProtocolVersion{}:
		oldest, newest, why = answered, answered, "the brokers' release"
		for _, b := range r.askedBrokers() {
			if newest.Less(b.Release) {
				newest = b.Release
			}
		}
	case s.Origins[versionKey] != "": // brokers keep an old protocol version during an upgrade
		oldest = s.Version
		if newest.Less(oldest) {
			newest = oldest
		}
	case slices.ContainsFunc(r.cluster.Brokers, func(b zkmeta.Broker) bool { return b.Status == zkmeta.Present && b.Payload.Version < 4 }):
		oldest, why = kafka.V0_10_2IV0, "a registration has a version below 4"
	}
	if s.Origins[versionKey] == "" {
		s.inferVersion(r.cluster)
		if oldest.Less(s.Version) {
			s.Version, s.Origins[versionKey] = oldest, "at most: "+why
		}
	}
	byRelease := func(key string, value *bool) {
		early, late := setting.Default(key, oldest), setting.Default(key, newest)
		switch {
		case s.Origins[key] != "":
		case early != late:
			*value, s.Origins[key] = true, "the riskier default, since the release is uncertain"
		case early != strconv.FormatBool(*value):
			release, _, _ := strings.Cut(oldest.String(), "-")
			*value, s.Origins[key] = !*value, "default of Kafka "+release
		}
	}
	byRelease(uncleanKey, &s.UncleanElection)
	byRelease(deleteKey, &s.DeleteTopics)
}

// newestRelease returns the newest release that can have started on the tree. Each broker creates the directories that it knows.
func (r *rehearsal) newestRelease() (_ kafka.ProtocolVersion, why string) {
	missing := func(path string) bool {
		_, ok := r.tree.Get(path)
		return !ok
	}
	switch {
	case slices.ContainsFunc(r.cluster.Brokers, func(b zkmeta.Broker) bool { return b.Payload.Version >= 5 }), !missing(zkpaths.LogDirNotifications):
		return kafka.V3_9IV0, ""
	case missing(zkpaths.ProducerIDBlock):
		return kafka.V0_10_2IV0, zkpaths.ProducerIDBlock + " is missing"
	}
	return kafka.V0_11_0IV0, zkpaths.LogDirNotifications + " is missing"
}

// WithVersionOf returns s with the protocol version that the znodes of c point to, unless one
// was given. known is false if none was given and c was not read from ZooKeeper.
func (s Settings) WithVersionOf(c *zkmeta.Cluster) (_ Settings, known bool) {
	given := s.Origins
	if given[versionKey] != "" || c.Features.Status == zkmeta.Unread {
		return s, given[versionKey] != ""
	}
	s.Origins = map[string]string{} // the caller's map stays as it is
	maps.Copy(s.Origins, given)
	s.inferVersion(c)
	return s, true
}

// inferVersion lowers the version to one that fits c. A controller enables /feature
// from 2.7 on, and gives every topic an id from 2.8 on.
func (s *Settings) inferVersion(c *zkmeta.Cluster) {
	hasID := func(t zkmeta.Topic) bool { return !t.Payload.ID.IsZero() }
	readable := func(t zkmeta.Topic) bool { return t.Status == zkmeta.Present }
	switch f := c.Features; {
	case f.Status == zkmeta.Unusable:
	case f.Payload.Status != zkpaths.FeaturesEnabled:
		s.Version, s.Origins[versionKey] = kafka.V2_6IV0, "at most: /feature is not enabled"
	case slices.ContainsFunc(c.Topics, readable) && !slices.ContainsFunc(c.Topics, hasID):
		s.Version, s.Origins[versionKey] = kafka.V2_7IV2, "no topic has an id"
	}
}

// assumptions returns the values that apply to a topic that does not set its own.
func (r *rehearsal) assumptions() []Assumption {
	s := r.opts.Settings
	all := []Assumption{
		{Key: versionKey, Value: s.Version.String()},
		{Key: uncleanKey, Value: strconv.FormatBool(s.UncleanElection)},
		{Key: minISRKey, Value: strconv.Itoa(s.MinISR)},
		{Key: deleteKey, Value: strconv.FormatBool(s.DeleteTopics)},
	}
	for i := range all {
		all[i].From = cmp.Or(s.Origins[all[i].Key], "default")
	}
	// override puts in the dynamic value that a broker applies, if there is one, and returns its level.
	override := func(a *Assumption, id kafka.BrokerID) setting.Level {
		v := inforce.Settings{Cluster: r.cluster}.Of(nil, id, a.Key)
		switch v.From {
		case setting.Broker:
			a.Value, a.From = v.Text, zkpaths.BrokerConfigPath(id)
		case setting.Cluster:
			a.Value, a.From = v.Text, zkpaths.ConfigBrokers+"/"+zkpaths.DefaultEntity
		}
		return v.From
	}
	unclean, minISR := &all[1], &all[2]
	override(unclean, r.controllerID())
	if r.dedicated() {
		assumed, _ := kafka.ParseBool(unclean.Value)
		file := map[string]string{uncleanKey: strconv.FormatBool(s.UncleanElection)}
		if allowed := (inforce.Settings{Cluster: r.cluster, File: file}).Unclean(); allowed != assumed {
			unclean.Value, unclean.From = strconv.FormatBool(allowed), "the brokers' own values in "+zkpaths.ConfigBrokers
		}
	}
	override(minISR, kafka.NoLeader)
	for _, a := range []*Assumption{unclean, minISR} {
		for _, t := range r.cluster.Topics {
			if t.Config.Payload[a.Key] != "" {
				a.Topics++
			}
		}
	}
	for _, b := range r.cluster.Brokers { // each leader applies its own
		if a := (Assumption{Key: minISRKey}); override(&a, b.ID) == setting.Broker {
			all = append(all, a)
		}
	}
	return all
}
