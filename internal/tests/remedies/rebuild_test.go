package remedies

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/tools/recovery"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkRebuild supposes that ZooKeeper's data is lost now, and that all disks are scanned, also those that were
// given up. "recover build" must refuse, or choose leaders that have every record that is still expected.
func (c *trial) checkRebuild() {
	dir := c.t.TempDir()
	var files []string
	var scanned ids
	for _, id := range slices.Sorted(maps.Keys(c.hosts)) {
		if file := filepath.Join(dir, hostName(id)); c.successor(id) == 0 && c.scan(id, file) {
			files, scanned = append(files, file+".json"), append(scanned, id)
		}
	}
	disks, err := recovery.Open(files, nil)
	c.must(err)
	result, err := recovery.Build(disks, recovery.Options{Brokers: scanned})
	if _, refused := errors.AsType[recovery.Undecided](err); refused {
		c.tell("recover build would refuse: %v", err)
		return
	}
	c.must(err)
	leaders := map[kafka.TopicPartition]ids{}
	for _, p := range result.Partitions {
		leaders[kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = p.ISR
	}
	for _, r := range c.expected() {
		isr := leaders[r.TopicPartition]
		if isr == nil || slices.ContainsFunc(isr, func(id kafka.BrokerID) bool { return !bytes.Contains(c.log(id, r.TopicPartition), r.value) }) {
			c.t.Fatalf("LOST by a rebuild: %s of %s is on brokers %v, but the ISR would be %v", r.value, r.TopicPartition, c.holders(r.TopicPartition, r.value), isr)
		}
	}
}

// scan writes name.json, unless the broker has never used its disks. It reads a copy, since the broker may be running.
func (c *trial) scan(id kafka.BrokerID, name string) bool {
	synctest.Wait() // or a checkpoint may be renamed during the copy
	var copies []string
	for _, logDir := range c.hosts[id].options.LogDirs {
		if _, err := os.Stat(filepath.Join(logDir, "meta.properties")); err == nil {
			copies = append(copies, filepath.Join(name, filepath.Base(logDir)))
			c.must(os.CopyFS(copies[len(copies)-1], os.DirFS(logDir)))
		}
	}
	if copies == nil {
		return false
	}
	scan, err := logscan.Read(c.t.Context(), copies, logscan.Options{Verify: true})
	c.must(err)
	scan.ClusterID = "" // a broker that was down has not seen a new one
	data, err := json.Marshal(scan)
	c.must(err)
	c.must(os.WriteFile(name+".json", data, 0o600))
	return true
}
