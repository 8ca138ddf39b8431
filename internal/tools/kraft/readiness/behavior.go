package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// findSettingDiffers compares the controllers' value of each moved setting with the brokers'.
func findSettingDiffers(l *look) {
	for _, s := range MovedSettings {
		if s.effect == "" || l.setForAll(s) || s.Key == keyEncoderSecret && l.found("password-encoded") {
			continue
		}
		// A broker in KRaft mode no longer needs the key, so its absence there says nothing.
		brokers := where(l.brokerFiles(s.Key), func(f *File) bool { return f.Role() == Broker || f.has(s.Key) })
		controllers := l.files(Controller, s.Key)
		if s.effect == forPasswords {
			controllers = l.migratingControllers(s.Key)
		}
		l.compareSetting(s, brokers, controllers)
	}
}

func (l *look) compareSetting(s MovedSetting, brokers, controllers []*File) {
	for len(controllers) > 0 {
		own := l.valueOf(s, controllers[0])
		hasOwn := func(f *File) bool { return l.valueOf(s, f) == own }
		alike := where(controllers, hasOwn)
		controllers = slices.DeleteFunc(controllers, hasOwn)
		others := slices.DeleteFunc(slices.Clone(brokers), hasOwn)
		if len(others) == 0 {
			continue
		}
		theirs := l.valueOf(s, others[0])
		d := l.add(s.Key, "it is %s in %s, but %s in %s; after the copy, %s",
			s.describe(theirs, "one secret"), others[0].Path, s.describe(own, "another"), humanize.List(paths(alike)), s.effect).severity(s.severity)
		switch {
		case len(others) < len(brokers):
			if s.severity == report.Error {
				d.severity(report.Warning)
			}
			d.advise("", "the brokers differ among themselves; give all servers the value that you want")
		case s.Key == keyUnclean && l.inForce(s.Key, alike[0]).From == setting.Cluster:
			d.advise("", fmt.Sprintf("set %s=%s for all brokers with kafka-configs.sh --entity-default; that value overrides the controllers' files", s.Key, theirs))
		case theirs == "":
			d.advise("", "remove it from every controller")
		case s.Secret || shown(theirs) != theirs:
			d.advise("", "copy the brokers' value into the file of every controller")
		default:
			d.advise("", fmt.Sprintf("set %s=%s on every controller", s.Key, theirs))
		}
		d.advise("the change is intended", fmt.Sprintf("add --ignore %s@%s", l.rule.name, s.Key))
	}
}

// valueOf returns the value that a server would use as the controller, in a form that can be compared.
func (l *look) valueOf(s MovedSetting, f *File) string {
	value := f.get(s.Key)
	if names := f.list(keyControllerListeners); f.Role() == Controller && len(names) > 0 {
		value = f.forListener(names[0], s.Key)
	}
	if s.Key == keyUnclean {
		value = l.inForce(s.Key, f).Text
	}
	if s.Default == "true" || s.Default == "false" {
		value = strings.ToLower(value)
	}
	if !s.Secret {
		value = strings.ReplaceAll(value, ", ", ",")
	}
	return cmp.Or(value, s.Default)
}

// inForce returns the value of a key on a server. KRaft copies the dynamic settings, so they also hold after the copy.
func (l *look) inForce(key string, f *File) inforce.Value {
	id, ok := f.ID()
	if !ok {
		id = kafka.NoLeader
	}
	return inforce.Settings{Cluster: l.c, File: f.Keys}.Of(nil, id, key)
}

// setForAll reports whether the cluster's dynamic default decides a setting before the copy and after it.
func (l *look) setForAll(s MovedSetting) bool {
	stored := inforce.Settings{Cluster: l.c}
	forAll := stored.Of(nil, kafka.NoLeader, s.Key)
	differs := func(b zkmeta.Broker) bool { return !strings.EqualFold(stored.Of(nil, b.ID, s.Key).Text, forAll.Text) }
	if forAll.From != setting.Cluster {
		return false
	}
	uncleanAlikeOnAll := s.Key == keyUnclean && !slices.ContainsFunc(l.c.Brokers, differs)
	return s.effect == forValidation || uncleanAlikeOnAll
}

func (s MovedSetting) describe(value, ifSecret string) string {
	switch {
	case value == "":
		return "not set"
	case s.Secret:
		return ifSecret
	}
	return shown(value)
}
