package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (g *generator) voters() string {
	return strings.Join(slicesx.Map(g.Controllers, Voter.String), ",")
}

// needsZooKeeper reports whether a key has no use without ZooKeeper.
func needsZooKeeper(key string) bool {
	return strings.HasPrefix(key, "zookeeper.") || strings.HasPrefix(key, "password.encoder.") || key == keyVersion
}

func (g *generator) controller(v Voter, stage Stage) []byte {
	own := map[string]string{keyRoles: "controller", keyNodeID: humanize.Number(v.ID), keyVoters: g.voters(), keyNames: g.listener,
		keyListeners: g.listener + "://" + v.Address, keyLogDirs: g.MetadataDir}
	shared := maps.Clone(g.shared)
	head := fmt.Sprintf("# KRaft controller %d during the migration from ZooKeeper.\n", v.ID)
	if stage == ControllersFinal {
		head = fmt.Sprintf("# KRaft controller %d after the migration. Starting it with this file cannot be undone:\n# ask \"zkcontroller kraft status\" first.\n", v.ID)
		maps.DeleteFunc(shared, func(key, _ string) bool { return needsZooKeeper(key) })
	} else {
		own[keyMigration] = "true"
		for _, note := range g.notes {
			head += report.Wrap("# Note: ", "#   ", note)
		}
	}
	return []byte(head + propfile.Format(own) + "\n# These follow the brokers' settings.\n" + propfile.Format(shared))
}

func (g *generator) migratingBroker(b *readiness.File) []byte {
	set := g.clientSettings(b)
	set[keyMigration], set[keyVoters], set[keyNames] = "true", g.voters(), g.listener
	return propfile.Edit(b.Data, func(string) bool { return false }, set, "The KRaft controllers.")
}

func (g *generator) kraftBroker(migrating []byte, id kafka.BrokerID) []byte {
	set := map[string]string{keyRoles: "broker", keyNodeID: humanize.Number(id)}
	if class := g.shared[keyAuthorizer]; class != "" {
		set[keyAuthorizer] = class
	}
	return propfile.Edit(migrating, func(key string) bool {
		return needsZooKeeper(key) || slices.Contains([]string{"broker.id", "broker.id.generation.enable", "reserved.broker.max.id", "control.plane.listener.name"}, key)
	}, set, "KRaft mode.")
}
