// Package reassignplan turns a cluster and goals into a reassignment plan with its
// findings, batches and cost (docs/tools.md).
//
// Package placement decides where replicas go. This package decides which
// partitions and brokers take part. The same input gives the same report.
package reassignplan
