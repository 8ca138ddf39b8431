package brokermeta

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// NearlyFullPercent is the use of a volume from which all tools warn.
const NearlyFullPercent = 95

// Volume is the disk of a log directory, in bytes. Both fields are -1 if the broker does not report
// them, as before Kafka 3.3. The zero value means that there is no disk to fill.
type Volume struct{ Total, Usable int64 }

// VolumeOf returns the volume that DescribeLogDirs reports for a directory.
func VolumeOf(path string, code kafka.ErrorCode, total, usable int64) Volume {
	// An emulated broker in memory reports its memory limit, and a dedicated controller has no logs.
	noDisk := path == "memory" || path == "controller-without-logs"
	switch {
	case noDisk || code != kafka.NoError:
		return Volume{}
	case total <= 0 || usable < 0:
		return Volume{-1, -1}
	}
	return Volume{total, usable}
}

// NearlyFull reports whether the volume is known to be that, after it has taken more bytes.
func (v Volume) NearlyFull(more int64) bool {
	return v.Total > 0 && v.Usable-more <= v.Total/100*(100-NearlyFullPercent)
}

// Space says how much room the directory has.
func (d LogDir) Space() string {
	return fmt.Sprintf("%q has %s of %s free", d.Path, humanize.Bytes(d.Usable), humanize.Bytes(d.Total))
}

func (b *Broker) omitsSpace() bool {
	return slices.ContainsFunc(b.LogDirs.Value, func(d LogDir) bool { return d.Total < 0 })
}

// SpaceGaps names the brokers that describe their log directories, but not the free space.
func (c *Cluster) SpaceGaps() []report.Gap {
	if c == nil {
		return nil
	}
	var unknown []kafka.BrokerID
	for _, b := range c.Brokers {
		if b.omitsSpace() {
			unknown = append(unknown, b.ID)
		}
	}
	return spaceGaps(unknown, reportedSince)
}

const reportedSince = "Kafka reports it from 3.3 on, so use df"

func spaceGaps(brokers []kafka.BrokerID, how string) []report.Gap {
	if brokers == nil {
		return nil
	}
	return []report.Gap{{What: "the free disk space of " + humanize.Brokers(brokers), How: how}}
}
