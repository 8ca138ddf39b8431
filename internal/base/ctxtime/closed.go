package ctxtime

import "context"

// UntilClosed returns a context that also ends, with the given cause, when the channel is closed. The caller must
// call the returned function.
func UntilClosed(ctx context.Context, closed <-chan struct{}, cause error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-closed:
			cancel(cause)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}
