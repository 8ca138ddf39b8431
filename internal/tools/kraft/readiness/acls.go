package readiness

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var (
	resourceTypes = []string{"Topic", "Group", "Cluster", "TransactionalId", "DelegationToken", "User"}
	operations    = []string{"all", "read", "write", "create", "delete", "alter", "describe", "clusteraction",
		"describeconfigs", "alterconfigs", "idempotentwrite", "createtokens", "describetokens"}
)

// aclTypes returns the directories of ACLs that are, or are not, named after a resource type.
func (l *look) aclTypes(known bool) []zkmeta.Znode {
	l.needs(zkpaths.ACLs, zkpaths.ExtendedACLs)
	dirs := append(l.children(zkpaths.ACLs), l.children(zkpaths.ExtendedACLs+"/prefixed")...)
	return slices.DeleteFunc(dirs, func(z zkmeta.Znode) bool { return slices.Contains(resourceTypes, path.Base(z.Path)) != known })
}

func findACLMalformed(l *look) {
	for _, dir := range l.aclTypes(true) {
		for _, z := range l.children(dir.Path) {
			if has, consequence := aclFault(z); has != "" {
				l.addNode(z.Path, z.Stat, has, consequence).repairByHand(z.Path).
					repair("the resource can do without ACLs for a moment", "delete all of them, and add them again with kafka-acls.sh", l.delete(z.Path, z.Stat))
			}
		}
	}
}

// aclFault describes what is wrong with the ACLs of one resource, or returns "".
func aclFault(z zkmeta.Znode) (has, consequence string) {
	if len(z.Data) == 0 {
		return "", ""
	}
	var payload any
	if json.NewDecoder(bytes.NewReader(z.Data)).Decode(&payload) != nil {
		return "a payload that is not JSON", "its ACLs are silently lost"
	}
	object, _ := payload.(map[string]any)
	entries, err := zkpaths.DecodeACLs(z.Path, z.Data)
	if err != nil || object["version"] != 1.0 {
		return `no "version":1 with "acls" that each have principal, permissionType, operation and host`, diesInCopy
	}
	for i, e := range entries {
		switch permission := strings.ToLower(e.PermissionType); {
		case !strings.Contains(e.Principal, ":"):
			return fmt.Sprintf("a principal without a type such as User: in entry %d", i+1), diesInCopy
		case !slices.Contains(operations, strings.ToLower(e.Operation)), permission != "allow" && permission != "deny":
			has, consequence = fmt.Sprintf("an unknown operation or permission type in entry %d", i+1), "it is copied as UNKNOWN"
		}
	}
	return has, consequence
}

func findACLUnknownType(l *look) {
	for _, dir := range l.aclTypes(false) {
		if n := len(l.children(dir.Path)); n > 0 {
			l.addNode(dir.Path, dir.Stat, "ACLs of "+humanize.Counted(n, "resource"), "they are silently lost, because the name is none of "+strings.Join(resourceTypes, ", ")).
				repair("", "add those that you need with kafka-acls.sh, then delete the directory", l.write("delete", dir.Path, "-R"))
		}
	}
}

const (
	keyAuthorizer    = "authorizer.class.name"
	keySuperUsers    = "super.users"
	keyAllowEveryone = "allow.everyone.if.no.acl.found"
)

// StandardAuthorizer is the class that replaces AclAuthorizer in KRaft mode.
const StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

func findAuthorizer(l *look) {
	const use = "set " + keyAuthorizer + "=" + StandardAuthorizer + ", and super.users and allow.everyone.if.no.acl.found as on the brokers"
	secured := where(l.files(Broker, keyAuthorizer, keySuperUsers), func(f *File) bool { return f.get(keyAuthorizer) != "" })
	for _, f := range l.kraftFiles(keyAuthorizer, keySuperUsers) {
		switch class := f.get(keyAuthorizer); {
		case class == "kafka.security.authorizer.AclAuthorizer", class == "kafka.security.auth.SimpleAclAuthorizer":
			l.add(f.Path, "%s keeps its ACLs in ZooKeeper; a KRaft server with it does not start once zookeeper.connect is removed", class).advise("", use)
		case len(secured) == 0:
		case class == "":
			l.add(f.Path, "it has no authorizer, but %s has; this server would allow every request and refuse changes of ACLs", secured[0].Path).advise("", use)
		case slices.ContainsFunc(secured[0].split(keySuperUsers, ";"), func(user string) bool { return !slices.Contains(f.split(keySuperUsers, ";"), user) }):
			l.add(f.Path, "super.users lacks a principal that %s has; its requests may be refused", secured[0].Path).severity(report.Warning).
				advise("", "add the super.users of the brokers")
		}
	}
}

// findNoAuth cannot see a SASL login, which is an option of the JVM. But Kafka
// refuses zookeeper.set.acl=true without one.
func findNoAuth(l *look) {
	if !l.hasACLs {
		l.omit("a snapshot does not show ZooKeeper's ACLs; check the live cluster")
	}
	if len(l.needIP) > 0 {
		l.omit("the ACL of %s allows certain IP addresses; make sure that the controllers are among them", humanize.List(l.needIP))
	}
	guarded := slicesx.SortedSet(slices.Concat(l.needLogin, l.unreadable))
	if len(guarded) == 0 {
		return
	}
	const setACL, keystore = "zookeeper.set.acl", "zookeeper.ssl.keystore.location"
	controllers := l.files(Controller, setACL)
	anonymous := where(controllers, func(f *File) bool { return !f.enabled(setACL) && f.get(keystore) == "" })
	who := "there is no sign of one in " + humanize.List(paths(anonymous))
	switch {
	case len(controllers) == 0: // report only what a secured Kafka leaves readable
		who, guarded = "no controller's file shows one", slices.DeleteFunc(slices.Clone(l.unreadable), func(p string) bool {
			return within(p, zkpaths.ConfigUsers) || within(p, zkpaths.ConfigBrokers) || within(p, zkpaths.DelegationTokens)
		})
	case len(anonymous) == 0:
		l.omit("the controllers log in to ZooKeeper, but their files do not show as whom; make sure that it is the brokers' identity")
		return
	}
	l.addAll(guarded, "the ACL requires a ZooKeeper login, and %s; without it, the KRaft controller retries forever", who).
		advise("the cluster is secured", "give every controller the brokers' login (the Client section of their JAAS file, or zookeeper.ssl.*) and "+setACL+"=true").
		advise("it is not meant to be", "reset the ACLs with zookeeper-security-migration.sh, then check again")
}
