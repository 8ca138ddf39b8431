// Package quota is the arithmetic of Kafka's quotas. In Kafka's terms Rate is Rate with
// QuotaUtils, Bucket is TokenBucket, Throttle is ReplicationQuotaManager and Table is
// the default ClientQuotaCallback.
//
// The time is always an argument, and is counted in whole milliseconds as in Kafka, so
// that the same requests get the same throttle times. Nothing here is safe for concurrent
// changes. Package throttling applies client quotas to connections, and package brokers
// applies the throttles of replication.
package quota
