package cluster

import (
	"context"
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/admin/accounts"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// Listeners returns the brokers' present addresses, separated by commas, by the name of each listener.
func (in Inside) Listeners() map[string]string {
	all := map[string]string{}
	for _, name := range listenerNames(in.o.Brokers...) {
		all[name] = strings.Join(in.BootstrapOn(name), ",")
	}
	return all
}

// BootstrapServersOn returns one entry of Listeners. As in Kafka, the case of the name does not matter.
func (in Inside) BootstrapServersOn(listener string) (string, error) {
	if servers, ok := in.Listeners()[strings.ToUpper(listener)]; ok {
		return servers, nil
	}
	return "", notFound("listener %q does not exist; the brokers have %s", listener, humanize.List(listenerNames(in.o.Brokers...)))
}

// StoreInterBrokerUser makes a cluster create the SCRAM users as which its nodes log in to each other. With Kafka
// one runs kafka-configs before the brokers start, but here ZooKeeper starts together with them.
func StoreInterBrokerUser(o *ClusterOptions) { private.Open(&o.Private).StoresInterBrokerUser = true }

// storeInterBrokerUser does what StoreInterBrokerUser has asked for.
func (o ClusterOptions) storeInterBrokerUser(ctx context.Context, store zkstore.Options) error {
	if !private.Open(&o.Private).StoresInterBrokerUser {
		return nil
	}
	passwords := nodesecurity.SCRAMLogins(o.Security)
	if len(passwords) == 0 {
		return nil
	}
	session, err := zkstore.Dial(ctx, store, func(zkpaths.Notice) {})
	if err != nil {
		return unreachable(connectString(store), err)
	}
	defer closeSession(session, o.Log)
	for user, password := range passwords {
		if err := accounts.New(session).SetPassword(ctx, user, password); err != nil {
			return fmt.Errorf("store the brokers' SCRAM user: %w", err)
		}
	}
	return nil
}
