package clusteradmin

import (
	"context"
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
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
	err := adminzk.AlterConfigs(ctx, a.Store, edits...)
	return done, err
}

// AddMinISR cannot see the brokers' files. It fails if it cannot read their dynamic settings either.
func (a ByZnode) AddMinISR(ctx context.Context, topics []Topic) error {
	c, err := a.readSurroundings(ctx, topics, true)
	if err != nil {
		return err
	}
	for _, p := range c.Problems {
		if strings.HasPrefix(p.Path, zkpaths.ConfigBrokers) {
			return p.Err
		}
	}
	return nil
}
