// Package topicrestore writes the znodes of one topic back into a live cluster, after they were
// removed behind the controller's back (docs/recovery.md#one-lost-topic).
//
// A snapshot's leaders, ISRs and replicas may be outdated, so only the topic's id, its settings and
// the versions of its states are taken from there. The rest comes from the running brokers: without
// the znodes no leader or ISR can change, so their memory stays right until they restart.
package topicrestore
