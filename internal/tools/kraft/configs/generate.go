package configs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
)

const (
	keyRoles       = "process.roles"
	keyNodeID      = "node.id"
	keyVoters      = "controller.quorum.voters"
	keyNames       = "controller.listener.names"
	keyListeners   = "listeners"
	keyProtocols   = "listener.security.protocol.map"
	keyInterBroker = "inter.broker.listener.name"
	keyLogDirs     = "log.dirs"
	keyMigration   = "zookeeper.metadata.migration.enable"
	keyZooKeeper   = "zookeeper.connect"
	keyVersion     = "inter.broker.protocol.version"
	keyAuthorizer  = "authorizer.class.name"

	bySettings = "in the file of --controller-settings"
)

// ownKeys follow from the flags or must be as on the brokers, so Options.Settings cannot have them.
var ownKeys = []string{keyRoles, keyNodeID, "broker.id", keyVoters, keyNames, keyListeners, "advertised.listeners", keyProtocols,
	keyInterBroker, "security.inter.broker.protocol", keyInterBrokerMechanism, keyLogDirs, "metadata.log.dir", keyMigration, keyVersion}

// Options are the input of Generate.
type Options struct {
	Brokers     []*readiness.File // in ZooKeeper mode
	Controllers []Voter
	MetadataDir string
	// SecureLike is the brokers' listener that the controllers' listener copies.
	// The default is the inter-broker listener.
	SecureLike string
	// Settings replace or add to what the controllers take from the brokers. The brokers
	// get the SASL settings of the controllers' listener, and the authorizer, too.
	Settings map[string]string
}

// Result has the files of all stages, and what the operator must do beyond them.
type Result struct {
	Files []*readiness.File // their paths are relative to the output directory
	Notes []string
}

type generator struct {
	Options
	listener, protocol string            // of the controllers
	shared             map[string]string // by all controllers
	disputed           []string          // why the brokers settle no value, for each key
	notes              []string
}

// Generate returns the files, which pass readiness.CheckFiles at every step of the migration.
func Generate(ctx context.Context, o Options) (*Result, error) {
	g := &generator{Options: o, shared: map[string]string{}}
	if err := g.checkInput(); err != nil {
		return nil, err
	}
	g.noteSharedHosts()
	g.takeMoved()
	if err := g.secure(); err != nil {
		return nil, err
	}
	maps.Copy(g.shared, g.Settings)
	g.takeProviders()
	if g.disputed != nil {
		return nil, report.WithLines(errors.New("the brokers' files differ in settings that the controllers need; make them equal, or give the controllers' value "+bySettings),
			slicesx.SortedSet(g.disputed)...)
	}
	if err := g.replaceAuthorizer(); err != nil {
		return nil, err
	}
	stages := map[Stage][]*readiness.File{}
	for _, b := range g.Brokers {
		id, _ := b.ID()
		migrating := g.migratingBroker(b)
		for stage, data := range map[Stage][]byte{Present: b.Data, BrokersMigrating: migrating, BrokersKRaft: g.kraftBroker(migrating, id)} {
			stages[stage] = append(stages[stage], newFile(stage.path(id), data))
		}
	}
	for _, v := range g.Controllers {
		for _, stage := range []Stage{ControllersMigrating, ControllersFinal} {
			stages[stage] = append(stages[stage], newFile(stage.path(v.ID), g.controller(v, stage)))
		}
	}
	if err := g.check(ctx, stages); err != nil {
		return nil, err
	}
	r := &Result{Notes: g.notes}
	for _, stage := range Stages {
		r.Files = append(r.Files, stages[stage]...)
	}
	return r, nil
}

// newFile parses data, which is known to be valid.
func newFile(path string, data []byte) *readiness.File {
	keys, _ := propfile.Parse(data)
	return &readiness.File{Path: path, Keys: keys, Data: data}
}

func get(f *readiness.File, key string) string { return strings.TrimSpace(f.Keys[key]) }

