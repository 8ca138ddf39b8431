package readiness

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// findSettingInvalid checks the form of the settings that a migration adds to a file.
func findSettingInvalid(l *look) {
	check := func(key, want string, valid func(*File) bool, others ...string) {
		l.addFaults(l.allFiles(append(others, key)...), func(f *File) (fault, remedy string) {
			if valid(f) {
				return "", ""
			}
			remedy = "set " + key + " accordingly"
			if strings.ContainsAny(f.get(key), `#"'`) {
				remedy = "remove quotes and comments from that line; Kafka reads them as part of the value"
			}
			return fmt.Sprintf("%s must be %s; %s", key, want, failsToStart), remedy
		})
	}
	form := func(key, want, item string) {
		pattern := regexp.MustCompile("^(?:" + item + ")$")
		check(key, want, func(f *File) bool {
			return !slices.ContainsFunc(f.list(key), func(s string) bool { return !pattern.MatchString(s) })
		})
	}
	form(keyRoles, "broker or controller", `broker|controller`)
	form(keyMigration, "true or false", `(?i)true|false`)
	form(keyVoters, "a list of ID@HOST:PORT", `\d+@\S+:\d+`)
	form(keyProtocols, "a list of NAME:PROTOCOL, with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", `(?i).+:\s*(SASL_)?(PLAINTEXT|SSL)`)
	check(keyNodeID, "a number, and on a controller one of the ids in "+keyVoters, (*File).hasNodeID, keyRoles, keyBrokerID, keyVoters)
	check(keyBrokerID, "equal to "+keyNodeID+", or absent", func(f *File) bool {
		return !f.has(keyBrokerID) || !f.has(keyNodeID) || f.get(keyBrokerID) == f.get(keyNodeID)
	}, keyNodeID)
	check(keyMigration, "removed together with "+keyZooKeeper, func(f *File) bool {
		return f.Role() != KRaftBroker || !f.enabled(keyMigration) || f.get(keyZooKeeper) != ""
	})
	check(keyZooKeeper, "set unless "+keyRoles+" is", func(f *File) bool { return f.Role() != Broker || f.asked || f.get(keyZooKeeper) != "" })
	check(keyMechanisms, "a list that includes "+keyBrokerMechanism, func(f *File) bool {
		listener, protocol := f.InterBrokerListener()
		return !usesSASL(protocol) || f.accepts(listener, f.mechanism(keyBrokerMechanism))
	}, keyBrokerMechanism)
	check(keyControllerListeners, "none of a KRaft broker's own listeners", func(f *File) bool {
		return !f.isKRaftBroker() || !slices.ContainsFunc(f.list(keyControllerListeners), func(name string) bool { return slices.Contains(f.listenerNames(), name) })
	}, keyListeners)
	check(keyListeners, "exactly the listeners that "+keyControllerListeners+" names", (*File).listensAsController, keyControllerListeners)
}

// hasNodeID reports whether a KRaft server has a usable id. It is true for any other server.
func (f *File) hasNodeID() bool {
	id, ok := f.ID()
	if voters := f.voters(); f.Role() == Controller && len(voters) > 0 {
		return ok && slices.Contains(voters, id)
	}
	return ok || f.Role() == Broker
}

// listensAsController reports whether a dedicated controller has its controller
// listeners and no others. It is true for any other server.
func (f *File) listensAsController() bool {
	names := f.list(keyControllerListeners)
	return f.get(keyRoles) != "controller" || len(names) == 0 || slices.Equal(slicesx.SortedSet(names), slicesx.SortedSet(f.listenerNames()))
}
