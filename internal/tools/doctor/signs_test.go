package doctor

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func init() { answerScenarios = append(answerScenarios, signScenarios...) }

func allowing(path, operation string) func(tree) {
	return func(g tree) {
		g.Set(path, zkpaths.EncodeACLs([]zkpaths.ACLEntry{{Principal: "User:ops", PermissionType: "Allow", Operation: operation, Host: "*"}}))
	}
}

func withAuthorizer(a answers) {
	a.setting("authorizer.class.name", "kafka.security.authorizer.AclAuthorizer")
}

func refusingUs(a answers) {
	for i := range a.Brokers {
		a.Brokers[i].Settings = brokermeta.Answer[map[string]brokermeta.Setting]{Err: brokermeta.ErrNotAuthorized}
	}
}

func standingWatermark(a answers) {
	offsets := brokermeta.Offsets{HighWatermark: 3, Ends: []int64{5, 3}}
	a.views(nil)
	a.Uneven = []brokermeta.Uneven{{TopicPartition: parsed("log-0"), First: offsets, Second: offsets}}
}

func ofRelease(release kafka.ProtocolVersion) func(answers) {
	return func(a answers) {
		for i := range a.Brokers {
			a.Brokers[i].Release = release
		}
	}
}

// withClusterIDs has each broker answer with another cluster id than the znode's, and list one peer.
func withClusterIDs(peer string, ids ...string) func(answers) {
	return func(a answers) {
		for i, id := range ids {
			a.silence(a.Brokers[i].ID, &brokermeta.OtherCluster{Address: fmt.Sprint("host-", i), ID: id, Peers: []brokermeta.Peer{{ID: 11, Address: peer}}})
		}
	}
}

func (g tree) minISROf3() { g.config("topics/log", "min.insync.replicas", "3") }

const blamedAddresses = "e broker-not-answering|broker 11|; e broker-not-answering|broker 12|; e broker-not-answering|broker 13|"

var signScenarios = []answerScenario{
	{"a reassignment that contradicts itself", func(g tree) {
		g.text(logPath, `{"version":2,"partitions":{"0":[11,12],"1":[13,11]},"adding_replicas":{"0":[17]},"removing_replicas":{"0":[12]}}`)
	}, nil, "e reassignment-inconsistent|log-0|adding_replicas has broker 17", `"adding_replicas":{}`},

	{"a standing high watermark", nil, standingWatermark, "e high-watermark-stalled|log-0|stays at 3", "ClusterAction"},
	{"and the cluster's first ACL", allowing(clusterACL, "Describe"), standingWatermark, "e high-watermark-stalled|log-0|ClusterAction to nobody", "kafka-acls.sh"},
	{"that ACL without super users", allowing(clusterACL, "Describe"), withAuthorizer, "e brokers-not-authorized|" + clusterACL + "|", "kafka-acls.sh"},
	{"that ACL refuses anonymous clients", allowing(clusterACL, "Describe"), refusingUs, "e brokers-not-authorized|" + clusterACL + "|", ""},
	{"that ACL without an authorizer", allowing(clusterACL, "Describe"), nil, "", ""},
	{"that ACL with super users", allowing(clusterACL, "Describe"), func(a answers) {
		withAuthorizer(a)
		for _, b := range a.Brokers {
			b.Settings.Value["super.users"] = brokermeta.Setting{Hidden: true}
		}
	}, "", ""},
	{"an ACL with ClusterAction", allowing(clusterACL, "ClusterAction"), withAuthorizer, "", ""},
	{"a wildcard ACL that allows all", func(g tree) { allowing(clusterACL, "Describe")(g); allowing(wildcardClusterACL, "All")(g) }, withAuthorizer, "", ""},
	{"an authorizer without ACLs", nil, withAuthorizer, "", ""},

	{"a minimum ISR that Kafka 3.6 cannot reach", tree.minISROf3, ofRelease(kafka.ProtocolVersion{Major: 3, Minor: 6}), "e min-isr-unreachable|log|", ""},
	{"Kafka 3.7 lowers it", tree.minISROf3, ofRelease(kafka.ProtocolVersion{Major: 3, Minor: 7}), "w min-isr-unreachable|log|", ""},
	{"a tiny default quota", func(g tree) { g.config("users/<default>", "consumer_byte_rate", "10") }, nil, "e quota-too-low|/config/users/<default>|", ""},
	{"no producer ids", func(g tree) { g.Delete(zkpaths.ProducerIDBlock) }, func(a answers) { a.setting("inter.broker.protocol.version", "3.9-IV0") },
		"e producer-ids-lost|" + zkpaths.ProducerIDBlock + "|", "block_start"},
	{"a commit beyond the end of the log", func(g tree) {
		g.edit(zkpaths.PartitionStatePath(parsed("log-0")), func(z *zkmeta.Znode) { z.Stat.Czxid = 1 })
	}, func(a answers) {
		a.Overruns = []brokermeta.Overrun{{TopicPartition: parsed("log-0"), Group: "g", Committed: 9}}
	}, "e log-behind-consumers|log-0|offset 9", "not mounted"},

	{"all brokers have another cluster id", nil, withClusterIDs("k11.example.net:9092", "x", "x", "x"), "e cluster-id-changed|/cluster/id|id x", ""},
	{"they have several", nil, withClusterIDs("k11.example.net:9092", "x", "x", "y"), blamedAddresses, ""},
	{"they list other brokers", nil, withClusterIDs("elsewhere:9092", "x", "x", "x"), blamedAddresses, ""},
}
