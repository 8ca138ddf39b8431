package cluster

import (
	"context"
	"maps"
	"strconv"
	"sync/atomic"

	"github.com/zkcontroller/zkcontroller/brokerport"
	"github.com/zkcontroller/zkcontroller/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/accounts"
	"github.com/zkcontroller/zkcontroller/internal/znodes"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// current forwards to whichever session is in use.
type current struct {
	session *atomic.Pointer[zkstore.Session]
}

// Read reads through the current session.
func (c current) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	return c.session.Load().Read(ctx, reads)
}

// Write writes through the current session.
func (c current) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return c.session.Load().Write(ctx, fence, writes)
}

// Transact applies a transaction through the current session.
func (c current) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return c.session.Load().Transact(ctx, writes)
}

func (p *process) endpointOptions(listener string) endpoint.Options {
	return endpoint.Options{ID: p.o.Rules.ID, Listener: listener, Loop: p.requestLoop(), Configs: topicConfigs{&p.session}, Producers: p.producers,
		OffsetsTopic: p.o.OffsetsTopic, TransactionTopic: p.o.TransactionTopic, AutoTopic: p.o.AutoTopic, TieredStorage: p.o.Rules.TieredStorage,
		Accounts: syncedAccounts{accounts.New(current{&p.session}), p.o.access}, Authorizer: p.o.access.authorizer,
		Security: p.o.access.listeners[listener], EnvelopePrincipals: trustsEnvelopes(p.o.Security, listener),
		Hooks:          &endpoint.Hooks{Shown: p.shown().Answer, TopicDefaults: p.shown().TopicDefaults, Told: p.dispatcher.Told},
		MaxConnections: p.o.Settings.MaxConnections(), Quotas: p.quotas, Log: p.log}
}

// shown returns the configuration that a standalone controller reports in DescribeConfigs.
func (p *process) shown() brokerport.Shown {
	settings := maps.Clone(p.o.Settings)
	if settings == nil {
		settings = brokerport.Settings{}
	}
	settings["broker.id"] = strconv.Itoa(int(p.o.Rules.ID))
	if _, given := settings["inter.broker.protocol.version"]; !given {
		settings["inter.broker.protocol.version"] = p.o.Rules.Version.String()
	}
	store := current{&p.session}
	return brokerport.Shown{ID: p.o.Rules.ID, Release: p.o.Rules.Version, Version: p.o.Rules.Version, Settings: settings, Log: p.log,
		HasTopic: func(ctx context.Context, topic string) (bool, error) {
			_, ok, err := znodes.Stat(ctx, store, zkpaths.TopicPath(topic))
			return ok, err
		},
		Read: func(ctx context.Context, paths ...string) ([]map[string]string, error) {
			return znodes.Configs(ctx, store, paths...)
		}}
}
