package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// findSettingDiffers compares the controllers' value of each moved setting with the brokers'.
func findSettingDiffers(l *look) {
	for _, s := range MovedSettings {
		dynamic := s.Key == keyUnclean || s.effect == forValidation
		if s.effect == "" || dynamic && l.dynamicValue(zkpaths.DefaultEntity, s.Key) != "" || s.Key == keyEncoderSecret && l.found("password-encoded") {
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
	} else if id, ok := f.ID(); ok && s.Key == keyUnclean {
		value = cmp.Or(l.dynamicValue(fmt.Sprint(id), s.Key), value)
	}
	if s.Default == "true" || s.Default == "false" {
		value = strings.ToLower(value)
	}
	if !s.Secret {
		value = strings.ReplaceAll(value, ", ", ",")
	}
	return cmp.Or(value, s.Default)
}

// dynamicValue returns a setting below /config/brokers. KRaft copies those.
func (l *look) dynamicValue(entity, key string) string {
	if config := l.c.BrokerConfigs[entity]; config != nil {
		return strings.TrimSpace(config.Payload[key])
	}
	return ""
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
