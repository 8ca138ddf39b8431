package zkstore

import (
	"context"
	"time"
)

// SetCloseTimeout replaces the time limit of Close, for tests that must not reach it.
func (s *Session) SetCloseTimeout(d time.Duration) { s.closeTimeout = d }

// BulkTicket is the first step of an attempt to open the bulk connection.
func (s *Session) BulkTicket(ctx context.Context) error {
	_, err := s.bulk.ticket(ctx, s.opt.Servers[0])
	return err
}
