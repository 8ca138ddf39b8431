package servecmd

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// A debugger may hold a client for as long as Apache's server would allow.
func TestLongSessions(t *testing.T) {
	server, err := zkserver.New(embeddedOptions(""))
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	s, err := zkstore.Dial(t.Context(), zkstore.Options{Servers: []string{"x:1"}, Dialer: server.Dial, SessionTimeout: 40 * time.Second}, func(zkpaths.Notice) {})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(t.Context())
	if s.Timeout() != 40*time.Second {
		t.Errorf("a session of 40 s was asked for, and one of %v granted", s.Timeout())
	}
}

func TestBothVariablesOfJavaFlags(t *testing.T) {
	t.Setenv("SERVER_JVMFLAGS", "-Dzookeeper.snapCount=7 -Djute.maxbuffer=2000")
	t.Setenv("JVMFLAGS", "-Xmx1g -Djute.maxbuffer=3000")
	path := filepath.Join(t.TempDir(), "zoo.cfg")
	if err := os.WriteFile(path, []byte("dataDir=data\nclientPort=2181"), 0o600); err != nil {
		t.Fatal(err)
	}
	if cfg, err := zkserver.ParseZooCfg(path, javaFlags()); err != nil || cfg.Options.SnapCount != 7 || cfg.Options.MaxBuffer != 3000 {
		t.Errorf("%+v, %v", cfg, err)
	}
}
