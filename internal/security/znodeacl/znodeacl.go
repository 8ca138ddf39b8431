// Package znodeacl says which ACL Kafka gives a znode with zookeeper.set.acl=true
// (spec/controller.md §1.0). Paths are without the chroot.
package znodeacl

import "strings"

// Open reports whether anyone may change the znode even in a secured cluster.
func Open(path string) bool { return isUnder(path, "/consumers") }

// Secret reports whether only its owner may read the znode. Anyone may read all others.
func Secret(path string) bool {
	return isUnder(path, "/config/users") || isUnder(path, "/config/brokers") || isUnder(path, "/delegation_token/tokens")
}

func isUnder(path, root string) bool {
	return path == root || strings.HasPrefix(path, root) && path[len(root)] == '/'
}
