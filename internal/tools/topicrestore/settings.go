package topicrestore

import (
	"context"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/retention"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func (r *Restore) planConfig(ctx context.Context, z adminzk.Store, p *plan, old zkmeta.Value[map[string]string]) error {
	at := zkpaths.TopicConfigPath(r.Topic)
	n, found, err := adminzk.Get(ctx, z, at)
	if err != nil {
		return err
	}
	if found {
		// An attempt to create a topic writes this znode first.
		now, err := zkpaths.DecodeConfig(at, n.Data)
		if err != nil || old.Stat.Czxid != 0 && old.Stat.Czxid != n.Stat.Czxid && !maps.Equal(now, old.Payload) {
			return refuse(`%s is damaged or was created after the snapshot, and its settings could delete records; note them, remove it with "zk delete", and try again`, at)
		}
		p.config = zkpaths.Write{Op: zkpaths.Check, Path: at, Version: n.Stat.Version}
		p.notes = append(p.notes, "The settings in "+at+" are kept.")
		return nil
	}
	if old.Status != zkmeta.Present {
		return refuse("neither ZooKeeper nor the snapshot has %s; use another snapshot, or create that znode with the topic's settings", at)
	}
	config := map[string]string{}
	maps.Copy(config, old.Payload)
	maps.DeleteFunc(config, func(key, _ string) bool { return zkmeta.SecretKey(key) }) // a snapshot lacks their values
	p.notes = append(p.notes, "The settings come from the snapshot; later changes and secret values are lost.")
	tiered, err := r.tiered(ctx, p, retention.Tiered(config))
	if err != nil {
		return err
	}
	if tiered {
		config[kafka.RemoteStorage] = "true"
		p.notes = append(p.notes, "Tiered storage stays on.")
	} else if retention.Tiered(config) {
		delete(config, kafka.RemoteStorage)
		p.notes = append(p.notes, "Tiered storage is off, although the snapshot has it.")
	}
	rules := retention.RulesOf(config, p.live).String()
	if r.Settings.RestoreRetention {
		p.notes = append(p.notes, "The snapshot's retention and cleanup policy apply at once. They delete "+rules+".")
	} else {
		if flags := retention.Flags(r.Topic, config); len(flags) > 0 {
			p.notes = append(p.notes, "The snapshot's retention and cleanup policy may be outdated, and are not installed. They delete "+rules+".",
				"If that is still right, run this afterwards:", "  "+retention.Command([]string{r.Topic}, slices.Concat(flags, r.Settings.Connect)))
		}
		config = retention.Suspend(r.Topic, config)
	}
	p.config = zkpaths.Write{Op: zkpaths.Create, Path: at, Data: zkpaths.EncodeConfig(config)}
	return nil
}

// tiered decides whether the topic has tiered storage. Brokers do not describe the settings of a
// topic without znodes, but a replica that has not restarted still shows its remote records.
func (r *Restore) tiered(ctx context.Context, p *plan, inSnapshot bool) (bool, error) {
	decided := r.Settings.Tiered
	for _, id := range slices.Sorted(maps.Keys(p.views)) {
		if p.views[id].untiered && decided != nil && *decided {
			return false, refuse("broker %d lacks %s=true, and would not start again; leave out --tiered-storage", id, zkmeta.TieredSystem)
		}
	}
	if decided != nil {
		return *decided, nil
	}
	possible, answered := false, map[int32]bool{}
	for _, v := range p.views {
		if v.untiered {
			continue
		}
		possible = true
		if inSnapshot { // a cluster on ZooKeeper cannot turn it off for a topic
			return true, nil
		}
		if found, err := r.remoteRecords(ctx, v, len(p.partitions), answered); found || err != nil {
			return found, err
		}
	}
	if possible && len(answered) < len(p.partitions) {
		return false, refuse("the brokers may have tiered storage, and some partitions of %s have no running replica that shows whether it is used. "+
			"Add --tiered-storage on if the topic had %s=true, or else --tiered-storage off", r.Topic, kafka.RemoteStorage)
	}
	return false, nil
}

// remoteRecords reports whether a broker knows of records in the remote tier, and adds the
// partitions for which it can tell to answered.
func (r *Restore) remoteRecords(ctx context.Context, v *view, partitions int, answered map[int32]bool) (bool, error) {
	anyEpoch, offsets := slices.Repeat([]int32{-1}, partitions), map[int64]map[int32]int64{}
	// The log's start is read last, so that retention between the requests cannot look like a remote tier.
	for _, which := range []int64{latestTiered, earliestLocal, earliest} {
		offsets[which] = map[int32]int64{}
		answers, err := r.listOffsets(ctx, v.address, asDebugger, which, anyEpoch)
		if err != nil {
			return false, err
		}
		for n, a := range answers {
			if kafka.ErrorCode(a.ErrorCode) == kafka.NoError {
				offsets[which][n] = a.Offset
			}
		}
	}
	for n, start := range offsets[earliest] {
		local, ok := offsets[earliestLocal][n]
		if last, known := offsets[latestTiered][n]; local > start || known && last >= 0 {
			return true, nil
		}
		if ok {
			answered[n] = true
		}
	}
	return false, nil
}
