package actions

// A reader may begin with any story, so each explains its terms itself.
const (
	aboutReplicas = "Kafka keeps records (messages) in logs called partitions, and copies each to several brokers (servers). Each copy is a replica. " +
		"One replica, the leader, takes the writes; the others, the followers, copy from it.\n" +
		"The ISR (in-sync replicas) is the leader and the followers that keep up. If the leader dies, only a member of the ISR may take over."
	aboutOffsets    = "\nThe high watermark is how many records every member of the ISR has. Readers get only those, so whoever takes over has all that they have seen."
	aboutController = "One broker is also the controller: it decides who leads, and keeps its decisions in ZooKeeper, in small files called znodes."

	onThree      = "\nWe create a topic (a named set of partitions), {topic}, with one partition on three brokers."
	lookLeader   = "In the table, broker {a} is the Leader ★, and brokers {b} and {c} are In sync."
	lookBars     = "The numbers count each replica's records, and rise together. A full bar has as many as the leader, and the tick on it is the high watermark."
	awaitLeader  = "the controller elects a leader and tells the brokers"
	awaitRecords = "the first records reach all replicas"
)

func scripts() []script {
	return []script{laggingFollower(), leaderDies(), belowMinISR(), reassignment(), deletion(), controllerFailover()}
}

func createOnThree(minISR int) func(stage) []*Plan {
	return func(s stage) []*Plan { return []*Plan{s.create(minISR, s.a, s.b, s.c)} }
}

func startLoad(acks string) func(stage) []*Plan {
	return func(s stage) []*Plan { return []*Plan{s.load(acks)} }
}

func laggingFollower() script {
	return script{name: "lagging-follower", topic: "isr", title: "A follower falls behind",
		teaches: "What the in-sync replicas (ISR) are, and how a slow copy leaves them and returns.",
		recap: "The ISR is the leader and the followers that have caught up lately. Readers see only what all of them have, so any of them can take over. " +
			"A follower that stays behind for too long is dropped, and is taken back when it has caught up.",
		steps: []scriptStep{{
			title: "Three copies of one partition", text: aboutReplicas + onThree,
			look: lookLeader, waiting: awaitLeader, plans: createOnThree(1), condition: seeCreated,
		}, {
			title: "Records arrive", text: "A producer (a program that writes) sends the leader 20 records a second." + aboutOffsets,
			look: lookBars, waiting: awaitRecords, plans: startLoad("1"), condition: seeWritten,
		}, {
			title: "Broker {b} stops copying",
			text: "We pause broker {b}, for this partition only. While it is in the ISR, the high watermark cannot pass it, so readers get nothing new.\n" +
				"Time decides, not the number of records: a follower that has not caught up for {lag time} is removed from the ISR.",
			look:    "The number of broker {b} stands still, and so does the high watermark. Then its cell turns Out of sync and the high watermark jumps ahead.",
			waiting: "{lag}", plans: func(s stage) []*Plan { return []*Plan{s.fault("pause", s.b)} }, condition: seeDropped,
		}, {
			title: "Broker {b} catches up",
			text:  "We let broker {b} copy again. When its log reaches the high watermark, the leader takes it back into the ISR.",
			look:  "Its number has caught up, and its cell is In sync again.", waiting: "broker {b} copies what it missed",
			plans: func(s stage) []*Plan { return []*Plan{s.fault("resume", s.b)} }, condition: seeAllBack,
		}}}
}

func leaderDies() script {
	return script{name: "leader-dies", topic: "leader", title: "A leader dies",
		teaches: "How a new leader is chosen, and why no acknowledged record is lost.",
		recap:   "A new leader comes from the ISR, so it has every acknowledged record. The old one returns as a follower.",
		steps: []scriptStep{{
			title: "Three copies of one partition",
			text:  aboutReplicas + onThree + " The leader epoch counts the changes of leadership; it starts at 0.",
			look:  lookLeader, waiting: awaitLeader, plans: createOnThree(1), condition: seeCreated,
		}, {
			title: "Records arrive", text: "A producer writes with acks=all: a record is acknowledged only when the whole ISR has it." + aboutOffsets,
			look: lookBars, waiting: awaitRecords, plans: startLoad("all"), condition: seeWritten,
		}, {
			title: "Broker {a} dies",
			text: "We kill broker {a}; other topics on it lose it too. " + aboutController + " It picks the first replica that is alive and in the ISR, " +
				"which has every acknowledged record. It also raises the leader epoch, so that brokers can tell the new leader from the old one.",
			look:    "Broker {a} is Down and the ★ has moved to broker {b}. The numbers rise again. The events below name the cause.",
			waiting: "the controller elects a leader and the producer finds it",
			plans:   func(s stage) []*Plan { return []*Plan{s.fault("kill", s.a)} }, condition: seeNewLeader,
		}, {
			title: "Broker {a} returns",
			text: "Broker {a} starts as a follower. It drops any records that the new leader never got, copies what it missed and rejoins the ISR. " +
				"It leads again only after a preferred election, which you can ask for, and which the controller by default holds every few minutes.",
			look: "The bar of broker {a} has caught up, and no cell is Down or Out of sync.", waiting: "broker {a} starts and catches up",
			plans: func(s stage) []*Plan { return []*Plan{s.fault("restart", s.a)} }, condition: seeAllBack,
		}}}
}

