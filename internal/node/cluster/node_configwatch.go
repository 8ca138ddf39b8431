package cluster

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// configRetry is how long to wait after a poll that failed.
const configRetry = time.Second

// configWatch follows /config/changes for one broker, like Kafka's
// ZkNodeChangeNotificationListener. It passes on topic, broker and quota changes and purges old
// notifications.
type configWatch struct {
	fired chan struct{} // has one token when the children may have changed
	feed  adminzk.NotificationListener
}

func newConfigWatch() *configWatch { return &configWatch{fired: make(chan struct{}, 1)} }

// notice is called for every watch that fires; it does not block.
func (w *configWatch) notice(n zkpaths.Notice) {
	if w != nil && n.Path == zkpaths.ConfigChanges {
		select {
		case w.fired <- struct{}{}:
		default:
		}
	}
}

// watchParent makes w fire once /config/changes exists, so that a new cluster's first changes apply at once.
func (w *configWatch) watchParent(ctx context.Context, z adminzk.Reader) error {
	nodes, err := z.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.ConfigChanges, Watch: true}})
	if err == nil && nodes[0].Code != zkpaths.NoNode {
		w.notice(zkpaths.Notice{Path: zkpaths.ConfigChanges})
	}
	return err
}

// watchConfigs runs until the broker's process ends.
func (e *brokerNode) watchConfigs() {
	if e.configs == nil {
		return
	}
	e.node.Post(e.throttles)
	e.tasks.Go(func() {
		for e.ctx.Err() == nil {
			s, err := e.current(e.ctx)
			if err != nil {
				return
			}
			err = e.quotas.poll(e.ctx, e.configs, s.Session, func(changes []zkpaths.ConfigChange) error { return e.applyChanges(e.ctx, s, changes) })
			if err == nil {
				e.configs.wait(e.ctx, s)
			} else if e.ctx.Err() == nil { // the session may have expired without a replacement yet
				e.log.WithError(err).Debug("cannot read configuration changes")
				ctxtime.Sleep(e.ctx, configRetry)
			}
		}
	})
}

// wait blocks until the watch fires, or the session or ctx ends.
func (w *configWatch) wait(ctx context.Context, s *zkSession) {
	select {
	case <-ctx.Done():
	case <-w.fired:
	case <-s.left:
	case <-s.Expired():
	}
}

// applyChanges notifies the broker of the changes that concern it.
func (e *brokerNode) applyChanges(ctx context.Context, s *zkSession, changes []zkpaths.ConfigChange) error {
	topics, ours := changed(changes, e.plan.Broker.ID)
	if ours {
		d, err := e.readDefaults(ctx, s)
		if err != nil {
			return err
		}
		e.node.Post(d)
		e.node.Post(e.throttles)
	}
	if len(topics) > 0 {
		e.node.Post(brokers.TopicConfigsChanged{Topics: topics})
	}
	return nil
}

// loadDynamicConfig applies the dynamic broker configuration before the broker starts.
func (e *brokerNode) loadDynamicConfig(ctx context.Context) {
	if e.plan.Broker.Logs == nil {
		return
	}
	logs := *e.plan.Broker.Logs
	if logs.Topic == (brokers.TopicConfig{}) {
		logs.Topic = brokers.DefaultTopicConfig()
	}
	e.static = brokers.DefaultsChanged{Topic: logs.Topic, Fetchers: max(1, logs.Fetchers), NoVerification: e.plan.Broker.Transactions.NoVerification,
		CleanerBackoff: cmp.Or(logs.CleanerBackoff, e.plan.Settings.Logs().CleanerBackoff)}
	e.throttles = e.plan.Settings.Throttles(nil, nil)
	d, err := e.readDefaults(ctx, e)
	if err != nil {
		e.log.WithError(err).Warn("cannot read the dynamic broker configuration; starting without it")
		return
	}
	logs.Topic, logs.Fetchers, logs.CleanerBackoff = d.Topic, d.Fetchers, d.CleanerBackoff
	e.plan.Broker.Logs = &logs
}

// readDefaults returns the static configuration merged with the cluster-wide and per-broker dynamic
// configurations (spec/admin-api.md §7.1). It leaves their throttles in e.throttles.
func (e *brokerNode) readDefaults(ctx context.Context, z adminzk.Reader) (brokers.DefaultsChanged, error) {
	paths := []string{adminzk.AllBrokers, zkpaths.BrokerConfigPath(e.plan.Broker.ID)}
	nodes, err := z.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: paths[0]}, {Op: zkpaths.GetData, Path: paths[1]}})
	if err != nil {
		return brokers.DefaultsChanged{}, fmt.Errorf("read the dynamic broker configuration: %w", err)
	}
	var sets [2]map[string]string
	for i, path := range paths {
		if sets[i], err = adminzk.ConfigOf(path, nodes[i]); err != nil {
			e.log.WithError(err).Warn("ignoring an unreadable dynamic configuration")
		}
		e.lastConfigs.Store(path, sets[i])
	}
	if names := e.unappliedSecurity(sets[1]); len(names) > 0 {
		e.log.WithField("keys", names).Warn("listener and security keys in ZooKeeper are not applied; set them in the broker's file and restart it")
	}
	e.throttles = e.plan.Settings.Throttles(sets[0], sets[1])
	if len(sets[0])+len(sets[1]) == 0 {
		return e.static, nil
	}
	settings := e.plan.Settings.Over(sets[0], sets[1])
	logs := settings.Logs()
	return brokers.DefaultsChanged{Topic: logs.Topic, Fetchers: logs.Fetchers, NoVerification: settings.Transactions().NoVerification,
		CleanerBackoff: logs.CleanerBackoff}, nil
}

// changed returns the topics that changes name, and whether one names this broker or all.
func changed(changes []zkpaths.ConfigChange, self kafka.BrokerID) (topics []string, ours bool) {
	for _, c := range changes {
		kind, name, _ := strings.Cut(c.EntityPath, "/")
		switch {
		case kind == "brokers":
			ours = ours || name == zkpaths.DefaultEntity || name == strconv.Itoa(int(self))
		case kind == "topics":
			if name, err := zkpaths.DesanitizeEntity(name); err == nil {
				topics = append(topics, name)
			}
		}
	}
	return topics, ours
}
