package rehearsal

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	// promptWrite is the time in which a change should reach ZooKeeper.
	promptWrite   = 5 * time.Second
	requestMillis = int32(longSession / time.Millisecond)
)

// edit is a request to the KRaft controller, and the znode that it changes.
type edit struct {
	what    string
	path    string
	request kmsg.Request
}

// change makes and then removes a topic and a user, and compares after each half.
func (t *Trial) change(ctx context.Context) (string, error) {
	name := "zkcontroller-rehearsal-" + randomText(8)
	var replicas []int32
	for _, b := range t.cluster.Brokers[:min(2, len(t.cluster.Brokers))] {
		replicas = append(replicas, int32(b.ID))
	}
	var slowest time.Duration
	count := 0
	for _, edits := range [][]edit{additions(name, replicas), removals(name)} {
		for _, e := range edits {
			began := time.Now()
			if err := t.apply(ctx, e); err != nil {
				return "", err
			}
			slowest, count = max(slowest, time.Since(began)), count+1
		}
		if err := t.compareWithLog(ctx); err != nil {
			return "", err
		}
	}
	if slowest > promptWrite {
		t.report.add("slow-write", report.Warning, fmt.Sprintf("a change took %.1f s to reach ZooKeeper", slowest.Seconds()),
			"rehearse on an idle machine, or with a larger --heap", zkpaths.Migration)
	}
	return fmt.Sprintf("%d changes, each in ZooKeeper within %.1f s; equal", count, slowest.Seconds()+0.05), nil
}

// apply sends the request and waits for its znode to change.
func (t *Trial) apply(ctx context.Context, e edit) error {
	was := t.zk.data(e.path)
	response, err := t.channel.Ask(ctx, e.request, 0, e.request.MaxVersion())
	if err != nil {
		// A connection breaks before the end of its process is known.
		return cmp.Or(t.awaitNextOffset(ctx), fmt.Errorf("%s: %w", e.what, err))
	}
	if code, message := outcome(response); code != 0 {
		return &setback{name: "change-refused", brief: "a change was refused", remedy: lookAtLog,
			says: fmt.Sprintf("the KRaft controller refused to %s: %v %s", e.what, kafka.ErrorCode(code), *cmp.Or(message, new("")))}
	}
	return t.awaitWrite(ctx, e.what+" in ZooKeeper", func() bool { return !bytes.Equal(t.zk.data(e.path), was) })
}

func additions(name string, replicas []int32) []edit {
	edits := []edit{
		{"create a topic", zkpaths.TopicPath(name), &kmsg.CreateTopicsRequest{TimeoutMillis: requestMillis,
			Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: -1, ReplicationFactor: -1,
				ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}}}}},
		{"configure a topic", zkpaths.TopicConfigPath(name), &kmsg.IncrementalAlterConfigsRequest{
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "segment.ms", Value: new("3600000")}}}}}},
		{"set a quota", userPath(name), quotaRequest(name, false)},
		{"set a SCRAM credential", userPath(name), &kmsg.AlterUserSCRAMCredentialsRequest{
			Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: name, Mechanism: 1, Iterations: 4096,
				Salt: []byte(randomText(16)), SaltedPassword: []byte(randomText(32))}}}},
	}
	if len(replicas) == 1 {
		return edits
	}
	// A move to a replica that is in sync ends without a broker's help.
	return append(edits, edit{"move a partition", zkpaths.TopicPath(name), &kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: requestMillis,
		Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: name,
			Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas[1:]}}}}}})
}

func removals(name string) []edit {
	return []edit{
		{"delete a SCRAM credential", userPath(name), &kmsg.AlterUserSCRAMCredentialsRequest{
			Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: name, Mechanism: 1}}}},
		{"delete a quota", userPath(name), quotaRequest(name, true)},
		{"delete a topic", zkpaths.TopicPath(name), &kmsg.DeleteTopicsRequest{TimeoutMillis: requestMillis,
			Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}}},
	}
}

func userPath(name string) string { return zkpaths.ConfigUsers + "/" + name }

func quotaRequest(user string, remove bool) kmsg.Request {
	return &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1024, Remove: remove}}}}}
}

// outcome returns the error in the response to an edit.
func outcome(response kmsg.Response) (code int16, message *string) {
	switch r := response.(type) {
	case *kmsg.CreateTopicsResponse:
		return first(r.Topics).ErrorCode, first(r.Topics).ErrorMessage
	case *kmsg.DeleteTopicsResponse:
		return first(r.Topics).ErrorCode, first(r.Topics).ErrorMessage
	case *kmsg.IncrementalAlterConfigsResponse:
		return first(r.Resources).ErrorCode, first(r.Resources).ErrorMessage
	case *kmsg.AlterClientQuotasResponse:
		return first(r.Entries).ErrorCode, first(r.Entries).ErrorMessage
	case *kmsg.AlterUserSCRAMCredentialsResponse:
		return first(r.Results).ErrorCode, first(r.Results).ErrorMessage
	case *kmsg.AlterPartitionAssignmentsResponse:
		p := first(first(r.Topics).Partitions)
		return cmp.Or(r.ErrorCode, p.ErrorCode), cmp.Or(r.ErrorMessage, p.ErrorMessage)
	}
	return 0, nil
}

// first returns the first element, or the zero value.
func first[T any](list []T) (v T) {
	if len(list) > 0 {
		v = list[0]
	}
	return v
}
