package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// DeleteTopic deletes a topic through the controller. On success no live broker knows it, unless a
// client has had it created again.
func (c *Cluster) DeleteTopic(ctx context.Context, name string) error {
	partitions, err := c.Partitions(name)
	if err != nil {
		return err
	}
	for _, e := range c.Brokers.All() {
		id := e.Node.ID()
		impaired, err := e.Node.Impaired(ctx)
		if err != nil {
			return err
		}
		for _, p := range partitions {
			if (impaired.Control || e.IsDown()) && slices.Contains(p.Replicas, id) {
				return errkind.NotNow("the deletion of topic %s would wait for broker %d, which has a replica and does not answer the controller; end its faults first", name, id)
			}
		}
	}
	c.NoteFault("topic " + name + " is being deleted")
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version, req.TopicNames, req.TimeoutMillis = 5, []string{name}, int32(createTimeout.Milliseconds())
	err = c.toController().ask(ctx, req, func(answer kmsg.Response) error {
		for _, t := range answer.(*kmsg.DeleteTopicsResponse).Topics {
			return AnswerError(t.ErrorCode, t.ErrorMessage)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("delete topic %s: %w", name, err)
	}
	c.endHolds(func(h *hold) bool { return h.tp.Topic == name })
	return c.AwaitMetadata(ctx)
}
