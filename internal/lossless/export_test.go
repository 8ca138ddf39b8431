package lossless

import "context"

// WhyUnhealthy runs the recovery check on the topic of a scene.
func WhyUnhealthy(ctx context.Context, s Scene, partitions int32) string {
	r := &round{o: Options{Topic: s.Topic, Partitions: partitions}, admin: s.Admin}
	return r.whyUnhealthy(ctx)
}