func (g *generator) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(g.notes, text) {
		g.notes = append(g.notes, text)
	}
}

// checkInput also replaces the brokers' files by sorted copies without a byte order mark, which Kafka misreads.
func (g *generator) checkInput() error {
	for _, key := range ownKeys {
		if _, set := g.Settings[key]; set {
			return fmt.Errorf("%s follows from the flags and the brokers' files, so it cannot be set %s; remove it there", key, bySettings)
		}
	}
	byID := map[int32]*readiness.File{}
	for _, b := range g.Brokers {
		id, ok := b.ID()
		switch {
		case b.Role() != readiness.Broker || strings.EqualFold(get(b, keyMigration), "true") || get(b, keyNames) != "":
			return fmt.Errorf("%s has settings of KRaft or of the migration; give only the brokers' files from before it", b.Path)
		case !ok:
			return fmt.Errorf("%s has no number as broker.id, and a migrating broker cannot generate one; copy it from meta.properties in the broker's log directory, and set broker.id.generation.enable=false", b.Path)
		case byID[int32(id)] != nil:
			return fmt.Errorf("%s and %s both have broker.id=%d; give one file for each broker", byID[int32(id)].Path, b.Path, id)
		case slices.ContainsFunc(g.Controllers, func(v Voter) bool { return v.ID == id }):
			return fmt.Errorf("%d is the id of the broker in %s; give the controller an unused id, such as 3000", id, b.Path)
		case slices.ContainsFunc(strings.Split(get(b, keyLogDirs)+","+get(b, "log.dir"), ","), g.isMetadataDir):
			return fmt.Errorf("--metadata-dir is a log directory in %s; give the controllers a directory of their own", b.Path)
		}
		for _, key := range []string{keyProtocols, keyInterBroker, "security.inter.broker.protocol", keyInterBrokerMechanism, keyAuthorizer} {
			if strings.Contains(b.Keys[key], "${") {
				return fmt.Errorf("%s in %s is a ${placeholder}; give a file with the value filled in", key, b.Path)
			}
		}
		byID[int32(id)] = newFile(b.Path, propfile.Text(b.Data))
	}
	g.Brokers = nil
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		g.Brokers = append(g.Brokers, byID[id])
	}
	return nil
}

func (g *generator) noteSharedHosts() {
	hosts := slicesx.Map(g.Controllers, func(v Voter) string { return v.Address[:strings.LastIndex(v.Address, ":")] })
	if len(slicesx.SortedSet(hosts)) < len(g.Controllers) {
		g.note("some controllers share a host; give each its own %s, in %s and in %s", keyLogDirs, ControllersMigrating, ControllersFinal)
	}
}

func (g *generator) isMetadataDir(dir string) bool {
	return strings.TrimRight(strings.TrimSpace(dir), "/") == strings.TrimRight(g.MetadataDir, "/")
}

// check applies the rules of kraft check to each set of files that run together.
func (g *generator) check(ctx context.Context, stages map[Stage][]*readiness.File) error {
	for _, pair := range [][2]Stage{{BrokersMigrating, ControllersMigrating}, {BrokersKRaft, ControllersMigrating}, {BrokersKRaft, ControllersFinal}} {
		findings, err := readiness.CheckFiles(ctx, slices.Concat(stages[pair[0]], stages[pair[1]])...)
		if err != nil {
			return err
		}
		var faults []string
		for _, f := range findings {
			text := fmt.Sprintf("%s: %s: %s", f.Name, humanize.List(f.All), f.Says)
			if len(f.Remedy) > 0 {
				text += "; " + f.Remedy[0].Do
			}
			if f.Severity == report.Error {
				faults = append(faults, text)
			} else if f.Severity == report.Warning {
				g.note("kraft check will warn of %s", text)
			}
		}
		if faults != nil {
			return report.WithLines(errors.New("the files would not pass kraft check; correct the brokers' files, or give the controllers a setting "+bySettings), faults...)
		}
	}
	return nil
}
