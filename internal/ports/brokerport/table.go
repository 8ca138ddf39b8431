package brokerport

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apiversions"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// api is one request that the port serves.
type api struct {
	key      kmsg.Key
	min, max int16
	needs    need
	handle   handler // nil: answered by wire.Server
}

// need is a set of things besides the Node without which a request is not served.
type need uint8

const (
	nothing   need = 0
	logs      need = 1 << iota // a broker that keeps records
	zookeeper                  // Options.Store
	coordinates
	markers   // a transactionalNode
	transacts // a transaction coordinator
)

// allAPIs returns the requests that a broker answers itself, with the versions of
// Kafka 3.9.1. Records are stored in format v2 and converted for older versions.
func allAPIs() []api {
	all := []api{
		{kmsg.Produce, 0, 11, logs, called((*Listener).produce)},
		{kmsg.Fetch, 0, 17, nothing, (*Listener).fetch},
		{kmsg.ListOffsets, 0, 9, nothing, called((*Listener).listOffsets)},
		{kmsg.Metadata, 0, 12, nothing, (*Listener).metadata},
		{kmsg.LeaderAndISR, 0, 7, nothing, (*Listener).handleControl},
		{kmsg.StopReplica, 0, 4, nothing, (*Listener).handleControl},
		{kmsg.UpdateMetadata, 0, 8, nothing, (*Listener).handleControl},
		{kmsg.FindCoordinator, 0, 6, coordinates | zookeeper, slowFor((*Listener).findCoordinator)},
		{kmsg.ApiVersions, 0, 4, nothing, nil},
		{kmsg.DeleteRecords, 0, 2, logs, called((*Listener).deleteRecords)},
		{kmsg.InitProducerID, 0, 5, logs | zookeeper, slowFor((*Listener).initProducerID)},
		{kmsg.OffsetForLeaderEpoch, 0, 4, nothing, called((*Listener).epochEnds)},
		{kmsg.WriteTxnMarkers, 0, 1, logs | markers, unlessCut(called((*Listener).writeTxnMarkers))},
		{kmsg.DescribeACLs, 0, 3, nothing, slow((*Listener).answerACLs)},
		{kmsg.CreateACLs, 0, 3, nothing, slow((*Listener).answerACLs)},
		{kmsg.DeleteACLs, 0, 3, nothing, slow((*Listener).answerACLs)},
		{kmsg.DescribeConfigs, 0, 4, zookeeper, slow((*Listener).describeConfigs)},
		{kmsg.AlterConfigs, 0, 2, zookeeper, slow((*Listener).alterConfigs)},
		{kmsg.AlterReplicaLogDirs, 0, 2, logs, called((*Listener).alterReplicaLogDirs)},
		{kmsg.DescribeLogDirs, 0, 4, logs, called((*Listener).describeLogDirs)},
		{kmsg.CreateDelegationToken, 0, 3, nothing, called((*Listener).refuseToken)},
		{kmsg.RenewDelegationToken, 0, 2, nothing, called((*Listener).refuseToken)},
		{kmsg.ExpireDelegationToken, 0, 2, nothing, called((*Listener).refuseToken)},
		{kmsg.DescribeDelegationToken, 0, 3, nothing, called((*Listener).refuseToken)},
		{kmsg.IncrementalAlterConfigs, 0, 1, zookeeper, slow((*Listener).incrementalAlterConfigs)},
		{kmsg.DescribeClientQuotas, 0, 1, zookeeper, slow((*Listener).describeQuotas)},
		{kmsg.AlterClientQuotas, 0, 1, zookeeper, slow((*Listener).alterQuotas)},
		{kmsg.DescribeUserSCRAMCredentials, 0, 0, zookeeper, slow((*Listener).describeSCRAM)},
		{kmsg.DescribeCluster, 0, 1, nothing, quick((*Listener).describeCluster)},
		{kmsg.DescribeProducers, 0, 0, logs | markers, called((*Listener).describeProducers)},
		{kmsg.ConsumerGroupHeartbeat, 0, 0, coordinates, called((*Listener).consumerGroupHeartbeat)},
		{kmsg.ConsumerGroupDescribe, 0, 0, coordinates, called((*Listener).consumerGroupDescribe)},
		{kmsg.AddPartitionsToTxn, 0, 5, transacts, unlessCut((*Listener).coordinateTransaction)},
		{kmsg.AddOffsetsToTxn, 0, 4, transacts, (*Listener).coordinateTransaction},
		{kmsg.EndTxn, 0, 4, transacts, (*Listener).coordinateTransaction},
		{kmsg.DescribeTransactions, 0, 0, transacts, (*Listener).coordinateTransaction},
		{kmsg.ListTransactions, 0, 1, logs, (*Listener).listTransactions},
	}
	for _, v := range groups.Served() {
		all = append(all, api{v.Key, v.Min, v.Max, coordinates, (*Listener).groupRequest})
	}
	return all
}

