package metadatalog

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// replay builds a Log from records.
type replay struct {
	Log
	topicNames  map[uuid]string
	acls        map[uuid]aclRecord
	unknown     map[string]bool
	transaction []Record // the open one, from its first marker on
}

func newReplay() *replay {
	return &replay{
		Log:        Log{Image: newImage(), Offset: -1, CopyOffset: -1, Records: map[string]int{}, Copied: map[string]int{}},
		topicNames: map[uuid]string{}, acls: map[uuid]aclRecord{}, unknown: map[string]bool{},
	}
}

func (r *replay) result() *Log {
	for _, acl := range r.acls {
		r.Image.addACL(acl)
	}
	r.Unknown = slices.Sorted(maps.Keys(r.unknown))
	return new(r.Log)
}

// add applies a record, or holds it back until its transaction ends.
func (r *replay) add(record Record) error {
	open := r.transaction != nil
	switch record.Data.(type) {
	case beginRecord:
		if open {
			return errors.New("a transaction begins inside another")
		}
	case endRecord, abortRecord:
		if !open {
			return r.inconsistent(fmt.Errorf("%s outside a transaction", record.Type))
		}
		records := append(r.transaction, record)
		r.transaction = nil
		if _, aborted := record.Data.(abortRecord); aborted {
			return nil
		}
		return r.commit(records)
	default:
		if !open {
			return r.apply(record)
		}
	}
	r.transaction = append(r.transaction, record)
	return nil
}

func (r *replay) commit(records []Record) error {
	before := r.State
	for _, record := range records {
		if err := r.apply(record); err != nil {
			return fmt.Errorf("in the transaction, at offset %d: %w", record.Offset, err)
		}
	}
	if before == Migration || r.State != Migration {
		return nil
	}
	r.CopyOffset = records[len(records)-1].Offset
	for _, record := range records {
		switch record.Data.(type) {
		case nil, beginRecord, endRecord, migrationRecord:
		default:
			r.Copied[record.Type]++
		}
	}
	return nil
}

// inconsistent returns err, unless a record that could not be read may explain it.
func (r *replay) inconsistent(err error) error {
	if len(r.unknown) > 0 {
		return nil
	}
	return err
}

func (r *replay) apply(record Record) error {
	if record.Unknown {
		r.unknown[fmt.Sprintf("%s version %d", record.Type, record.Version)] = true
		return nil
	}
	r.Records[record.Type]++
	im := r.Image
	switch d := record.Data.(type) {
	case topicRecord:
		if name, taken := r.topicNames[d.TopicID]; taken {
			delete(im.topics, name)
		}
		r.topicNames[d.TopicID] = d.Name
		im.topics[d.Name] = &topic{id: d.TopicID, partitions: map[int32]*partition{}}
	case removeTopicRecord:
		return r.withTopic(d.TopicID, func(*topic) error {
			name := r.topicNames[d.TopicID]
			delete(r.topicNames, d.TopicID)
			delete(im.topics, name)
			delete(im.entities, aboutConfig(topicResource, name))
			return nil
		})
	case partitionRecord:
		return r.withTopic(d.TopicID, d.applyTo)
	case partitionChangeRecord:
		return r.withTopic(d.TopicID, d.applyTo)
	case configRecord:
		im.setConfig(d)
	case quotaRecord:
		im.setQuota(d)
	case scramRecord:
		im.setSCRAM(d)
	case removeSCRAMRecord:
		delete(im.entities, aboutSCRAM(d.Name, d.Mechanism))
	case tokenRecord:
		im.setToken(d)
	case removeTokenRecord:
		delete(im.entities, aboutToken(d.TokenID))
	case aclRecord:
		r.acls[d.ID] = d
	case removeACLRecord:
		delete(r.acls, d.ID)
	case producerIDsRecord:
		im.setNextProducerID(d.NextProducerID)
	case migrationRecord:
		r.State = d.ZKMigrationState
	case featureRecord:
		if d.Name == "metadata.version" {
			r.MetadataVersion = d.FeatureLevel
		}
	}
	return nil
}

func (r *replay) withTopic(id uuid, change func(*topic) error) error {
	t := r.Image.topics[r.topicNames[id]]
	if t == nil || t.id != id {
		return r.inconsistent(fmt.Errorf("no topic has the id %s", id))
	}
	return r.inconsistent(change(t))
}

func (r partitionRecord) applyTo(t *topic) error {
	t.partitions[r.PartitionID] = &partition{replicas: r.Replicas, adding: r.AddingReplicas, removing: r.RemovingReplicas,
		hasState: true, leader: r.Leader, leaderEpoch: r.LeaderEpoch, isr: r.ISR, recovery: r.LeaderRecoveryState}
	return nil
}

func (r partitionChangeRecord) applyTo(t *topic) error {
	p := t.partitions[r.PartitionID]
	if p == nil {
		return fmt.Errorf("topic %s has no partition %d", t.id, r.PartitionID)
	}
	change := func(list *brokers, to brokers) {
		if to != nil {
			*list = to
		}
	}
	change(&p.replicas, r.Replicas)
	change(&p.adding, r.AddingReplicas)
	change(&p.removing, r.RemovingReplicas)
	change(&p.isr, r.ISR)
	if r.Leader != nil { // naming the same leader also starts an epoch
		p.leader = *r.Leader
		p.leaderEpoch++
	}
	if r.LeaderRecoveryState != nil {
		p.recovery = *r.LeaderRecoveryState
	}
	return nil
}
