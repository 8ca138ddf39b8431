package kraftprocess

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
)

// Names below Options.Dir, which is the child's working directory.
const (
	propertiesFile = "controller.properties"
	log4jFile      = "log4j.properties"
	hostsFile      = "hosts"
	logFile        = "controller.log"
	dataDir        = "data"
)

// stopGrace is the time between SIGTERM and SIGKILL.
const stopGrace = 10 * time.Second

// Controller is a KRaft controller. Its methods may be called concurrently,
// except that Restart must not overlap with Restart, Stop or Kill.
type Controller struct {
	opts        Options
	current     atomic.Pointer[process]
	earlierPeak atomic.Int64
}

// Start formats o.Dir unless it is formatted, starts a controller and waits
// until it accepts requests; it may not lead the quorum yet. ctx limits only the
// start: the caller ends the controller with Stop or Kill. After an error no
// process is left, and the error is an *ExitError if Kafka ended by itself.
func Start(ctx context.Context, o Options) (_ *Controller, err error) {
	if o.Dir == "" || o.ClusterID == "" {
		return nil, errors.New("a KRaft controller needs a folder and a cluster id")
	}
	o.NodeID, o.Heap = cmp.Or(o.NodeID, DefaultNodeID), cmp.Or(o.Heap, DefaultHeap)
	if o.Port == 0 {
		if o.Port, err = freePort(); err != nil {
			return nil, err
		}
	}
	c := &Controller{opts: o}
	c.opts.Properties = map[string]string{}
	if err := c.start(ctx, o.Properties); err != nil {
		return nil, err
	}
	return c, nil
}

// Restart stops the controller if it runs and starts it on the same port and
// data. changes, which may be nil, are added to Options.Properties.
func (c *Controller) Restart(ctx context.Context, changes map[string]string) error {
	p := c.current.Load()
	cancel := context.AfterFunc(ctx, func() { p.stop(0) })
	p.stop(stopGrace)
	cancel()
	c.earlierPeak.Store(c.HeapPeak())
	return c.start(ctx, changes)
}

func (c *Controller) start(ctx context.Context, changes map[string]string) error {
	if err := cmp.Or(ctx.Err(), CheckPort(c.opts.Port)); err != nil {
		return err
	}
	maps.Copy(c.opts.Properties, changes)
	if err := c.writeFiles(); err != nil {
		return err
	}
	if err := c.format(ctx); err != nil {
		return err
	}
	p, err := launch(c.opts, "the KRaft controller", "kafka.Kafka", propertiesFile)
	if err != nil {
		return err
	}
	c.current.Store(p)
	// An answer on the port could come from another program; the log cannot.
	if _, err = c.Await(ctx, func(s Status) bool { return s.serving }); err != nil {
		c.Kill()
	}
	return err
}

func (c *Controller) writeFiles() error {
	keys, err := c.opts.properties()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(c.opts.Dir, 0o700); err != nil {
		return fileError(c.opts.Dir, err)
	}
	for name, text := range map[string]string{
		propertiesFile: propfile.Format(keys),
		log4jFile:      propfile.Format(c.opts.log4j()),
		hostsFile:      "127.0.0.1 localhost\n",
	} {
		if err := os.WriteFile(filepath.Join(c.opts.Dir, name), []byte(text), 0o600); err != nil {
			return fileError(c.opts.Dir, err)
		}
	}
	return nil
}

func (c *Controller) format(ctx context.Context) error {
	if _, err := os.Stat(filepath.Join(c.opts.Dir, dataDir, "meta.properties")); err == nil {
		return nil
	}
	// With "=", a cluster id that begins with a dash is not taken for a flag.
	p, err := launch(c.opts, "Kafka's storage tool", "kafka.tools.StorageTool", "format", "--config="+propertiesFile,
		"--cluster-id="+c.opts.ClusterID, "--release-version="+cmp.Or(c.opts.MetadataVersion, "3.9"))
	if err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		p.stop(0)
		return fmt.Errorf("format the KRaft controller's storage: %w", ctx.Err())
	case <-p.done:
	}
	if p.cmd.ProcessState.ExitCode() != 0 {
		return p.exit
	}
	return nil
}

// Await waits until done accepts the status, and returns the status last seen.
// It fails if ctx ends, or with an *ExitError if the controller does.
func (c *Controller) Await(ctx context.Context, done func(Status) bool) (Status, error) {
	p := c.current.Load()
	for {
		exit := p.err() // first, so that the status of an ended process is complete
		status, changed := p.out.snapshot()
		if done(status) {
			return status, nil
		} else if exit != nil {
			return status, exit
		}
		select {
		case <-changed:
		case <-p.done:
		case <-ctx.Done():
			where := string(status.State)
			if e, ok := status.LastError(); ok {
				where += fmt.Sprintf(" (last error: %v)", e)
			}
			return status, fmt.Errorf("the KRaft controller is in %s: %w", where, ctx.Err())
		}
	}
}

// AwaitState waits until the driver has reached the state since the latest start.
func (c *Controller) AwaitState(ctx context.Context, state State) error {
	_, err := c.Await(ctx, func(s Status) bool { return s.Reached(state) })
	return err
}

// AwaitEntry waits until an entry containing text has been logged n times.
func (c *Controller) AwaitEntry(ctx context.Context, text string, n int) (e Entry, err error) {
	_, err = c.Await(ctx, func(s Status) (found bool) {
		e, found = s.Find(text)
		return found && e.Count >= n
	})
	return e, err
}

// Status returns what the controller has logged since its latest start.
func (c *Controller) Status() Status {
	s, _ := c.current.Load().out.snapshot()
	return s
}

// Stop sends SIGTERM, and SIGKILL after 10 seconds, and waits for the end.
func (c *Controller) Stop() { c.current.Load().stop(stopGrace) }

// Kill sends SIGKILL and waits for the end.
func (c *Controller) Kill() { c.current.Load().stop(0) }

// Done returns a channel that is closed when the current process has ended.
func (c *Controller) Done() <-chan struct{} { return c.current.Load().done }

// Err returns nil while the controller runs, and an *ExitError afterwards.
func (c *Controller) Err() error { return c.current.Load().err() }

// HeapPeak returns the most bytes of heap in use after a garbage collection,
// over all starts.
func (c *Controller) HeapPeak() int64 { return max(c.current.Load().out.peak(), c.earlierPeak.Load()) }

// PID returns the id of the current process.
func (c *Controller) PID() int { return c.current.Load().cmd.Process.Pid }

// NodeID returns the controller's node.id.
func (c *Controller) NodeID() int32 { return c.opts.NodeID }

// Addr returns the HOST:PORT of the controller's listener.
func (c *Controller) Addr() string { return loopback(c.opts.Port) }

// Voters returns the value of controller.quorum.voters for brokers.
func (c *Controller) Voters() string { return fmt.Sprintf("%d@%s", c.NodeID(), c.Addr()) }

// LogFile returns the file that holds the output of all starts.
func (c *Controller) LogFile() string { return filepath.Join(c.opts.Dir, logFile) }

// MetadataDir returns the folder of the metadata log.
func (c *Controller) MetadataDir() string {
	return filepath.Join(c.opts.Dir, dataDir, "__cluster_metadata-0")
}