func belowMinISR() script {
	return script{name: "min-isr", topic: "min-isr", title: "Too few copies for acks=all",
		teaches: "How min.insync.replicas makes a leader refuse records that it could not keep safe.",
		recap:   "With acks=all, a leader refuses records while its ISR is smaller than min.insync.replicas.",
		steps: []scriptStep{{
			title: "Three copies, at least two in sync",
			text:  aboutReplicas + onThree + " Its setting min.insync.replicas=2 asks for an ISR of at least two.",
			look:  lookLeader, waiting: awaitLeader, plans: createOnThree(2), condition: seeCreated,
		}, {
			title: "Records arrive", text: "A producer writes with acks=all: a record is acknowledged only when the whole ISR has it." + aboutOffsets,
			look: lookBars, waiting: awaitRecords, plans: startLoad("all"), condition: seeWritten,
		}, {
			title: "One follower drops out",
			text:  "We pause broker {b}, for this partition only. The producer waits for it until the leader removes it from the ISR. Two replicas are left, which is enough.",
			look:  "The high watermark stands still until broker {b} turns Out of sync. Then it moves on.", waiting: "{lag}",
			plans: func(s stage) []*Plan { return []*Plan{s.fault("pause", s.b)} }, condition: seeDropped,
		}, {
			title: "The second drops out",
			text: "We pause broker {c} too. Once the leader is alone in the ISR, \"all\" would mean a single copy. " +
				"So it refuses the records with NOT_ENOUGH_REPLICAS. Consumers can still read, and a producer with acks=1 could still write.",
			look: "Both followers turn Out of sync, and no number rises. The producer's records fail.", waiting: "{lag}; then the producer's waiting request times out",
			plans: func(s stage) []*Plan { return []*Plan{s.fault("pause", s.c)} }, condition: seeRefusals,
		}, {
			title: "The followers return",
			text:  "Both copy again and rejoin the ISR, and the leader accepts records. An application has to send the refused ones again.",
			look:  "All cells are in sync and the numbers rise.", waiting: "the followers catch up",
			plans: func(s stage) []*Plan { return []*Plan{s.fault("resume", s.b), s.fault("resume", s.c)} }, condition: seeAllBack,
		}}}
}

func reassignment() script {
	return script{name: "reassignment", topic: "move", moves: true, title: "A partition moves",
		teaches: "How a replica moves to another broker while records keep arriving: first add, then remove.",
		recap:   "A move adds the new replica, waits until it is in sync, and only then removes the old one.",
		steps: []scriptStep{{
			title: "Two copies of one partition", text: aboutReplicas + "\nWe create the topic {topic}, with one partition on brokers {a} and {b}.",
			look: "In the table, broker {a} is the Leader ★ and broker {b} is In sync. Broker {c} has no replica.", waiting: awaitLeader,
			plans: func(s stage) []*Plan { return []*Plan{s.create(1, s.a, s.b)} }, condition: seeCreated,
		}, {
			title: "Records arrive", text: "A producer writes 20 records a second during the whole move." + aboutOffsets,
			look: lookBars, waiting: awaitRecords, plans: startLoad("all"), condition: seeWritten,
		}, {
			title: "First the new replica is added",
			text: aboutController + " We ask it to move the partition to brokers {c} and {b}. It adds broker {c} and keeps broker {a} for now, so that there are never fewer copies. " +
				"Copying a large log takes hours; we pause broker {c} to hold that moment.",
			look: "Broker {c} is Adding, with an empty bar. Broker {a} is Removing, but still leads.", waiting: "the controller adds the replica",
			// The paused broker comes first: the periodic election would make any other first replica the leader at once.
			plans: func(s stage) []*Plan { return []*Plan{s.fault("pause", s.c), s.move(s.c, s.b)} }, condition: seeAdding,
		}, {
			title: "Then the old one is removed",
			text:  "Broker {c} copies the log and joins the ISR. Only then does the controller make it the leader, as the first of the new list, and tell broker {a} to delete its copy.",
			look:  "The ★ is at broker {c}, broker {b} is In sync, and the cell of broker {a} is empty. The events below have the steps in order.", waiting: "broker {c} copies the log",
			plans: func(s stage) []*Plan { return []*Plan{s.fault("resume", s.c)} }, condition: seeMoved,
		}}}
}

