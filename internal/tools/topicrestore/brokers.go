package topicrestore

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The replica ids of ListOffsets: only a leader answers a consumer, but any running replica a debugger.
const (
	asConsumer = -1
	asDebugger = -2
)

// The timestamps with which ListOffsets asks for a log's bounds.
const (
	earliest      = -2
	earliestLocal = -4
	latestTiered  = -5
)

// listOffsetsSince has the first version that knows a timestamp. Earlier ones take it for a time.
var listOffsetsSince = map[int64]int16{earliestLocal: 8, latestTiered: 9}

const rebuild = `stop all brokers and use "recover scan" and "recover build", which compare the logs`

// partition is what will be written for one partition.
type partition struct {
	replicas       []kafka.BrokerID
	leader         kafka.BrokerID
	epoch, version int32
}

// view is what one broker knows of the topic.
type view struct {
	address        string
	untiered       bool // it is known to have no tiered storage
	steady         bool // it has been registered since the snapshot, so the controller has sent it every change
	metadata       map[int32]kmsg.MetadataResponseTopicPartition
	logs           map[int32]bool
	leads, follows map[int32]kafka.ErrorCode // its answers to a consumer and a debugger, for the latest epoch
}

type views map[kafka.BrokerID]*view

func (r *Restore) request(ctx context.Context, address string, req kmsg.Request) (kmsg.Response, error) {
	client, err := clusteradmin.NewClient(address, r.Probe.Timeout, r.Probe.Config)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	resp, err := client.SeedBrokers()[0].Request(ctx, req)
	if err != nil {
		return nil, errkind.Unreachable.Errorf("ask the broker at %s: %w", address, err)
	}
	return resp, nil
}

// atEpochs asks a broker whether it runs each partition at the given leader epoch.
func (r *Restore) atEpochs(ctx context.Context, address string, replicaID int32, epochs []int32) (map[int32]kafka.ErrorCode, error) {
	answers, err := r.listOffsets(ctx, address, replicaID, earliest, epochs)
	codes := map[int32]kafka.ErrorCode{}
	for n, a := range answers {
		codes[n] = kafka.ErrorCode(a.ErrorCode)
	}
	return codes, err
}

// listOffsets returns a broker's answer for each partition, or none if it is too old for the timestamp.
func (r *Restore) listOffsets(ctx context.Context, address string, replicaID int32, timestamp int64, epochs []int32) (map[int32]kmsg.ListOffsetsResponseTopicPartition, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.Topics = replicaID, []kmsg.ListOffsetsRequestTopic{{Topic: r.Topic}}
	for n, epoch := range epochs {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: int32(n), CurrentLeaderEpoch: epoch, Timestamp: timestamp})
	}
	resp, err := r.request(ctx, address, req)
	if err != nil || resp.GetVersion() < listOffsetsSince[timestamp] {
		return nil, err
	}
	answers := map[int32]kmsg.ListOffsetsResponseTopicPartition{}
	for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
		for _, p := range t.Partitions {
			answers[p.Partition] = p
		}
	}
	if len(answers) != len(epochs) {
		return nil, fmt.Errorf("the broker at %s answered for %d of %d partitions", address, len(answers), len(epochs))
	}
	return answers, nil
}

