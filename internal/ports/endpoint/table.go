package endpoint

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// handler answers one request. An error closes the connection.
type handler func(e *Endpoint, ctx context.Context, req kmsg.Request) (kmsg.Response, error)

type api struct {
	key        kmsg.Key
	min, max   int16
	handle     handler
	first      relayFunc // tried first if there is a relay; may be nil
	accounts   bool      // needs Options.Accounts
	controller bool      // only a controller can answer it, so brokers pass it on to their Endpoint
}

// allAPIs returns all requests that the endpoint can serve (spec/control-plane.md §5.2).
func allAPIs() []api {
	all := append([]api{
		{key: kmsg.Metadata, max: 12, handle: on((*Endpoint).metadata), first: (*Endpoint).passMetadata},
		{key: kmsg.ControlledShutdown, max: 3, handle: on((*Endpoint).controlledShutdown), controller: true},
		{key: kmsg.FindCoordinator, max: 6, handle: on((*Endpoint).findCoordinator), first: (*Endpoint).passRead},
		{key: kmsg.ListGroups, max: 5, handle: on((*Endpoint).listGroups)},
		{key: kmsg.ApiVersions, max: 4}, // answered by wire.Server
		{key: kmsg.CreateTopics, max: 7, handle: on((*Endpoint).createTopics), controller: true},
		{key: kmsg.DeleteTopics, max: 6, handle: on((*Endpoint).deleteTopics), controller: true},
		{key: kmsg.InitProducerID, max: 5, handle: on((*Endpoint).initProducerID)},
		{key: kmsg.DescribeACLs, max: 3, handle: (*Endpoint).answerACLs, first: (*Endpoint).passACLs},
		{key: kmsg.CreateACLs, max: 3, handle: (*Endpoint).answerACLs, first: (*Endpoint).passACLs},
		{key: kmsg.DeleteACLs, max: 3, handle: (*Endpoint).answerACLs, first: (*Endpoint).passACLs},
		{key: kmsg.DescribeConfigs, max: 4, handle: on((*Endpoint).describeConfigs), first: (*Endpoint).passConfigs},
		{key: kmsg.AlterConfigs, max: 2, handle: on((*Endpoint).alterConfigs), first: (*Endpoint).passConfigChanges},
		{key: kmsg.DescribeLogDirs, max: 4, handle: on((*Endpoint).describeLogDirs)},
		{key: kmsg.CreatePartitions, max: 3, handle: on((*Endpoint).createPartitions), controller: true},
		{key: kmsg.CreateDelegationToken, max: 3, handle: (*Endpoint).refuseToken, accounts: true},
		{key: kmsg.RenewDelegationToken, max: 2, handle: (*Endpoint).refuseToken, accounts: true},
		{key: kmsg.ExpireDelegationToken, max: 2, handle: (*Endpoint).refuseToken, accounts: true},
		{key: kmsg.DescribeDelegationToken, max: 3, handle: (*Endpoint).refuseToken, accounts: true},
		{key: kmsg.ElectLeaders, max: 2, handle: on((*Endpoint).electLeaders), controller: true},
		{key: kmsg.IncrementalAlterConfigs, max: 1, handle: on((*Endpoint).incrementalAlterConfigs), first: (*Endpoint).passConfigChanges},
		{key: kmsg.AlterPartitionAssignments, handle: on((*Endpoint).alterReassignments), controller: true},
		{key: kmsg.ListPartitionReassignments, handle: on((*Endpoint).listReassignments), controller: true},
		{key: kmsg.DescribeClientQuotas, max: 1, handle: on((*Endpoint).describeQuotas), first: (*Endpoint).passRead, accounts: true},
		{key: kmsg.AlterClientQuotas, max: 1, handle: on((*Endpoint).alterQuotas), first: (*Endpoint).passChange, accounts: true},
		{key: kmsg.DescribeUserSCRAMCredentials, handle: on((*Endpoint).describeSCRAM), first: (*Endpoint).passRead, accounts: true},
		{key: kmsg.AlterUserSCRAMCredentials, handle: on((*Endpoint).alterSCRAM), controller: true},
		{key: kmsg.AlterPartition, max: 3, handle: on((*Endpoint).alterPartition), controller: true},
		{key: kmsg.UpdateFeatures, max: 1, handle: on((*Endpoint).updateFeatures), controller: true},
		{key: kmsg.DescribeCluster, max: 1, handle: on((*Endpoint).describeCluster), first: (*Endpoint).passAuthorized},
		{key: kmsg.ListTransactions, max: 1, handle: on((*Endpoint).listTransactions)},
		{key: kmsg.AllocateProducerIDs, handle: on((*Endpoint).allocateProducerIDs), controller: true},
	}, elsewhere()...)
	slices.SortFunc(all, func(a, b api) int { return cmp.Compare(a.key, b.key) })
	return all
}

// ControllerOnly reports whether the request with the given key is served and needs
// the controller. A broker's port passes such requests to Handle.
func (e *Endpoint) ControllerOnly(key int16) bool {
	a, _ := e.api(kmsg.Key(key))
	return a.controller
}

// on adapts a method for one type of request to a handler.
func on[R kmsg.Request](f func(*Endpoint, context.Context, R) (kmsg.Response, error)) handler {
	return func(e *Endpoint, ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		r, ok := req.(R)
		if !ok {
			return nil, fmt.Errorf("request %T under key %d", req, req.Key())
		}
		return f(e, ctx, r)
	}
}
