// Package authorizer keeps ACLs in the znodes of Kafka's AclAuthorizer, follows their
// changes, and answers DescribeAcls, CreateAcls and DeleteAcls (spec/security.md §5.3, §5.5).
//
// A node passes its session's watch notifications to Notice, calls Load before it
// listens, keeps Run going, and calls Reload whenever it has a new session. Decisions
// use an immutable copy of the ACLs and never wait for ZooKeeper.
package authorizer