// askBrokers returns the views of all registered brokers, and the latest leader epoch of each partition.
func (r *Restore) askBrokers(ctx context.Context, live *zkmeta.Cluster, old *zkmeta.Topic) (all views, epochs []int32, _ error) {
	all, latest, count, logs := views{}, map[int32]int32{}, int32(len(old.Partitions)), 0
	for _, b := range r.Probe.Ask(ctx, live, brokermeta.LogDirs|brokermeta.Settings).Brokers {
		if b.Err != nil {
			return nil, nil, refuse("broker %d is registered and may lead, but cannot be asked: %v. If it has stopped, wait until its session ends; if it needs a login, give --command-config", b.ID, b.Err)
		}
		was, is := r.Snapshot.Broker(b.ID), live.Broker(b.ID)
		v := &view{address: b.Address, steady: was != nil && is != nil && was.Stat.Czxid == is.Stat.Czxid,
			metadata: map[int32]kmsg.MetadataResponseTopicPartition{}, logs: map[int32]bool{}}
		tiered, _ := kafka.ParseBool(b.Settings.Value[zkmeta.TieredSystem].Value)
		v.untiered = b.Settings.Known && !tiered || b.Release.Less(kafka.ProtocolVersion{Major: 3, Minor: 5})
		all[b.ID] = v
		for _, log := range b.Replicas() {
			if log.Topic == r.Topic {
				v.logs[log.Partition], count, logs = true, max(count, log.Partition+1), logs+1
			}
		}
		resp, err := r.request(ctx, b.Address, kmsg.NewPtrMetadataRequest()) // to name the topic could create it
		if err != nil {
			return nil, nil, err
		}
		if resp.GetVersion() < 7 {
			return nil, nil, refuse("broker %d is older than Kafka 2.1 and does not report leader epochs; %s", b.ID, rebuild)
		}
		for _, t := range resp.(*kmsg.MetadataResponse).Topics {
			if t.Topic == nil || *t.Topic != r.Topic {
				continue
			}
			if id := kafka.TopicID(t.TopicID); !id.IsZero() && id != old.Payload.ID {
				return nil, nil, refuse("broker %d knows %s by the id %v, but the snapshot by %v; use a snapshot from after the topic was created again", b.ID, r.Topic, id, old.Payload.ID)
			}
			for _, p := range t.Partitions {
				v.metadata[p.Partition], latest[p.Partition], count = p, max(latest[p.Partition], p.LeaderEpoch), max(count, p.Partition+1)
			}
		}
	}
	if len(latest) == 0 && logs == 0 {
		return nil, nil, refuse("no running broker shows %s or a log of it. If Kafka has deleted the topic, its records are gone, and this command cannot bring them back. "+
			"Otherwise start its brokers, or give --command-config for a user who may describe the topic and the cluster", r.Topic)
	}
	for n := range count {
		epoch, ok := latest[n]
		if !ok {
			return nil, nil, refuse("no running broker remembers who led %s-%d, as after a restart of all; %s", r.Topic, n, rebuild)
		}
		epochs = append(epochs, epoch)
	}
	for _, v := range all {
		var err error
		if v.leads, err = r.atEpochs(ctx, v.address, asConsumer, epochs); err != nil {
			return nil, nil, err
		}
		if v.follows, err = r.atEpochs(ctx, v.address, asDebugger, epochs); err != nil {
			return nil, nil, err
		}
	}
	return all, epochs, nil
}

// choose returns the replicas of partition n, and one of them that has every acknowledged record.
// promptISR says that the controller makes all ISR changes, so that the brokers' metadata does not lag.
func (all views) choose(n, epoch int32, promptISR bool) (p partition, _ error) {
	inISR, informed, witness := map[kafka.BrokerID]int{}, 0, false
	for id, v := range all {
		if v.follows[n] == kafka.FencedLeaderEpoch {
			return p, fmt.Errorf("broker %d has a later leader epoch than any metadata", id)
		}
		if m, ok := v.metadata[n]; ok && m.LeaderEpoch == epoch {
			p.replicas = slicesx.Map(m.Replicas, func(id int32) kafka.BrokerID { return kafka.BrokerID(id) })
			informed, witness = informed+1, witness || v.steady
			for _, id := range m.ISR {
				inISR[kafka.BrokerID(id)]++
			}
		}
	}
	running := func(id kafka.BrokerID) bool { return all[id] != nil && all[id].follows[n] == kafka.NoError }
	isr := slicesx.Filter(p.replicas, func(id kafka.BrokerID) bool { return inISR[id] > 0 })
	// A broker that lost its session may have missed an election. The winner would be one of its ISR.
	if gone := slicesx.Filter(isr, func(id kafka.BrokerID) bool { return !running(id) }); !witness && len(gone) > 0 {
		return p, fmt.Errorf("all brokers that remember it have registered since the snapshot, and may have missed an election of %s", humanize.Brokers(gone))
	}
	for _, safe := range []func(kafka.BrokerID) bool{
		func(id kafka.BrokerID) bool { return running(id) && all[id].leads[n] == kafka.NoError },
		func(id kafka.BrokerID) bool { return running(id) && promptISR && inISR[id] == informed },
		// The last in-sync replica leads again after its restart, as it would in Kafka.
		func(id kafka.BrokerID) bool { return len(isr) == 1 && all[id] != nil && all[id].logs[n] },
	} {
		if i := slices.IndexFunc(isr, safe); i >= 0 {
			p.leader = isr[i]
			return p, nil
		}
	}
	if len(isr) == 1 && all[isr[0]] == nil {
		return p, fmt.Errorf("its only in-sync replica is on broker %d, which is down. Start that broker and try again", isr[0])
	}
	return p, fmt.Errorf("its leader has stopped or restarted, and no running replica is known to be in sync (the ISR was %v)", isr)
}
