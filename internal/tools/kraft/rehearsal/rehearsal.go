package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftregistration"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/metadatalog"
)

// Options configure a trial. Only Kafka is required.
type Options struct {
	Kafka          string            // the folder of Kafka 3.9
	Controller     map[string]string // the keys of the operator's controller file, or nil
	LastStep       string            // "" runs all
	AsIfRegistered bool              // also register the brokers that only replica lists name
	Anyway         bool              // go on after errors of the check
	Heap           int64             // in bytes; 0 selects it by the size of the cluster
	Keep           string            // a new folder for the files, which then stay
	Port           int               // of the KRaft controller, followed by that of the copy; 0 picks free ones

	// Progress, if not nil, is called when a step begins, and its result when the step ends.
	Progress func(step string) func(Step)
}

// Trial is one rehearsal of the migration.
type Trial struct {
	opts   Options
	kafka  kraftprocess.Installation
	dir    string
	zkPort net.Listener
	report *Report

	original *original         // until the copy is made
	keys     map[string]string // for the JVM's file
	cluster  *zkmeta.Cluster   // the copy at first
	before   *metadatalog.Image

	zk      *zooKeeper
	sink    *sink
	kraft   *kraftprocess.Controller
	channel *kraftregistration.Channel
	cleanup []func()
}

// Prepare finds Kafka and Java, checks the ports and makes the folder.
// The caller closes the result.
func Prepare(ctx context.Context, o Options) (_ *Trial, err error) {
	t := &Trial{opts: o}
	if t.kafka, err = kraftprocess.Find(ctx, o.Kafka); err != nil {
		return nil, err
	}
	zkPort := 0
	if o.Port != 0 {
		zkPort = o.Port + 1
		if err := cmp.Or(kraftprocess.CheckPort(o.Port), kraftprocess.CheckPort(zkPort)); err != nil {
			return nil, err
		}
	}
	if t.zkPort, err = net.Listen("tcp", net.JoinHostPort(loopback, strconv.Itoa(zkPort))); err != nil {
		return nil, err
	}
	if t.dir, err = makeFolder(o.Keep); err != nil {
		return nil, errors.Join(err, t.zkPort.Close())
	}
	t.report = newReport(t.kafka.Version)
	return t, nil
}

func makeFolder(keep string) (string, error) {
	if keep == "" {
		dir, err := os.MkdirTemp("", "zkcontroller-kraft-")
		if err != nil {
			return "", fmt.Errorf("make a temporary folder: %w; set TMPDIR to a folder with free space, or give --keep", err)
		}
		return dir, nil
	}
	if err := os.Mkdir(keep, 0o700); errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("--keep %s: it already exists; name a new folder", keep)
	} else if err != nil {
		return "", fmt.Errorf("--keep: %w; name a new folder inside one that you can write to", err)
	}
	return keep, nil
}

// Close releases what Prepare took.
func (t *Trial) Close() error {
	_ = t.zkPort.Close() // the server may have closed it
	if t.opts.Keep != "" {
		_ = os.Remove(t.dir) // only if it is empty
		return nil
	}
	return os.RemoveAll(t.dir)
}

// step returns a line about its result, or an error that ends the trial.
type step struct {
	name string
	run  func(context.Context) (string, error)
}

// Run carries out the steps on what Read has taken. When it returns, the JVM has ended.
func (t *Trial) Run(ctx context.Context) *Report {
	for _, s := range []step{{"check", t.check}, {"copy", t.copy}, {"start", t.start}, {"register", t.register}, {"migrate", t.migrate},
		{"compare", t.compare}, {"change", t.change}, {"failover", t.failover}, {"back", t.back}} {
		if !t.runStep(ctx, s) || s.name == t.opts.LastStep {
			break
		}
	}
	t.stopKRaft()
	if t.zk != nil && ctx.Err() == nil {
		if err := t.keepCopy("after"); err != nil {
			t.report.Findings = append(t.report.Findings, report.NewFinding("not-kept", report.Warning, err.Error(), "/"))
		}
	}
	for _, undo := range slices.Backward(t.cleanup) {
		undo()
	}
	t.report.conclude()
	return t.report
}

// runStep reports whether the trial goes on.
func (t *Trial) runStep(ctx context.Context, s step) bool {
	ended := func(Step) {}
	if t.opts.Progress != nil {
		ended = t.opts.Progress(s.name)
	}
	began := time.Now()
	says, err := s.run(ctx)
	if migrated := len(t.report.States) > 0; err == nil && migrated && t.kraft != nil {
		err = t.kraft.Err() // a restart or the end of the trial would hide its death
	}
	if err = cmp.Or(ctx.Err(), err); err != nil {
		says = t.fail(ctx, s.name, err)
	}
	result := Step{Step: s.name, OK: err == nil, Seconds: seconds(time.Since(began) + t.original.took[s.name]), Says: says}
	t.report.Steps = append(t.report.Steps, result)
	ended(result)
	return result.OK
}
