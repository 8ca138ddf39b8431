package durability

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Hanging is the check for transactions that have not ended.
var Hanging = hanging

// ReadingUncommitted returns o with readers that do not skip aborted records.
func ReadingUncommitted(o CopyOptions) CopyOptions {
	o.isolation = new(kgo.ReadUncommitted())
	return o
}

// WhyUnhealthy runs the recovery check on the topic of a scene.
func WhyUnhealthy(ctx context.Context, s Scene, partitions int32) string {
	r := &round{o: Options{Topic: s.Topic, Partitions: partitions}, admin: s.Admin}
	return r.whyUnhealthy(ctx)
}
