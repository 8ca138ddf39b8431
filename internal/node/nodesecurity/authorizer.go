package nodesecurity

import (
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// loadAuthorizer relies on refuseUnsupported, which admits no class but AclAuthorizer.
func (l *loader) loadAuthorizer() error {
	const superUsersKey, allowKey = "super.users", "allow.everyone.if.no.acl.found"
	s, a := l.scope(""), &Authorizer{}
	if len(l.Listeners) == 0 || s.get("authorizer.class.name") == "" {
		return nil
	}
	for user := range strings.SplitSeq(s.get(superUsersKey), ";") {
		if user = strings.TrimSpace(user); user == "" {
			continue
		}
		if !strings.Contains(user, ":") {
			return refuse(superUsersKey, "expected a string in format principalType:principalName but got "+user, "give User:NAME, separated by semicolons")
		}
		a.SuperUsers = append(a.SuperUsers, user)
	}
	var ok bool
	if a.AllowEveryone, ok = kafka.ParseBool(s.get(allowKey)); !ok {
		return refuse(allowKey, "not a boolean", "give true or false")
	}
	l.out.authorizer = a
	return nil
}
