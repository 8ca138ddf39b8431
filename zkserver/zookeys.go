package zkserver

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/spelling"
)

// harmless lists the keys that are ignored without a warning, because they concern
// ensembles or only tune Apache's threads and logs. An entry that ends with a dot is a
// prefix.
var harmless = []string{
	"initLimit", "syncLimit", "connectToLearnerMasterLimit", "electionAlg", "cnxTimeout", "quorumListenOnAllIPs", "standaloneEnabled", "syncEnabled",
	"localSessionsEnabled", "localSessionsUpgradingEnabled", "leaderServes", "observerMasterPort", "multiAddress.", "quorum.", "sslQuorum",
	"sslQuorumReloadCertFiles", "portUnification", "ssl.quorum.", "oraclePath", "leader.", "learner.", "follower.", "observer.", "observerMaster.", "fastleader.",
	"electionPortBindRetry", "quorumCnxnTimeoutMs", "tcpKeepAlive", "leaderConnectDelayDuringRetryMs", "forceSnapshotSync", "serializeLastProcessedZxid.enabled",
	"preAllocSize", "commitLogCount", "snapSizeLimitInKb", "txnLogSizeLimitInKb", "snapshotSizeFactor", "snapshot.trust.empty", "snapshot.compression.method",
	"digest.enabled", "closeSessionTxn.enabled", "db.autocreate", "serverCnxnFactory", "clientCnxnSocket", "clientPortListenBacklog", "clientTcpKeepAlive",
	"nio.", "netty.", "commitProcessor.", "flushDelay", "maxWriteQueuePollTime", "maxBatchSize", "intBufferStartingSizeBytes", "watchManagerName",
	"maxResponseCacheSize", "maxGetChildrenResponseCacheSize", "globalOutstandingLimit", "request_throttler.", "enableEagerACLCheck",
	"fsync.warningthresholdms", "warningthresholdms", "jvm.pause.", "jmx.", "log.", "root.logger", "console.threshold", "readonlymode.enabled",
}

func isHarmless(key string) bool {
	return slices.ContainsFunc(harmless, func(h string) bool {
		return key == h || strings.HasSuffix(h, ".") && strings.HasPrefix(key, h)
	})
}

// withoutEffect returns a warning about the remaining keys, or "" if all are harmless.
func (s *settings) withoutEffect() string {
	if strings.EqualFold(s.file["admin.enableServer"], "false") || strings.EqualFold(s.flags["admin.enableServer"], "false") {
		maps.DeleteFunc(s.file, func(key, _ string) bool { return strings.HasPrefix(key, "admin.") })
		maps.DeleteFunc(s.flags, func(key, _ string) bool { return strings.HasPrefix(key, "admin.") })
	}
	var left []string
	for _, key := range slices.Sorted(maps.Keys(s.file)) {
		if !isHarmless(key) {
			left = append(left, key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(s.flags)) {
		if _, twice := s.file[key]; !twice && !isHarmless(key) {
			left = append(left, "-Dzookeeper."+key)
		}
	}
	if len(left) == 0 {
		return ""
	}
	return fmt.Sprintf("%s: these keys have no effect here: %s", s.path, spelling.List(left, ", ", func(key string) string {
		if value, inFile := s.file[key]; inFile && spelling.MayBeSecret(key, value) {
			return spelling.NoKey
		}
		return key
	}))
}
