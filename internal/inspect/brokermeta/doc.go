// Package brokermeta asks the brokers what ZooKeeper does not know: their release, static
// settings, listeners and log directories, and whether they serve the partitions that they lead,
// and where their metadata and replicas are not as the znodes say.
// It never writes, and names no topic in a Metadata request, since that can create the topic.
//
// A command adds the flags with cmdutil.BrokerFlags and gets a [Client] from cmdutil.BrokerClient:
//
//	answers := client.Ask(ctx, cluster, brokermeta.Settings|brokermeta.LogDirs)
//	minISR, known := answers.Broker(1).Static("min.insync.replicas")
//	gaps := answers.Gaps(brokermeta.Settings | brokermeta.LogDirs)
//
// [Client.Ask] does not fail: the result has the reason for each broker or part that is missing.
// A nil Client returns a nil [Cluster], which stands for "the brokers were not asked", and the
// methods of a nil Cluster or [Broker] answer "not known".
//
// The result is plain data. A test builds it by hand, with [Known] for each [Answer].
package brokermeta
