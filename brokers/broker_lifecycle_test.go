package brokers_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Metadata, DescribeConfigs and FindCoordinator are answered from the cache for as long as the port is open.
func TestPortClosesBeforeTheCacheIsEmptied(t *testing.T) {
	for name, end := range map[string]func(t *testing.T, c *cluster, dir string){
		"stop": func(_ *testing.T, c *cluster, _ string) { c.host.Node(1).Stop() },
		"kill": func(t *testing.T, c *cluster, _ string) { c.fault(t, brokers.FaultRequest{Broker: 1, Op: "kill"}) },
		"last disk": func(t *testing.T, _ *cluster, dir string) {
			if err := os.Rename(dir, dir+".gone"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{Dirs: []string{dir}}, nil)
				synctest.Wait()
				listed := len(c.host.Node(1).Metadata().Brokers())
				end(t, c, filepath.Join(dir, "1"))
				synctest.Wait()
				c.mu.Lock()
				if listed == 0 || !slices.Equal(c.listedAtClose, []int{listed}) {
					t.Errorf("the cache had %d brokers, and %v when the port closed", listed, c.listedAtClose)
				}
				c.mu.Unlock()
				c.host.Stop()
				<-c.done // the failed disk is an error
			})
		})
	}
}
