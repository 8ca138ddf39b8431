package acked

// Reset makes the Ledger as New returned it. The brokers that hold its Accounts must have ended.
func (l *Ledger) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.open)
	clear(l.latest)
	clear(l.named)
	clear(l.begun)
	l.closed, l.unreported = nil, nil
	l.ranges, l.doubt = 0, ""
}