// serves returns the rows of allAPIs whose needs are met and the controller's
// requests, by key, limited to the versions of the broker's release.
func (p *Port) serves(offersRelease bool) map[int16]api {
	table := map[int16]api{}
	o := p.node.Options()
	if offersRelease { // as in Kafka, whose answer to ApiVersions does not depend on the protocol version
		o.Version = o.Release
	}
	if o.LaterRequests && o.Version.AtLeast(kafka.V2_4IV0) {
		o.Release = kafka.V3_9IV0
	}
	have := nothing
	if o.Logs != nil {
		have |= logs
	}
	if o.Logs != nil && o.Groups != nil {
		have |= coordinates
	}
	if _, ok := p.node.(transactionalNode); ok {
		have |= markers
	}
	if p.coordinator != nil {
		have |= transacts
	}
	if p.store != nil {
		have |= zookeeper
	}
	rows := limitToProfile(allAPIs(), o)
	for _, row := range p.controller.Table() {
		if p.controller.ControllerOnly(row.Key) {
			rows = append(rows, api{kmsg.Key(row.Key), row.Min, row.Max, nothing, (*Listener).askController})
		}
	}
	newest := newestVersion(o.Release)
	for _, a := range rows {
		if wire.Forwardable(int16(a.key)) {
			a.handle = forwarding(a.handle)
		}
		top, ok := newest(int16(a.key))
		if a.max = min(a.max, top); ok && a.min <= a.max && a.needs&^have == 0 {
			table[int16(a.key)] = a
		}
	}
	if p.consumerProtocol() != nil { // no release on ZooKeeper has these versions
		for _, key := range []kmsg.Key{kmsg.ConsumerGroupHeartbeat, kmsg.ConsumerGroupDescribe} {
			table[int16(key)] = api{key, 0, 1, coordinates, (*Listener).groupRequest}
		}
	}
	if o.Logs == nil && !p.standby { // its endpoint refuses producers and groups in a way that clients understand
		for _, row := range p.controller.Table() {
			if _, ok := table[row.Key]; !ok {
				table[row.Key] = api{kmsg.Key(row.Key), row.Min, row.Max, nothing, (*Listener).askController}
			}
		}
	}
	return table
}

// limitToProfile lowers the versions of clients' requests to those of the release
// that the protocol version names, where the broker otherwise acts as a later one.
// Under 2.6 topics have no ids, and a client that is offered Fetch 13 asks by id.
// Requests that the release lacked altogether stay: they mislead no client.
func limitToProfile(rows []api, o brokers.Options) []api {
	if !brokers.ReleaseOf(o.Version).Less(o.Release) {
		return rows
	}
	release := apiversions.Of(o.Version)
	exempt := []kmsg.Key{kmsg.LeaderAndISR, kmsg.StopReplica, kmsg.UpdateMetadata, kmsg.ApiVersions} // the controller may be newer
	for i, row := range rows {
		if top, ok := release.LookupMaxKeyVersion(int16(row.key)); ok && !slices.Contains(exempt, row.key) {
			rows[i].max = min(row.max, top)
		}
	}
	return rows
}

// newestVersion returns the newest version of a request that a release served, and
// whether it served any. Before 0.11 the requests about records are those of 0.11,
// whose format the logs use. ApiVersions came with 0.10, but brokers and tools need it.
func newestVersion(release kafka.ProtocolVersion) func(key int16) (int16, bool) {
	served := apiversions.Of(release)
	return func(key int16) (int16, bool) {
		if release.Less(kafka.V0_11_0IV0) && slices.Contains([]kmsg.Key{kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.InitProducerID}, kmsg.Key(key)) {
			return kversion.V0_11_0().LookupMaxKeyVersion(key)
		}
		newest, ok := served.LookupMaxKeyVersion(key)
		if !ok && key == int16(kmsg.ApiVersions) {
			return 0, true
		}
		return newest, ok
	}
}

// askController lets the controller's endpoint of this process answer.
func (l *Listener) askController(ctx context.Context, r *wire.Request) error {
	l.controller.Handle(ctx, r)
	return nil
}

// Table returns the requests and versions that the port serves, sorted by key.
func (p *Port) Table() []wire.APIVersion {
	var table []wire.APIVersion
	for _, key := range slices.Sorted(maps.Keys(p.served)) {
		a := p.served[key]
		table = append(table, wire.APIVersion{Key: key, VersionRange: kafka.VersionRange{Min: a.min, Max: a.max}})
	}
	return table
}