func deletion() script {
	return script{name: "deletion", topic: "delete", title: "A deletion waits for a dead broker",
		teaches: "Why a topic stays \"marked for deletion\" until every broker has removed its copy.",
		recap:   "A topic is deleted only when every broker that has a replica has confirmed it, so a dead broker holds the deletion up.",
		steps: []scriptStep{{
			title: "Three copies of one partition", text: aboutReplicas + onThree,
			look: lookLeader, waiting: awaitLeader, plans: createOnThree(1), condition: seeCreated,
		}, {
			title: "Broker {b} dies", text: "We kill broker {b}; other topics on it lose it too. Its replica stays with it, where nobody can reach it.",
			look: "Broker {b} is Down. Broker {a} still leads.", waiting: "broker {b} is taken out of the ISR",
			plans: func(s stage) []*Plan { return []*Plan{s.fault("kill", s.b)} }, condition: seeFollowerDown,
		}, {
			title: "The topic is marked for deletion",
			text: aboutController + " We create the znode /admin/delete_topics/{topic}, and the controller tells the brokers to delete their replicas. " +
				"Broker {b} cannot answer, so the topic stays. Otherwise that broker could bring old records into a new topic of the same name.",
			look: "{topic} is still in the table. The events below show the deletion beginning, but not ending.", waiting: "the live brokers delete their replicas",
			plans: func(s stage) []*Plan { return []*Plan{s.remove()} }, condition: seeDeletionWaits,
		}, {
			title: "Broker {b} returns", text: "The controller asks broker {b} again. Now every replica is deleted, and it removes the topic's znodes and the mark.",
			look: "{topic} has left the table.", waiting: "broker {b} starts and deletes its replica",
			plans: func(s stage) []*Plan { return []*Plan{s.fault("restart", s.b)} }, condition: seeDeleted,
		}}}
}

func controllerFailover() script {
	return script{name: "controller-failover", topic: "controller", title: "Two controllers, one fenced",
		teaches: "How the controller epoch keeps a controller that was replaced from doing harm.",
		recap:   "ZooKeeper accepts the writes of a controller only while its epoch is the latest, so two controllers never both decide.",
		steps: []scriptStep{{
			title: "One broker is the controller",
			text: "A topic's records are kept in partitions. Each has copies, called replicas, on several brokers, and one of them, the leader, takes the writes. " + aboutController +
				" The controller is whoever created the znode /controller first. Each new one raises a counter, the controller epoch." + onThree,
			look: "One of the brokers is marked as the controller. The events below show it electing the leader ★ of {topic}.", waiting: awaitLeader,
			plans: createOnThree(1), condition: seeController,
		}, {
			title: "It freezes and is replaced",
			text: "We freeze the controller, as a long pause for garbage collection would, just as it is asked to add a partition to {topic}. No command does that. " +
				"Then we delete /controller, as ZooKeeper does when a session times out. The other brokers race to create it again, and the winner raises the epoch. The frozen one knows nothing of this.",
			look: "The controller's mark has moved to another broker. The leader ★ is where it was: clients notice nothing.", waiting: "another broker wins the election and tells all brokers",
			plans: func(s stage) []*Plan { return []*Plan{s.freeze(), s.depose()} }, condition: seeSuccessor,
		}, {
			title: "The old controller wakes up",
			text: "It goes on where it stopped, and tries to write the new partition. But each write of a controller carries a condition: the epoch must still be its own. " +
				"ZooKeeper refuses the write, and the old controller resigns. This is called fencing.",
			look: "The events below show the refused write and the resignation. {topic} still has one partition.", waiting: "the old controller tries its write",
			plans: func(s stage) []*Plan { return []*Plan{s.thaw()} }, condition: seeFenced,
		}}}
}
