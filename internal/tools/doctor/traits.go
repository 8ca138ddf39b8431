package doctor

// traits say how the judge and the headline treat the findings of a rule. Each rule's row has them.
type traits uint16

const noTraits traits = 0

const (
	// precedesElections marks damage that a running Kafka controller survives, but that the next one fails on or makes
	// worse, and deletions that the next one would carry out. No step elects a controller before these are dealt with.
	// Ask check.precedesElections, which also knows the three conditional forms. Give a rule at most one of these four.
	precedesElections traits = 1 << iota
	// precedesElectionsIfUnreadable applies to an error about a znode that could not be read, which may hide such damage.
	precedesElectionsIfUnreadable
	// precedesElectionsIfAssigning applies if the finding's own step writes an assignment. Otherwise another step has the
	// repair, or there are no commands. For example, a new controller makes the brokers forget a vanished topic, so the
	// commands that restore it come first.
	precedesElectionsIfAssigning
	// precedesElectionsIfError applies to an error about any znode but /controller, which the election itself replaces.
	precedesElectionsIfError

	// holdsUpDeletions marks findings about a broker for which a deletion may be waiting, so that a new controller would not help.
	holdsUpDeletions
	// healsAfterStart marks what a healthy cluster can have just after a start. The first advice is then to wait.
	healsAfterStart
	// showsLostZnodes marks proof that ZooKeeper has lost writes. Remedies that trust the znodes are then dropped.
	showsLostZnodes
	// mayFollowRestore marks symptoms that can be all that is left to see of a restored backup, once a broker has died.
	mayFollowRestore
	// endsMigration marks findings whose remedies may write to ZooKeeper although a KRaft controller is in charge.
	endsMigration
	// mayAwaitMetadata marks findings that a broker causes while it waits for its first metadata. In dual write, that may be an outage.
	mayAwaitMetadata
	// leavesLeadersAlone marks errors beside which the headline may still say that every partition has a leader.
	leavesLeadersAlone
)

func (r *rule) has(t traits) bool { return r.traits&t != 0 }
