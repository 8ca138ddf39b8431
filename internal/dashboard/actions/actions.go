package actions

import "context"

// Action is something that can be done to the cluster, and the form that asks for its details.
type Action struct {
	Name, Group, Title, Explains string
	Fields                       []Field
}

// Field is one input of an Action. Kind is broker, topic, partition (such as orders-0), number,
// text, choice or textarea. Default stands in for a value that is missing or empty.
type Field struct {
	Name, Label, Kind, Default, Help string
	Choices                          []string
}

// Actions returns all actions, group by group.
func Actions() (all []Action) {
	for _, a := range actions() {
		all = append(all, a.Action)
	}
	return all
}

type action struct {
	Action
	plan func(*session, context.Context, *form) (*Plan, error)
}

func actions() []action { return append(brokerActions(), dataActions()...) }

func brokerActions() []action {
	broker := Field{Name: "broker", Label: "Broker", Kind: "broker"}
	fault := func(op, title, explains string, more ...Field) action {
		return action{Action{op, "Brokers", title, explains, append([]Field{broker}, more...)}, (*session).planFault}
	}
	return []action{
		fault("kill", "Kill a broker", "Its ZooKeeper session ends at once, and the controller elects new leaders for the partitions that it led."),
		fault("crash", "Crash a broker", "It stops, but its session stays open. The controller notices only when ZooKeeper lets that session time out."),
		fault("start", "Start a broker", "A broker that is down registers again, copies the records that it missed and rejoins the ISRs."),
		fault("pause", "Pause a broker", "It stays alive but stops copying from leaders. Where records arrive, it falls behind and leaves the ISR."),
		fault("resume", "Resume a broker", "It copies at full speed again, catches up and rejoins the ISRs."),
		fault("slow", "Slow a broker down", "It copies from leaders with a delay, and producers with acks=all wait for it.",
			Field{Name: "delay_ms", Label: "Delay in ms", Kind: "number", Default: "2000", Help: "Above half of replica.lag.time.max.ms, it can leave the ISR."}),
	}
}

func dataActions() []action {
	topic := Field{Name: "topic", Label: "Topic", Kind: "topic"}
	path := Field{Name: "path", Label: "Path", Kind: "text", Help: "Such as /admin/reassign_partitions."}
	return []action{
		{Action{"create-topic", "Topics", "Create a topic", "Writes the topic's znode. The controller sees it and elects a leader for each partition.", []Field{
			{Name: "topic", Label: "Name", Kind: "text", Help: "Letters, digits, '.', '_' and '-'."},
			{Name: "partitions", Label: "Partitions", Kind: "number", Default: "3"},
			{Name: "replication", Label: "Replicas of each", Kind: "number", Help: "Empty means 3, or as many as there are live brokers."},
			{Name: "min_isr", Label: "min.insync.replicas", Kind: "number", Help: "With a smaller ISR, writes with acks=all are refused. Empty means the brokers' default."},
		}}, (*session).planCreate},
		{Action{"grow-topic", "Topics", "Add partitions", "Rewrites the topic's znode with more partitions. They cannot be removed again.", []Field{
			topic, {Name: "partitions", Label: "Partitions in all", Kind: "number", Help: "More than it has now."},
		}}, (*session).planGrow},
		{Action{"delete-topic", "Topics", "Delete a topic", "Marks the topic. The controller removes its znodes when every broker has deleted its replicas.",
			[]Field{topic}}, (*session).planDelete},
		{Action{"move", "Partitions", "Reassign a partition", "New replicas copy the log first. The old ones are removed when all new ones are in sync.", []Field{
			{Name: "partition", Label: "Partition", Kind: "partition"},
			{Name: "replicas", Label: "New replicas", Kind: "text", Help: "Broker ids such as 2,3. The first is the preferred leader."},
		}}, (*session).planMove},
		{Action{"elect", "Partitions", "Elect leaders", "Asks the controller for an election.", []Field{
			{Name: "partition", Label: "Partition", Kind: "partition", Help: "Empty means all that need one."},
			{Name: "type", Label: "Type", Kind: "choice", Default: "preferred", Choices: []string{"preferred", "unclean"},
				Help: "Preferred: the first replica leads, if it is in sync. Unclean: the live replica with the latest records leads a partition without a leader; records may be lost."},
		}}, (*session).planElect},
		{Action{"load", "Records", "Write records", "Runs a producer until it is stopped, so that logs grow and followers have something to copy.", []Field{
			topic, {Name: "rate", Label: "Records a second", Kind: "number", Default: "100"},
			{Name: "acks", Label: "acks", Kind: "choice", Default: "all", Choices: []string{"all", "1", "0"},
				Help: "Who must have a record before it counts as written: the whole ISR, the leader, or nobody."},
			{Name: "size", Label: "Bytes a record", Kind: "number", Default: "100"},
		}}, (*session).planLoad},
		{Action{"stop-load", "Records", "Stop writing records", "Stops the producer of a topic, or all producers.", []Field{
			{Name: "topic", Label: "Topic", Kind: "topic", Help: "Empty means all."},
		}}, (*session).planStopLoad},
		{Action{"write-znode", "Znodes", "Write a znode", "Creates or changes a znode. A notification, such as /config/changes/config_change_, gets a sequence number. A payload that Kafka could not use is refused.", []Field{
			path, {Name: "data", Label: "Data", Kind: "textarea"},
			{Name: "version", Label: "Version", Kind: "number", Help: "The version to replace. Empty creates the znode."},
		}}, (*session).planWriteZnode},
		{Action{"delete-znode", "Znodes", "Delete a znode", "Deletes a znode without children. Those that brokers rely on are refused.", []Field{
			path, {Name: "version", Label: "Version", Kind: "number", Help: "The version to delete. Empty means the present one."},
		}}, (*session).planDeleteZnode},
	}
}
