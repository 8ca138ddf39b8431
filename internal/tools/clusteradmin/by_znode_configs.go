package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// path returns the entity's path below /config.
func (e entity) path() string {
	if e.topic != "" {
		return "topics/" + e.topic
	}
	return fmt.Sprintf("brokers/%d", e.broker)
}

// configuredBrokers includes brokers that are down.
func (a ByZnode) configuredBrokers(ctx context.Context) (entities []entity, _ error) {
	names, err := adminzk.Children(ctx, a.Store, zkpaths.ConfigBrokers)
	for _, name := range names {
		if id, ok := zkpaths.ParseBrokerID(name); ok { // reassignments do not throttle <default>
			entities = append(entities, entity{broker: id})
		}
	}
	return entities, err
}

func (a ByZnode) editThrottles(ctx context.Context, entities []entity, edit editFunc) (done []configEdit, _ error) {
	edits := make([]adminzk.Edit, len(entities))
	for i, e := range entities {
		var latest configEdit
		path := zkpaths.EntityConfigPath(e.path())
		change := func(before map[string]string) (map[string]string, error) {
			var changed bool
			if latest, changed = edit.try(e, path, before); !changed {
				return nil, adminzk.ErrSkip
			}
			return latest.after, nil
		}
		edits[i] = adminzk.Edit{Path: path, Change: change, Written: func() { done = append(done, latest) }}
	}
	var failed error
	for batch := range Batches(ctx, edits, descriptionsPerRequest) {
		err := adminzk.AlterConfigs(ctx, a.Store, batch...)
		failed = errors.Join(failed, err)
		if OutcomeUnknown(ctx, err) {
			break
		}
	}
	return done, failed
}

// AddMinISR asks the brokers unless the znodes have every minimum. It fails if it cannot read their dynamic settings.
func (a ByZnode) AddMinISR(ctx context.Context, topics []Topic) error {
	c, err := zkmeta.ReadWithoutTopics(ctx, a.Store)
	if err != nil {
		return fmt.Errorf("read the brokers: %w", err)
	}
	for _, p := range c.Problems {
		if strings.HasPrefix(p.Path, zkpaths.ConfigBrokers) {
			return p.Err
		}
	}
	addSurroundings(topics, c)
	settings := inforce.Settings{Cluster: c}
	inherits := func(t Topic) bool { return settings.Of(t.Config, kafka.NoLeader, MinISRKey).Guessed }
	if !a.FromSnapshot && slices.ContainsFunc(topics, inherits) {
		settings.Answers = a.ask(ctx, c, running(c), brokermeta.Settings)
	}
	if a.MinISR > 0 {
		settings.File = map[string]string{MinISRKey: strconv.Itoa(a.MinISR)}
	}
	for i := range topics {
		topics[i].addMinISR(settings)
	}
	return nil
}
