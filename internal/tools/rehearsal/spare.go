package rehearsal

// spareReplicas returns how many of that many replicas can stop while p still takes writes with acks=all.
func (r *rehearsal) spareReplicas(p *partition, replicas int) int {
	least, _ := r.minISR(p)
	return replicas - max(1, least)
}

// checkSpare warns of a change that takes the last spare replica from p, which had spareBefore. That does no harm now,
// but does at every later restart. A partition with even fewer replicas is reported as under-min-isr.
func (r *rehearsal) checkSpare(p *partition, spareBefore int) {
	const name = "no-spare-replica"
	replicas := len(p.now.Target())
	if spareBefore <= 0 || r.spareReplicas(p, replicas) != 0 {
		return
	}
	if replicas == 1 {
		r.warn(name, p.String(), "one replica would be left, so every restart of its broker would take the partition offline", "keep at least two replicas")
		return
	}
	r.warn(name, p.String(), minISRKey+" would equal the number of replicas, so writes with acks=all would fail whenever one of their brokers restarts",
		"keep more replicas than "+minISRKey)
}
