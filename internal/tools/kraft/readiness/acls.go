package readiness

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/jsonerr"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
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
	if json.NewDecoder(bytes.NewReader(jsonerr.TrimMark(z.Data))).Decode(&payload) != nil {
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
