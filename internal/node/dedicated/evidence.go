package dedicated

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// evidence is what a broker's answer shows about its link to ZooKeeper. A higher value shows more.
type evidence int

const (
	noEvidence evidence = iota // an error that may be the broker's own trouble with ZooKeeper, such as a failed login
	denied                     // its ACLs refuse the request
	unable                     // it lacks the request or the topics
	readZooKeeper
)

// witnessGroup is the consumer group whose offset a broker is asked to read.
const witnessGroup = "zkcontroller"

func evidenceOf(code kafka.ErrorCode) evidence {
	switch code {
	case kafka.NoError:
		return readZooKeeper
	case kafka.TopicAuthorizationFailed, kafka.ClusterAuthorizationFailed, apierror.GroupAuthorizationFailed:
		return denied
	case kafka.UnknownTopicOrPartition, kafka.InvalidTopicException, kafka.InvalidRequest, kafka.UnsupportedVersion:
		return unable
	}
	return noEvidence
}

// askForEvidence sends the best request that the broker serves. An error is one of the connection.
func (l *link) askForEvidence(ctx context.Context, about []kafka.TopicPartition) (evidence, error) {
	_, fetches := l.offered[int16(kmsg.OffsetFetch)]
	switch describes, ok := l.offered[int16(kmsg.DescribeConfigs)]; {
	case ok:
		return l.describeTopics(ctx, min(describes.Max, 2), about)
	case fetches || l.offered == nil:
		return l.fetchOffset(ctx, about[0])
	}
	if _, err := l.conn.APIVersions(ctx); err != nil {
		return noEvidence, err
	}
	return unable, nil
}

// describeTopics makes a broker read the settings of the topics, until that works for one. Each is a request of its
// own, so that the usual question costs the broker one read.
func (l *link) describeTopics(ctx context.Context, version int16, about []kafka.TopicPartition) (evidence, error) {
	weakest := unable
	var failed kafka.TopicPartition
	for _, tp := range about {
		_, err := describe(ctx, l.conn, version, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: tp.Topic, ConfigNames: []string{"cleanup.policy"}})
		if err == nil {
			return readZooKeeper, nil
		}
		code, refused := errors.AsType[kafka.ErrorCode](err)
		if !refused {
			return noEvidence, err
		}
		weakest = min(weakest, evidenceOf(code))
		if evidenceOf(code) == noEvidence {
			failed = tp
		}
	}
	if weakest != noEvidence {
		return weakest, nil
	}
	// The settings may be invalid, and there may be no other topic. Only a success outweighs the error.
	if said, err := l.fetchOffset(ctx, failed); said == readZooKeeper || err != nil {
		return said, err
	}
	return noEvidence, nil
}

// fetchOffset uses version 0 of OffsetFetch, which reads the offset from a znode.
func (l *link) fetchOffset(ctx context.Context, tp kafka.TopicPartition) (evidence, error) {
	req := &kmsg.OffsetFetchRequest{Group: witnessGroup, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: tp.Topic, Partitions: []int32{tp.Partition}}}}
	resp, err := req.RequestWith(ctx, l.conn)
	if err != nil {
		return noEvidence, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return unable, nil
	}
	code := kafka.ErrorCode(resp.Topics[0].Partitions[0].ErrorCode)
	if code == kafka.UnknownTopicOrPartition { // also the answer if the group has no offset
		return readZooKeeper, nil
	}
	return evidenceOf(code), nil
}
