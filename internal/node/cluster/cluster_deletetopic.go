package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteTopic deletes a topic through the controller. On success no live broker knows it, unless a
// client has had it created again.
func (in Inside) DeleteTopic(ctx context.Context, name string) error {
	partitions, err := in.Partitions(name)
	if err != nil {
		return err
	}
	for _, e := range in.brokers.nodes() {
		id := e.node.ID()
		impaired, err := e.node.Impaired(ctx)
		if err != nil {
			return err
		}
		for _, p := range partitions {
			if (impaired.Control || e.isDown()) && slices.Contains(p.Replicas, id) {
				return notNow("the deletion of topic %s would wait for broker %d, which has a replica and does not answer the controller; end its faults first", name, id)
			}
		}
	}
	NoteFault(in.Cluster, "topic "+name+" is being deleted")
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version, req.TopicNames, req.TimeoutMillis = 5, []string{name}, int32(createTimeout.Milliseconds())
	err = in.toController().ask(ctx, req, func(answer kmsg.Response) error {
		for _, t := range answer.(*kmsg.DeleteTopicsResponse).Topics {
			return answerError(t.ErrorCode, t.ErrorMessage)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("delete topic %s: %w", name, err)
	}
	return in.AwaitMetadata(ctx)
}
