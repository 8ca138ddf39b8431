package rehearsal

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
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
	versionKey = "inter.broker.protocol.version"
	uncleanKey = setting.UncleanKey
	minISRKey  = "min.insync.replicas"
	deleteKey  = "delete.topic.enable"
)

// DefaultSettings returns the defaults of Kafka 3.9.
func DefaultSettings() Settings {
	return Settings{Version: kafka.V3_9IV0, MinISR: 1, DeleteTopics: true}
}

// learnSettings completes the caller's settings from the brokers' answers and the tree.
func (r *rehearsal) learnSettings() {
	s := &r.opts.Settings
	given := s.Origins
	s.Origins = map[string]string{} // the caller's map stays as it is
	maps.Copy(s.Origins, given)
	takeAnswers(r, versionKey, &s.Version, kafka.ParseProtocolVersion, kafka.ProtocolVersion.Less)
	r.takeSwitch(uncleanKey, &s.UncleanElection)
	takeAnswers(r, minISRKey, &s.MinISR, strconv.Atoi, func(a, b int) bool { return a > b })
	r.takeSwitch(deleteKey, &s.DeleteTopics)
	if r.opts.InferRelease {
		r.inferRelease()
	}
}

func parseBool(s string) (bool, error) { return strconv.ParseBool(strings.ToLower(s)) }

// takeSwitch is takeAnswers for a switch that only the controller applies. One that is no broker keeps the value
// that it was given, and otherwise adopts the most cautious one.
func (r *rehearsal) takeSwitch(key string, value *bool) {
	if !r.dedicated() {
		takeAnswers(r, key, value, parseBool, func(a, b bool) bool { return a && !b })
		return
	}
	var files []string
	who := map[bool][]kafka.BrokerID{}
	for _, b := range r.askedBrokers() {
		text, known := b.Static(key)
		// The rehearsal's controller has one file for all brokers, so a file that a dynamic value hides must not count.
		hidden := key == uncleanKey && inforce.Settings{Cluster: r.cluster}.Of(nil, b.ID, key).From == setting.Broker
		if on, valid := kafka.ParseBool(text); known && valid && !hidden {
			files, who[on] = append(files, text), append(who[on], b.ID)
		}
	}
	origins := r.opts.Settings.Origins
	if i := setting.Adopted(key, files); i >= 0 && origins[key] == "" {
		*value, _ = kafka.ParseBool(files[i])
		origins[key] = humanize.Brokers(who[*value])
	}
	if others := who[!*value]; others != nil {
		r.warn("settings-differ", key, fmt.Sprintf("it is %v (%s) or %v (%s); controller %d applies %[1]v, and the result may change if broker %[6]d becomes the controller",
			*value, origins[key], !*value, humanize.Brokers(others), r.controllerID(), others[0]), "")
	}
}

// takeAnswers sets a value to the one that the brokers have. Any broker can become controller
// or leader, so where they differ, also from a value that was given, it takes the riskiest.
func takeAnswers[T comparable](r *rehearsal, key string, value *T, parse func(string) (T, error), riskier func(a, b T) bool) {
	var values []T
	who := map[T][]kafka.BrokerID{}
	for _, b := range r.askedBrokers() {
		text, known := b.Static(key)
		v, err := parse(strings.TrimSpace(text))
		if !known || err != nil {
			continue
		}
		if who[v] == nil {
			values = append(values, v)
		}
		who[v] = append(who[v], b.ID)
	}
	origins := r.opts.Settings.Origins
	var voices []string
	if origins[key] != "" && who[*value] == nil {
		voices = append(voices, fmt.Sprintf("%v (%s)", *value, origins[key]))
	}
	for _, v := range values {
		origin := humanize.Brokers(who[v])
		voices = append(voices, fmt.Sprintf("%v (%s)", v, origin))
		if origins[key] == "" || v == *value || riskier(v, *value) {
			*value, origins[key] = v, origin
		}
	}
	if len(voices) > 1 {
		r.warn("settings-differ", key, fmt.Sprintf("it is %s; the rehearsal assumes the riskiest, %v", strings.Join(voices, " or "), *value), "")
	}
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
