package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/brief"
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
func (a byZnode) configuredBrokers(ctx context.Context) (entities []entity, _ error) {
	names, err := children(ctx, a.z, zkpaths.ConfigBrokers)
	for _, name := range names {
		if id, ok := zkpaths.ParseBrokerID(name); ok { // <default> does not belong to a move
			entities = append(entities, entity{broker: id})
		}
	}
	return entities, err
}

// editThrottles writes under the versions it read, and again where another client was first.
func (a byZnode) editThrottles(ctx context.Context, entities []entity, edit editFunc) (done []configEdit, failed error) {
	for try := 0; len(entities) > 0; try++ {
		if try == 10 {
			return done, errors.Join(failed, fmt.Errorf("another client keeps changing the configuration of %s; try again", brief.List(entities)))
		}
		edits, writes, err := a.configWrites(ctx, entities, edit)
		if failed = errors.Join(failed, err); len(writes) == 0 {
			break
		}
		out, err := a.z.Write(ctx, zkpaths.Unfenced, writes)
		if err != nil {
			return done, errors.Join(failed, fmt.Errorf("write throttles: %w", err))
		}
		var written []configEdit
		entities = nil
		for i, o := range out {
			switch {
			case o.OK():
				written = append(written, edits[i])
			case o.Code == zkpaths.BadVersion, o.Code == zkpaths.NodeExists, o.Code == zkpaths.NoNode && writes[i].Op == zkpaths.Set:
				entities = append(entities, edits[i].entity)
			default:
				failed = errors.Join(failed, o.Error(writes[i].Path))
			}
		}
		done, failed = append(done, written...), errors.Join(failed, a.announce(ctx, written))
	}
	return done, failed
}

// configWrites returns a write for each entity that edit changes. The error is
// about those that cannot be read.
func (a byZnode) configWrites(ctx context.Context, entities []entity, edit editFunc) (edits []configEdit, writes []zkpaths.Write, failed error) {
	reads := make([]zkpaths.Read, len(entities))
	for i, e := range entities {
		reads[i] = zkpaths.Read{Op: zkpaths.GetData, Path: zkpaths.EntityConfigPath(e.path())}
	}
	nodes, err := a.z.Read(ctx, reads)
	if err != nil {
		return nil, nil, fmt.Errorf("read throttles: %w", err)
	}
	for i, node := range nodes {
		path := reads[i].Path
		before, err := settingsOf(path, node)
		if err != nil {
			failed = errors.Join(failed, err)
		} else if e, changed := edit.try(entities[i], path, before); changed {
			w := zkpaths.Write{Op: zkpaths.Set, Path: path, Data: zkpaths.EncodeConfig(e.after), Version: node.Stat.Version}
			if node.Code == zkpaths.NoNode {
				w.Op = zkpaths.Create
			}
			edits, writes = append(edits, e), append(writes, w)
		}
	}
	return edits, writes, failed
}

// announce makes the brokers read the changed configurations.
func (a byZnode) announce(ctx context.Context, edits []configEdit) error {
	notes := make([]zkpaths.Write, len(edits))
	for i, e := range edits {
		notes[i] = zkpaths.Write{Op: zkpaths.CreateSequential, Path: zkpaths.ConfigChangePrefix,
			Data: zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: e.entity.path()})}
	}
	out, err := a.z.Write(ctx, zkpaths.Unfenced, notes)
	for _, o := range out {
		err = cmp.Or(err, o.Error(zkpaths.ConfigChanges))
	}
	if err != nil {
		return fmt.Errorf("announce the change of throttles: %w", err)
	}
	return nil
}

// settingsOf decodes a configuration znode; a missing one sets nothing.
func settingsOf(path string, node zkpaths.Node) (map[string]string, error) {
	if node.Code == zkpaths.NoNode {
		return nil, nil
	}
	if err := node.Error(path); err != nil {
		return nil, err
	}
	return zkpaths.DecodeConfig(path, node.Data)
}

// minISR takes the topic's own value, else the dynamic one of a leader, else
// that of all brokers.
func (a byZnode) minISR(ctx context.Context, topics []topicView) (map[string]int, error) {
	const allBrokers = zkpaths.ConfigBrokers + "/" + zkpaths.DefaultEntity
	names, err := children(ctx, a.z, zkpaths.ConfigBrokers)
	if err != nil {
		return nil, err
	}
	reads := make([]zkpaths.Read, len(names))
	for i, name := range names {
		reads[i] = zkpaths.Read{Op: zkpaths.GetData, Path: zkpaths.ConfigBrokers + "/" + name}
	}
	nodes, err := a.z.Read(ctx, reads)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", zkpaths.ConfigBrokers, err)
	}
	byPath := map[string]string{}
	for i, node := range nodes {
		settings, err := settingsOf(reads[i].Path, node)
		if err != nil {
			return nil, err
		}
		byPath[reads[i].Path] = settings[minISRKey]
	}
	least := map[string]int{}
	for _, t := range topics {
		value := cmp.Or(t.Config[minISRKey], byPath[zkpaths.BrokerConfigPath(t.anyLeader())], byPath[allBrokers])
		if n, err := strconv.Atoi(strings.TrimSpace(value)); err == nil {
			least[t.Name] = n
		}
	}
	return least, nil
}
