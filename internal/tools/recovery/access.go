package recovery

import "github.com/zkcontroller/zkcontroller/zkpaths"

// accountAccess says who may use the rebuilt cluster and its znodes.
func (b *builder) accountAccess() {
	a, hasACLs := &b.result.Account, false
	for _, root := range []string{zkpaths.ACLs, zkpaths.ExtendedACLs} {
		for z := range b.result.Tree.Below(root) {
			hasACLs = hasACLs || len(z.Data) > 0
		}
	}
	say(&a.Warnings, !hasACLs, "THE REBUILT CLUSTER HAS NO ACLS. If it had any, brokers with allow.everyone.if.no.acl.found=true let EVERY CLIENT READ AND WRITE EVERYTHING, "+
		"and other brokers refuse all but super.users. Keep clients away until you have added the ACLs again.")
	say(&a.Warnings, true, "Every ZooKeeper client may read and write the new znodes. If the brokers have zookeeper.set.acl=true, run Kafka's zookeeper-security-migration.sh --zookeeper.acl secure.")
}
