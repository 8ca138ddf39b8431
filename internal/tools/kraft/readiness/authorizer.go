package readiness

import (
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	keyAuthorizer    = "authorizer.class.name"
	keySuperUsers    = "super.users"
	keyAllowEveryone = "allow.everyone.if.no.acl.found"

	anonymous   = "User:ANONYMOUS"
	clusterACLs = zkpaths.ACLs + "/Cluster/kafka-cluster"
)

// StandardAuthorizer is the class that replaces AclAuthorizer in KRaft mode.
const StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

func findAuthorizer(l *look) {
	const use = "set " + keyAuthorizer + "=" + StandardAuthorizer + ", and " + keySuperUsers + " and " + keyAllowEveryone + " as on the brokers"
	brokers := l.files(Broker, keyAuthorizer)
	if len(brokers) == 0 {
		brokers = l.files(KRaftBroker, keyAuthorizer)
	}
	secured := where(brokers, func(f *File) bool { return f.get(keyAuthorizer) != "" })
	for _, f := range l.kraftFiles(keyAuthorizer) {
		switch class := f.get(keyAuthorizer); {
		case class == "kafka.security.authorizer.AclAuthorizer", class == "kafka.security.auth.SimpleAclAuthorizer":
			l.add(f.Path, "%s keeps its ACLs in ZooKeeper; a KRaft server with it does not start once zookeeper.connect is removed", class).advise("", use)
		case len(secured) == 0 && len(brokers) > 0 && class != "":
			l.add(f.Path, "it has an authorizer, but %s has none; the controller may refuse requests that the brokers allow today", brokers[0].Path).
				severity(report.Warning).advise("", "remove it, and introduce an authorizer after the migration")
		case len(secured) == 0:
		case class == "":
			l.add(f.Path, "it has no authorizer, but %s has; this server would allow every request and refuse changes of ACLs", secured[0].Path).advise("", use)
		default:
			l.compareAuthorizers(f, secured[0])
		}
	}
}

func (l *look) compareAuthorizers(f, broker *File) {
	if own := f.enabled(keyAllowEveryone); l.knows(f, keyAllowEveryone) && l.knows(broker, keyAllowEveryone) && own != broker.enabled(keyAllowEveryone) {
		effect := "this server would refuse requests that the brokers allow"
		if own {
			effect = "this server would allow requests that the brokers refuse"
		}
		l.add(f.Path, "%s is %v here, but %v in %s; %s", keyAllowEveryone, own, !own, broker.Path, effect).advise("", "set it as on the brokers")
	}
	lacks := func(user string) bool { return !f.isSuperUser(user) }
	if l.knows(f, keySuperUsers) && l.knows(broker, keySuperUsers) && slices.ContainsFunc(broker.split(keySuperUsers, ";"), lacks) {
		l.add(f.Path, "super.users lacks a principal that %s has; its requests may be refused", broker.Path).severity(report.Warning).
			advise("", "add the super.users of the brokers")
	}
}

func (f *File) isSuperUser(principal string) bool {
	return slices.Contains(f.split(keySuperUsers, ";"), principal)
}

// clusterActionFault says why a controller's authorizer would refuse a server's
// registration or heartbeats, or returns "". principal is "" if it is not known.
func (l *look) clusterActionFault(controller *File, principal string) (fault, remedy string) {
	if controller.get(keyAuthorizer) != StandardAuthorizer || !l.knows(controller, keySuperUsers, keyAllowEveryone) || controller.isSuperUser(principal) {
		return "", ""
	}
	who := "this server's principal on the controller listener"
	if principal == anonymous { // any other may be confidential
		who += ", " + anonymous + ","
	}
	remedy = "add " + who + " to " + keySuperUsers + " of every controller"
	refused := who + " is not among the " + keySuperUsers + " of " + controller.Path
	open := controller.enabled(keyAllowEveryone)
	if l.uncopied() && !open && (principal != "" || controller.get(keySuperUsers) == "") {
		return refused + ", and the quorum has no ACLs before the copy", remedy
	}
	if principal == "" {
		l.omit("a server's principal on the controller listener does not show in its file; make sure that it is among the controllers' %s", keySuperUsers)
		return "", ""
	}
	l.needs(zkpaths.ACLs)
	if l.Redacted || slices.ContainsFunc(l.unreadable, func(p string) bool { return within(p, zkpaths.ACLs) }) {
		return "", ""
	}
	var acls []zkpaths.ACLEntry
	for _, path := range []string{clusterACLs, zkpaths.ACLs + "/Cluster/*"} {
		z, _ := l.raw.Get(path)
		more, _ := zkpaths.DecodeACLs(path, z.Data) // acl-malformed reports the error
		acls = append(acls, more...)
	}
	for _, acl := range acls {
		if (acl.Principal == principal || acl.Principal == "User:*") && strings.EqualFold(acl.PermissionType, "Allow") &&
			(strings.EqualFold(acl.Operation, "ClusterAction") || strings.EqualFold(acl.Operation, "All")) {
			return "", ""
		}
	}
	if len(acls) > 0 || !open { // any ACL of the cluster turns allow.everyone.if.no.acl.found off for it
		return refused + ", and no ACL of the cluster allows it ClusterAction after the copy", remedy
	}
	return "", ""
}
