package recovery

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/retention"
)

// A wrong guess about tiered storage does harm either way. A broker that loads a log without
// remote.storage.enable moves its start to the first local segment, which gives up the remote
// records. A broker without tiered storage does not start if any topic has that key.
//
// No single sign is proof. The cache folder and the metadata topic stay when tiered storage is
// turned off, and a crash can leave an outdated checkpoint that looks like that of a tiered log.

// remoteIndexCache is the folder that a broker with tiered storage makes in its first log directory.
const remoteIndexCache = "remote-log-index-cache"

func isRemoteIndexCache(f logscan.Folder) bool {
	return f.Kind == logscan.Foreign && f.Name == remoteIndexCache
}

// beginsBelowDisk reports whether r's epochs cover offsets before its first local record.
func (r replica) beginsBelowDisk() bool { return len(r.Epochs) > 0 && r.Epochs[0].Start < r.Start }

// surelyTiered reports whether r has signs that one outdated checkpoint cannot explain.
func (r replica) surelyTiered() bool {
	return r.StartNotRaised && (r.Start == 0 || r.beginsBelowDisk())
}

// mayHaveRemoteRecords reports whether r has a sign of records that are only in the remote tier.
func (r replica) mayHaveRemoteRecords() bool {
	return r.beginsBelowDisk() || r.StartNotRaised && r.Start > 0 && len(r.Epochs) == 0
}

// hasTracesOfTiering reports whether the brokers have run with tiered storage at some time.
func (d *Disks) hasTracesOfTiering() bool {
	return d.hasRemoteIndexCache || slices.ContainsFunc(d.topics, func(t *topic) bool { return t.name == retention.RemoteMetadataTopic })
}

// tiering is what the disks and the backup say about tiered storage.
type tiering struct {
	proven bool // the brokers have it
	// Names of topics, sorted. All of atRisk are also in signs.
	signs, atRisk []string
}

func (d *Disks) tiering(b *Backup) (all tiering) {
	traces := d.hasTracesOfTiering()
	for _, t := range d.topics {
		if isInternal(t.name) || t.name == retention.RemoteMetadataTopic { // Kafka never tiers them
			continue
		}
		replicas, old := t.replicas(), b.topic(t)
		saved := old != nil && retention.Tiered(old.Config.Payload)
		sure, remote := slices.ContainsFunc(replicas, replica.surelyTiered), slices.ContainsFunc(replicas, replica.mayHaveRemoteRecords)
		all.proven = all.proven || traces && (sure || saved && remote)
		if saved || sure || remote || !slices.ContainsFunc(replicas, func(r replica) bool { return !r.StartNotRaised }) {
			all.signs = append(all.signs, t.name)
		}
		if saved || remote && (traces || sure) {
			all.atRisk = append(all.atRisk, t.name)
		}
	}
	return all
}

// topics returns those that have tiered storage, given the operator's word on the brokers, if any.
func (t tiering) topics(brokersHaveIt *bool) []string {
	if brokersHaveIt == nil && t.proven || brokersHaveIt != nil && *brokersHaveIt {
		return t.signs
	}
	return nil
}

// settingsObstacles decides which topics have tiered storage, or says why the operator must.
func (b *builder) settingsObstacles() []Obstacle {
	t := b.tiering(b.Backup)
	b.settingsTally.tiered = t.topics(b.Settings.Tiered)
	if b.Settings.Tiered != nil && !*b.Settings.Tiered {
		b.settingsTally.untiered = t.atRisk
	}
	if b.Settings.Tiered != nil || t.proven || len(t.atRisk) == 0 {
		return nil
	}
	return []Obstacle{{Cause: topicList(t.atRisk) + " may have records in tiered storage, but the scans do not show whether the brokers still use it", Choices: []Choice{
		{When: "if the brokers' files have " + zkmeta.TieredSystem + "=true (otherwise they would not start)", Flags: []string{"--tiered-storage", "on"}},
		{When: "if they do not (otherwise the remote records would be lost)", Flags: []string{"--tiered-storage", "off"}}}}}
}
