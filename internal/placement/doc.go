// Package placement proposes replica assignments that copy as little as
// possible. It is pure: the same input gives the same plan.
//
// A plan meets these goals, each as far as the earlier ones allow:
//
//  1. Replicas are on the given brokers only, every partition keeps its
//     replication factor, and its replicas are in as many racks as possible.
//  2. The brokers have the same number of replicas.
//  3. The fewest replicas are copied.
//  4. Each topic, and the preferred leaders, are spread over the brokers.
//
// The first three are met exactly; the fourth only breaks ties. A partition
// whose brokers stay the same also keeps their order, and so its leader.
//
// This is a minimum-cost flow, solved by successive shortest paths. The graph
// has one node per broker and none per partition, so it stays small: an edge
// from a to b says that some partition could move a replica from a to b.
package placement
