// Package acls implements the decisions of Kafka's AclAuthorizer (spec/security.md §5.2)
// and the filters of DescribeAcls and DeleteAcls. It is pure: internal/admin/authorizer keeps a
// Set up to date, and internal/admin/access knows what each request needs.
package acls
