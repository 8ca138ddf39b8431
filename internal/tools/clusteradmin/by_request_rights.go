package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// neededOperation is the ACL operation that each request of the tools needs.
var neededOperation = map[kmsg.Key]string{
	kmsg.Metadata: "Describe", kmsg.DescribeLogDirs: "Describe", kmsg.ListPartitionReassignments: "Describe",
	kmsg.CreateTopics: "Create", kmsg.DeleteTopics: "Delete",
	kmsg.CreatePartitions: "Alter", kmsg.AlterPartitionAssignments: "Alter", kmsg.ElectLeaders: "Alter", kmsg.AlterReplicaLogDirs: "Alter",
	kmsg.DescribeConfigs: "DescribeConfigs", kmsg.IncrementalAlterConfigs: "AlterConfigs",
}

// NotAuthorized reports whether a broker's ACLs caused err.
func NotAuthorized(err error) bool {
	return errors.Is(err, kafka.TopicAuthorizationFailed) || errors.Is(err, kafka.ClusterAuthorizationFailed)
}

// answerError is like responseError, but replaces the broker's message about a missing
// right, which does not name it.
func answerError(resp kmsg.Response, code int16, message *string) error {
	e, resource := kafka.ErrorCode(code), "topic"
	if !NotAuthorized(e) {
		return responseError(code, message)
	}
	if e == kafka.ClusterAuthorizationFailed {
		resource = "cluster"
	}
	return fmt.Errorf("not authorized (%w); the user needs an ACL that allows %s on the %s", e, neededOperation[kmsg.Key(resp.Key())], resource)
}

// hiddenTopics returns an error that satisfies NotAuthorized if ACLs keep topics out of
// the list of all topics, or if the user may not find that out. Brokers omit such topics
// silently, but show them in their log directories. If no broker answers, it returns nil.
func (a ByRequest) hiddenTopics(ctx context.Context) error {
	names, err := a.topicsWithLogs(ctx)
	if NotAuthorized(err) {
		return fmt.Errorf("topics may be missing: %w", err)
	}
	if len(names) == 0 {
		return nil
	}
	resp, err := a.metadata(ctx, names, false)
	if err != nil {
		return err
	}
	hidden := slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool { return !NotAuthorized(kafka.ErrorCode(t.ErrorCode)) })
	if len(hidden) == 0 {
		return nil
	}
	return fmt.Errorf("%s missing: %w", humanize.Counted(len(hidden), "topic"), answerError(resp, hidden[0].ErrorCode, nil))
}

// topicsWithLogs returns the topics in the brokers' log directories. A dead broker does not use up the time.
func (a ByRequest) topicsWithLogs(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, min(a.Timeout/4, 10*time.Second))
	defer cancel()
	sizes, err := a.logSizes(ctx)
	return TopicsOf(slices.Collect(maps.Keys(sizes))), err
}

// HiddenTopics is hiddenTopics for any admin. Kafka's ACLs do not apply to znodes.
func HiddenTopics(ctx context.Context, admin Reader) error {
	if a, ok := admin.(ByRequest); ok {
		return a.hiddenTopics(ctx)
	}
	return nil
}
