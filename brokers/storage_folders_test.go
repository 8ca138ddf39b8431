package brokers_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var capitalT0 = kafka.TopicPartition{Topic: "T"}

// ignoreCase makes T-0 lead to the folder of t-0, unless the disk does that by itself.
func (d *disks) ignoreCase() {
	if err := os.Symlink("t-0", filepath.Join(d.a, "T-0")); !os.IsExist(err) {
		d.check(err)
	}
}

// createCapitalT0 asks broker 1 to lead T-0 with a log in dir.
func (d *disks) createCapitalT0(dir string, want kafka.ErrorCode) {
	d.t.Helper()
	d.alter(capitalT0, dir, kafka.ReplicaNotAvailable) // the broker remembers the directory
	s := &control.PartitionState{TopicPartition: capitalT0, IsNew: true}
	s.Leader, s.ISR, s.Replicas = 1, []kafka.BrokerID{1}, []kafka.BrokerID{1}
	resp, err := d.host.Node(1).HandleControl(d.t.Context(), &control.LeaderAndISRRequest{Header: fromController, Partitions: []*control.PartitionState{s}})
	d.check(err)
	if got := resp.Errors[capitalT0]; got != want {
		d.t.Fatalf("creating T-0: %s, want %s", got, want)
	}
}

func TestIgnoredCaseRefusesTheSecondLog(t *testing.T) {
	withDisks(t, func(d *disks) {
		d.ignoreCase()
		d.createCapitalT0(d.a, kafka.KafkaStorageError)
		d.write(1, 1)
		d.restart(6, nil)
		d.createCapitalT0(d.a, kafka.KafkaStorageError)
		_, err := d.host.Node(1).HandleControl(d.t.Context(), &control.StopReplicaRequest{Header: fromController,
			Partitions: []control.StopPartition{{TopicPartition: capitalT0, LeaderEpoch: kafka.EpochDuringDelete, Delete: true}}})
		d.check(err)
		d.restart(7, nil)
		d.expect("t-0 | |")
		d.expectRecords(0)
	})
}

func TestIgnoredCaseCancelsAMove(t *testing.T) {
	withDisks(t, func(d *disks) {
		d.ignoreCase()
		d.createCapitalT0(d.b, kafka.NoError)
		d.alter(capitalT0, d.a, kafka.NoError)
		d.finish()
		d.expect("t-0 | T-0 |")
		d.expectRecords(0)
	})
}
