package testhook

import "context"

type unguardedKey struct{}

// WithoutGuards makes a controller that runs under the returned context reassign as Kafka's does, which
// also removes the last in-sync replica (docs/spec/differences.md). Advice must be safe under both.
func WithoutGuards(ctx context.Context) context.Context {
	return context.WithValue(ctx, unguardedKey{}, true)
}

// Unguarded reports whether ctx comes from WithoutGuards.
func Unguarded(ctx context.Context) bool { return ctx.Value(unguardedKey{}) != nil }
