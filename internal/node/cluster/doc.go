// Package cluster runs emulated brokers and their controllers on an in-process ZooKeeper server. Package zktest
// is its public interface. settled.go defines what a call waits for before it returns.
//
// A Cluster uses real ZooKeeper sessions over in-memory connections (DESIGN.md#test-clusters). Its controller is
// one of the brokers, and moves away before a fault stops that broker; ControllerID takes over only
// while no broker can. StartCluster expires sessions left by a previous run. Close stops the
// controller first, so that stopping brokers are not removed from ISRs. UseExternal gives a Cluster
// somebody else's ZooKeeper instead, and UseTemporary a chroot there that is deleted afterward.
package cluster
