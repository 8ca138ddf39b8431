package kraft

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/metadatalog"
)

// childContext limits one wait for a KRaft controller.
func childContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// childOptions returns the options of a KRaft controller, without ZooKeeper.
func childOptions(t *testing.T) kraftprocess.Options {
	t.Helper()
	jars := testenv.KafkaJars(t, "3.9.1")
	kafka, err := kraftprocess.Find(childContext(t), jars)
	if err != nil {
		t.Fatal(err)
	}
	port := testenv.FreePort(t)
	return kraftprocess.Options{Kafka: kafka, Dir: t.TempDir(), ClusterID: krafttest.ClusterID, Port: port}
}

func startChild(t *testing.T, o kraftprocess.Options) *kraftprocess.Controller {
	t.Helper()
	kc, err := kraftprocess.Start(childContext(t), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(kc.Kill)
	return kc
}

func TestQuorumChild(t *testing.T) {
	o := childOptions(t)
	for _, name := range []string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"} {
		t.Setenv(name, "-XX:+NoSuchOption") // a JVM that sees it does not start
	}
	o.ZooKeeper = treetest.Serve(t, treetest.New().Tree)
	o.Dir, o.ClusterID, o.MetadataVersion = filepath.Join(o.Dir, "a b,c"), "-AAAAAAAAAAAAAAAAAAAAQ", "3.7"
	o.Properties = map[string]string{"inter.broker.listener.name": "controller"}
	kc := startChild(t, o)
	if err := kc.AwaitState(childContext(t), kraftprocess.WaitForBrokers); err != nil {
		t.Fatal(err)
	}
	log, err := metadatalog.Read(t.Context(), kc.MetadataDir(), metadatalog.End)
	if err != nil || log.State != metadatalog.PreMigration || log.MetadataVersion != 19 {
		t.Errorf("log: %+v, %v", log, err)
	}
	if peak := kc.HeapPeak(); peak < 1<<20 || peak > kraftprocess.DefaultHeap {
		t.Errorf("peak heap: %d", peak)
	}
	if err := syscall.Kill(kc.PID(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if err := kc.AwaitState(childContext(t), kraftprocess.DualWrite); !errors.Is(err, kraftprocess.ErrKilled) {
		t.Errorf("got %v, want ErrKilled", err)
	}
}

// TestQuorumChildFails checks that the real texts of Java and Kafka are recognized.
func TestQuorumChildFails(t *testing.T) {
	krafttest.Full(t)
	base := childOptions(t)
	base.ZooKeeper = treetest.Serve(t, treetest.New().Tree)
	for _, tc := range []struct {
		want   string
		reason error
		change func(*testing.T, *kraftprocess.Options)
	}{
		{"out of heap (8 MB)", kraftprocess.ErrOutOfHeap, func(_ *testing.T, o *kraftprocess.Options) { o.Heap = 8 << 20 }},
		{"out of heap (1 MB)", kraftprocess.ErrOutOfHeap, func(_ *testing.T, o *kraftprocess.Options) { o.Heap = 1 << 20 }},
		{"num.io.threads", nil, func(_ *testing.T, o *kraftprocess.Options) {
			o.Properties = map[string]string{"num.io.threads": "many"}
		}},
		{"lacks a jar", kraftprocess.ErrKafka, func(t *testing.T, o *kraftprocess.Options) { o.Kafka.Libs = t.TempDir() }},
		{"port in use", kraftprocess.ErrPortInUse, func(t *testing.T, o *kraftprocess.Options) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { l.Close() })
			o.Properties = map[string]string{"listeners": fmt.Sprint("CONTROLLER://", l.Addr())}
		}},
		{"no room on disk", kraftprocess.ErrNoSpace, func(t *testing.T, o *kraftprocess.Options) {
			if _, err := os.Stat("/dev/full"); err != nil {
				t.Skip("this system has no /dev/full")
			}
			data := filepath.Join(o.Dir, "data", "__cluster_metadata-0")
			if err := errors.Join(os.MkdirAll(data, 0o700), os.Symlink("/dev/full", filepath.Join(data, "leader-epoch-checkpoint.tmp"))); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		t.Run(strings.ReplaceAll(tc.want, " ", "-"), func(t *testing.T) {
			o := base
			o.Dir = t.TempDir()
			tc.change(t, &o)
			kc, err := kraftprocess.Start(childContext(t), o)
			if err == nil {
				kc.Kill()
			}
			t.Log(err)
			if !errors.Is(errors.Unwrap(err), tc.reason) || !strings.Contains(fmt.Sprint(err), tc.want) {
				t.Errorf("want %q and the reason %v", tc.want, tc.reason)
			}
		})
	}
}
