package brokers

// groupsMarked tells the group coordinator of a marker that was appended to p.
func (b *Broker) groupsMarked(p *partition, producerID int64, commit bool) {}
